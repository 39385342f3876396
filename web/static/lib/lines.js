// @ts-check
// The cart as a shopper sees it.
import { html } from '../vendor/html.js';
import { useSignal } from '../vendor/signals.js';
import { currency, picture, productOf } from './catalogue.js';
import { inline, money } from './format.js';
import { inDemo, to } from './page.js';

/** @import { Line, Replica } from './replica.js' */

/**
 * What a cart holds. Beside others, `elsewhere` has their lines as well: each line then has one place in all columns,
 * and shows where they differ.
 * @param {{ replica: Replica, elsewhere?: Line[][] }} props
 */
export function Lines({ replica, elsewhere = [] }) {
  const lines = replica.lines.value ?? [];
  return html`
    <ul>
      ${allLines([...elsewhere, lines]).map((row) => {
        const line = lines.find(({ key }) => key === row.key);
        const differs = elsewhere.some((others) => others.find(({ key }) => key === row.key)?.quantity !== line?.quantity);
        return line ? html`<${Item} key=${row.key} replica=${replica} line=${line} differs=${differs} />` : html`<${Absent} key=${row.key} line=${row} />`;
      })}
    </ul>`;
}

/** The lines of several carts, in the order in which they were first added. */
function allLines(/** @type {Line[][]} */ carts) {
  /** @type {Line[]} */
  const all = [];
  for (const lines of carts) {
    let place = 0;
    for (const line of lines) {
      const found = all.findIndex(({ key }) => key === line.key);
      if (found < 0) all.splice(place++, 0, line);
      else place = found + 1;
    }
  }
  return all;
}

function Absent(/** @type {{ line: Line }} */ { line: { sku, options, title } }) {
  const product = productOf(sku);
  return html`
    <li class="line absent">
      <span class="thumb">${product && picture(product, options)}</span>
      <span class="title"><bdi>${title}</bdi></span>
      <span class="price">not here</span>
    </li>`;
}

function Item(/** @type {{ replica: Replica, line: Line, differs: boolean }} */ { replica, line, differs }) {
  const { title, quantity, options, price } = line;
  const product = productOf(line.sku);
  const arrival = replica.arrivals.value.get(line.key);
  const chosen = Object.values(options).filter(Boolean).map((value, i) => html`${i > 0 && ', '}<bdi>${inline(value)}</bdi>`);
  // What is being typed stays, whatever arrives meanwhile.
  const typed = useSignal(/** @type {string | null} */ (null));
  const take = () => {
    const wanted = Number(typed.value);
    if (typed.value?.trim() && Number.isInteger(wanted) && wanted >= 0 && wanted <= 9999 && wanted !== quantity) replica.set(line, wanted);
    typed.value = null;
  };
  return html`
    <li class=${`line ${differs ? 'differs' : ''}`}>
      ${arrival && html`<span class="arrival" key=${arrival}></span>`}
      <span class="thumb">${product && picture(product, options)}</span>
      <span class="title"><bdi>${title}</bdi>${chosen.length > 0 && html`<span class="options">${chosen}</span>`}</span>
      <span class="price">
        ${price && money(price.amount, price.currency)}
        ${inDemo && line.id && html`<a href=${to('/', { why: line.id })} aria-label=${`Why ${quantity} × ${title}?`}>Why ${quantity}?</a>`}
      </span>
      <span class="stepper" role="group" aria-label=${title}>
        <button aria-label=${`One ${title} less`} onClick=${() => replica.step(line, -1)}>−</button>
        <input inputmode="numeric" aria-label=${`Quantity of ${title}`} value=${typed.value ?? quantity}
          onInput=${(/** @type {Event & { currentTarget: HTMLInputElement }} */ { currentTarget }) => void (typed.value = currentTarget.value)} onChange=${take} onBlur=${() => void (typed.value = null)} />
        <button aria-label=${`One ${title} more`} onClick=${() => replica.step(line, 1)}>+</button>
      </span>
      <button class="remove" aria-label=${`Remove ${title}`} onClick=${() => replica.set(line, 0)}>×</button>
    </li>`;
}

/** What the cart comes to, and what has become of the last click. */
export function Total(/** @type {{ replica: Replica }} */ { replica }) {
  const lines = replica.lines.value;
  const { saving, refusal } = replica;
  if (!lines) return refusal.value && html`<p class="refusal">${refusal.value}</p>`;
  const sum = lines.reduce((sum, { price, quantity }) => sum + (price?.amount ?? 0) * quantity, 0);
  return html`
    <div class="total">
      <span>Total</span>
      <output>${money(sum, lines.find(({ price }) => price)?.price?.currency ?? currency)}</output>
      <button class="quiet" disabled=${lines.length === 0} onClick=${() => replica.clear()}>Clear</button>
      ${saving.value && html`<p class="saving" key=${saving.value}>${saving.value === 'saving' ? 'Saving…' : 'Not saved yet, trying again'}</p>`}
      ${refusal.value && html`<p class="refusal">${refusal.value}</p>`}
    </div>`;
}
