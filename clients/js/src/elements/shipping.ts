// The choice of a shipping option.
import { html, nothing, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import { repeat } from 'lit-html/directives/repeat.js';
import type { Model } from './model.js';
import { listedOption } from './shipping-options.js';
import { faultText, faultView } from './validation.js';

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
      ${missing ? faultView([faultText(language, 'choose_shipping'), 'error'], 'shipping-fault') : nothing}
    </fieldset>`;
}
