// The form of the checkout: the shopper's details, the billing address and the shipping option.
import { html, nothing, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import { shopControls, titleOf, type Control } from './controls.js';
import { inAddress, isAuto } from './fields.js';
import { Fieldset, type Defaults } from './fieldset.js';
import type { Model } from './model.js';
import { onlyOption } from './shipping-options.js';
import { shippingView } from './shipping.js';
import { faultView } from './validation.js';

export class Details {
  /** Whether the form has `fields="auto"`, and so shows errors itself. Otherwise the browser does. */
  readonly auto: boolean;
  readonly #model: Model;
  readonly #element: Element;
  readonly #shipping: Fieldset;
  readonly #billing?: Fieldset;
  /** The cart for which the shopper has asked to enter a billing address that is not saved yet. */
  #billingCart?: { id?: string };
  /** The last attempt to choose an only shipping option. A rejected one is not repeated. */
  #preselected?: string;

  constructor(model: Model, element: Element) {
    const list = element.getAttribute('fields');
    this.auto = isAuto(list);
    this.#model = model;
    this.#element = element;
    const fromPage: Defaults = (name) => {
      const applies = name === 'country' || (name === 'email' && model.login?.matchesPage);
      return applies && element.getAttribute(`default-${name}`);
    };
    const fromShipping: Defaults = (name) => name === 'country' && this.#shipping.entered(name);
    this.#shipping = new Fieldset(model, 'shipping', list, element.getAttribute('countries'), this.auto && fromPage);
    const hasAddress = this.#shipping.fields.some(({ name }) => inAddress(name));
    if (element.hasAttribute('billing-address')) this.#billing = new Fieldset(model, 'billing', hasAddress ? list : 'auto', null, this.auto && fromShipping);
  }

  /** Whether there is nothing to fill in or choose. */
  get empty(): boolean {
    return !this.#shipping.fields.length && !this.#billing && !this.#model.quote?.shipping_options.length;
  }

  view(): TemplateResult {
    this.#preselectShipping();
    return html`${this.#shipping.view()}${this.#billing && this.#billingView(this.#billing)}${shippingView(this.#model, this.#shipping.showsErrors)}`;
  }

  /** Lists the errors of the shop's own controls. Their markup is the page's, so the list follows them, and names each. */
  shopErrorsView(): TemplateResult {
    const { label, lacks } = this.#model.language;
    const invalid = shopControls(this.#element).filter((control) => this.#shipping.showsErrors && control.matches(':invalid'));
    const texts = invalid.map((control) => {
      const { valueMissing, customError } = control.validity;
      const usesLabel = valueMissing && !customError && !lacks('label.required');
      const text = usesLabel ? label('required') : control.validationMessage;
      const name = titleOf(control);
      return name ? label('refused', { text, name }) : text;
    });
    return html`<div aria-live="polite">${[...new Set(texts)].map((text) => faultView([text, 'error']))}</div>`;
  }

  /** Turns on the errors, and returns the first control that needs the shopper's attention before the order. */
  check(form: HTMLFormElement): Control | undefined {
    const fieldsets = this.#billing && this.#billsSeparately ? [this.#shipping, this.#billing] : [this.#shipping];
    const controls = [...Array.from(form.elements) as Control[], ...shopControls(this.#element)];
    const [invalid] = controls.filter((control) => !control.checkValidity());
    for (const fieldset of fieldsets) fieldset.showsErrors = !!invalid;
    if (invalid) return invalid;
    const doubtful = fieldsets.find((fieldset) => fieldset.askAboutPostalCode());
    return doubtful && form[doubtful.controlName('postal_code')];
  }

  save(): void {
    void this.#shipping.save();
    if (this.#billsSeparately) void this.#billing?.save();
  }

  get #billsSeparately(): boolean {
    const { id, billing_address } = this.#model.cart;
    if (this.#billingCart) this.#billingCart.id ??= id; // The shopper may have asked before a node had created the cart.
    const asked = !!this.#billingCart && this.#billingCart.id === id;
    return asked || !!billing_address;
  }

  #billingView(billing: Fieldset): TemplateResult {
    const model = this.#model;
    const toggle = (event: Event) => {
      const { checked } = event.target as Control;
      this.#billingCart = checked ? { id: model.cart.id } : undefined;
      void model.run((client) => checked || client.update({ billing_address: null }));
    };
    return html`
      <label part="billing-choice" class="choice">
        <input type="checkbox" .checked=${live(this.#billsSeparately)} @change=${toggle}>
        <span>${model.language.label('separate_billing')}</span>
      </label>
      ${this.#billsSeparately ? billing.view() : nothing}`;
  }

  #preselectShipping(): void {
    const { cart, client } = this.#model;
    if (!client?.currentQuote) return;
    const shipping_option = onlyOption(client.currentQuote, cart.shipping_option);
    const attempt = `${cart.id} ${shipping_option}`;
    if (shipping_option && attempt !== this.#preselected) void client.update({ shipping_option });
    this.#preselected = attempt;
  }
}
