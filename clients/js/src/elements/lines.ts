// Renders the cart's lines.
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import { quotedLines, type QuotedLine } from '../lines.js';
import { lineKey } from '../overlay.js';
import { icon } from './icons.js';
import { messagesView } from './messages.js';
import type { Model } from './model.js';

export function linesView(model: Model): TemplateResult {
  const lines = quotedLines(model.cart, model.quote);
  return html`<ul part="lines" class="lines">${repeat(lines, lineKey, (line) => lineView(model, line))}</ul>`;
}

function lineView(model: Model, line: QuotedLine): TemplateResult {
  const { label, money } = model.language;
  const title = line.title || line.sku;
  const options = Object.values(line.options).join(' · ');
  const name = options ? `${title}, ${options}` : title;
  const reduced = (line.list_price?.amount ?? 0) > (line.unit_price?.amount ?? 0);
  const showsUnitPrice = reduced || (line.unit_price && line.quantity > 1);
  const listPrice = reduced ? html`<s><span class="unseen">${label('list_price')} </span>${money(line.list_price)}</s>` : nothing;
  const remove = () => model.run((client) => client.remove(line));
  return html`
    <li part="line" class="line">
      <div part="image" class="image">${icon('bag')}${line.image_url ? imageView(line.image_url) : nothing}</div>
      <div>
        <p part="title" class="title"><bdi>${title}</bdi></p>
        <p class="muted"><bdi>${options}</bdi></p>
        ${showsUnitPrice ? html`<p class="muted">${listPrice} ${label('each', { price: money(line.unit_price) })}</p>` : nothing}
      </div>
      <p part="price" class="price">${money(line.subtotal)}</p>
      <div class="controls">
        ${stepperView(model, line, name)}
        <button part="remove" class="link" aria-label=${label('remove_named', { name })} @click=${remove}>${label('remove')}</button>
      </div>
      ${messagesView(model, (message) => line.id && message.line_item_id === line.id)}
    </li>`;
}

/** An image that fails to load reveals the icon behind it. */
function imageView(url: string): TemplateResult {
  const settle = ({ target, type }: Event) => (target as Element).toggleAttribute('data-broken', type === 'error');
  return html`<img alt="" loading="lazy" src=${url} @load=${settle} @error=${settle}>`;
}

function stepperView(model: Model, line: QuotedLine, name: string): TemplateResult {
  const { label } = model.language;
  const { sku, options, quantity } = line;
  const increase = () => model.run((client) => client.add({ sku, options }));
  const decrease = () => model.run((client) => client.decrement(line));
  const set = (event: Event) => {
    const input = event.target as HTMLInputElement;
    const typed = input.value.normalize('NFKC').trim();
    input.value = `${quantity}`; // The field changes only with the cart.
    if (/^\d+$/.test(typed)) void model.run((client) => client.set(line, Number(typed)));
  };
  return html`
    <div part="stepper" class="stepper">
      <button aria-label=${label('decrease', { name })} @click=${decrease}>${icon('minus')}</button>
      <input inputmode="numeric" maxlength="7" aria-label=${label('quantity', { name })} .value=${`${quantity}`} @change=${set}>
      <button aria-label=${label('increase', { name })} @click=${increase}>${icon('plus')}</button>
    </div>`;
}
