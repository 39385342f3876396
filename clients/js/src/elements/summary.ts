// Renders the discount codes, and the amounts that make up the total.
import { html, type TemplateResult } from 'lit-html';
import type { Money, Quote } from '../types.js';
import { icon } from './icons.js';
import type { Language } from './language.js';
import { messagesView } from './messages.js';
import type { Model } from './model.js';

export function codesView(model: Model): TemplateResult {
  const { label } = model.language;
  const apply = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const code = `${new FormData(form).get('code')}`.trim();
    form.reset();
    if (code) void model.run((client) => client.applyCode(code));
  };
  const chip = (code: string) => html`
    <button part="code" class="chip" aria-label=${label('remove_named', { name: code })} @click=${() => model.run((client) => client.removeCode(code))}>
      <bdi>${code}</bdi>${icon('close')}
    </button>`;
  return html`
    <div part="codes" class="codes">
      <form @submit=${apply}>
        <label part="field" class="field">
          <span>${label('code')}</span>
          <input part="input" name="code" autocomplete="off" spellcheck="false">
        </label>
        <button part="secondary-button" class="secondary">${label('apply')}</button>
      </form>
      ${model.cart.discount_codes?.map(chip)}
      ${messagesView(model, (message) => message.discount_code && !message.line_item_id)}
    </div>`;
}

export function sumsView({ cart, lines, quote, quoting, language }: Model): TemplateResult {
  const allPriced = lines.every((line) => line.unit_price);
  const sum = lines.reduce((sum, line) => sum + (line.subtotal?.amount ?? 0), 0);
  const subtotal = quote?.subtotal ?? (allPriced ? { amount: sum, currency: cart.currency } : undefined);
  // A quote with an error cannot be bought, and often still lacks shipping and tax.
  const estimated = quote?.messages.some(({ severity }) => severity === 'error');
  return amountsView(language, { ...quote, subtotal }, { estimated, loading: quoting?.status === 'loading' });
}

/** The amounts of a quote or a checkout. */
interface Amounts {
  subtotal?: Money;
  adjustments?: Quote['adjustments'];
  total?: Money | null;
}

export function amountsView(
  { label, money, shopText }: Language, { subtotal, adjustments, total }: Amounts, { estimated = false, loading = false } = {},
): TemplateResult {
  const row = ({ type, label: name, amount, included }: Quote['adjustments'][number]) => html`
    <div class=${included ? 'muted' : ''}>
      <dt>${included ? label('included', { name: shopText(name) }) : shopText(name)}</dt>
      <dd>${type === 'shipping' && !amount.amount ? label('free') : money(amount)}</dd>
    </div>`;
  return html`
    <div part="sums" class="sums" aria-busy=${loading}>
      <dl>
        <div><dt>${label('subtotal')}</dt><dd>${money(subtotal)}</dd></div>
        ${adjustments?.map(row)}
      </dl>
      <p part="total" class="total" role="status">
        <span>${label(estimated ? 'estimate' : 'total')}</span>
        <span class="price">${money(total)}</span>
      </p>
    </div>`;
}
