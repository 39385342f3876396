// The choice of a shipping option.
import { html, nothing, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import { repeat } from 'lit-html/directives/repeat.js';
import type { Quote } from '../types.js';
import type { Model } from './model.js';
import { faultView } from './validation.js';

/** Returns the listed option that `chosen` stands for. As in a node, `locker:4711` is `locker` if that amount is charged. */
function listedOption({ shipping_options, adjustments }: Quote, chosen = ''): string | undefined {
  if (shipping_options.some(({ id }) => id === chosen)) return chosen;
  const charged = adjustments.filter(({ type }) => type === 'shipping').reduce((sum, { amount }) => sum + amount.amount, 0);
  const hasSuffix = (id: string) => chosen.startsWith(`${id}:`) && chosen !== `${id}:`;
  return shipping_options.find(({ id, amount }) => hasSuffix(id) && amount.amount === charged)?.id;
}

/** Returns the option to choose for the shopper, if there is only one. A choice of that option with a suffix stays. */
export function onlyOption({ shipping_options: [first, second] }: Quote, chosen = ''): string | undefined {
  return first && !second && !`${chosen}:`.startsWith(`${first.id}:`) ? first.id : undefined;
}

/** @param showsErrors is set once the shopper has tried to order */
export function shippingView(model: Model, showsErrors: boolean): TemplateResult {
  const { cart, quote, language } = model;
  const options = quote?.shipping_options ?? [];
  const chosen = quote && listedOption(quote, cart.shipping_option ?? '');
  const choose = (id: string) => model.run((client) => client.update({ shipping_option: id }));
  const missing = showsErrors && options.length && !chosen;
  return html`
    <fieldset part="shipping" ?hidden=${!options.length} aria-describedby=${missing ? 'shipping-fault' : nothing}>
      <legend>${language.label('shipping')}</legend>
      ${repeat(options, ({ id }) => id, ({ id, label, amount }) => html`
        <label part="option" class="choice option">
          <input type="radio" name="shipping_option" required .checked=${live(id === chosen)} @change=${() => choose(id)}>
          <span>${language.shopText(label)}</span>
          <span class="price" translate=${amount.amount ? 'no' : 'yes'}>${amount.amount ? language.money(amount) : language.label('free')}</span>
        </label>`)}
      ${missing ? faultView([language.label('choose_shipping'), 'error'], 'shipping-fault') : nothing}
    </fieldset>`;
}
