// The fields for the email, the address and the shipping option. Each is saved when the shopper leaves it.
import { html, nothing, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import { repeat } from 'lit-html/directives/repeat.js';
import type { CartPatch, Quote } from '../types.js';
import { countriesOf, type Country } from './countries.js';
import { icon } from './icons.js';
import type { Model } from './model.js';
import { listedOption } from './shipping.js';

/** The `autocomplete` attribute of each field. */
const autocomplete = {
  email: 'email',
  name: 'shipping name',
  company: 'shipping organization',
  tax_id: 'off',
  line1: 'shipping address-line1',
  line2: 'shipping address-line2',
  postal_code: 'shipping postal-code',
  city: 'shipping address-level2',
  region: 'shipping address-level1',
  country: 'shipping country',
  phone: 'shipping tel',
  note: 'off',
};

type Name = keyof typeof autocomplete;
type Control = HTMLInputElement | HTMLSelectElement;

interface Field {
  name: Name;
  required: boolean;
}

const defaultFields = 'email name line1 line2? postal_code city region? country';

const inputTypes: Partial<Record<Name, string>> = { email: 'email', phone: 'tel' };

const inAddress = (name: Name): name is Exclude<Name, 'email' | 'note'> => name !== 'email' && name !== 'note';

function parseFields(list: string): Field[] {
  const fields: Field[] = [];
  for (const [, name, optional] of list.matchAll(/([^\s,?]+)(\?)?/g)) {
    if (Object.hasOwn(autocomplete, name)) fields.push({ name: name as Name, required: !optional || name === 'country' });
    else console.error(`cartd: <cartd-cart> has no field "${name}"; use ${Object.keys(autocomplete).join(', ')}`);
  }
  const names = fields.map(({ name }) => name);
  // cartd accepts no address without a country.
  if (names.some(inAddress) && !names.includes('country')) fields.push({ name: 'country', required: true });
  return fields;
}

export class Details {
  readonly #model: Model;
  readonly #fields: Field[];
  readonly #countries: Country[];
  /** Input that no node has accepted yet. It survives rejections, and changes from other tabs. */
  readonly #drafts = new Map<Name, string>();
  #cartId?: string;

  /** The lists are the element's attributes of the same names. */
  constructor(model: Model, fields: string | null, countries: string | null) {
    this.#model = model;
    this.#fields = parseFields(fields ?? defaultFields);
    this.#countries = countriesOf(countries, model.language.locale);
  }

  /** Whether there is nothing to fill in or choose. */
  get empty(): boolean {
    return !this.#fields.length && !this.#model.quote?.shipping_options.length;
  }

  view(): TemplateResult {
    const { cart, quote, language } = this.#model;
    // After a logout or a purchase, the next person must not see what the last one typed.
    if (this.#cartId && this.#cartId !== cart.id) this.#drafts.clear();
    this.#cartId = cart.id;

    const options = quote?.shipping_options ?? [];
    const chosen = quote && listedOption(quote, cart.shipping_option);
    return html`
      <fieldset part="details" class="fields" ?hidden=${!this.#fields.length} @input=${this.#onInput} @change=${this.#onChange}>
        <legend>${language.label('details')}</legend>
        ${this.#fields.map((field) => this.#fieldView(field))}
      </fieldset>
      <fieldset part="shipping" ?hidden=${!options.length}>
        <legend>${language.label('shipping')}</legend>
        ${repeat(options, ({ id }) => id, (option) => this.#optionView(option, option.id === chosen))}
      </fieldset>`;
  }

  /** Saves those of the named fields that differ from the cart. An address waits for its country. */
  async save(names = this.#fields.map(({ name }) => name)): Promise<void> {
    const ready = names.filter((name) => !inAddress(name) || this.#shown('country'));
    const values = new Map(ready.map((name) => [name, this.#shown(name)]));
    const changes: CartPatch = {};
    for (const [name, value] of values) {
      if (value.trim() === this.#stored(name)) continue;
      const target = inAddress(name) ? this.#addressOf(changes) : changes;
      Object.assign(target, { [name]: value.trim() || null });
    }
    if (!Object.keys(changes).length) return;

    const problem = await this.#model.run((client) => client.update(changes));
    if (problem) return;
    for (const [name, value] of values) {
      if (this.#drafts.get(name) === value) this.#drafts.delete(name);
    }
  }

  /** An update replaces the whole address, so it starts from the cart's, which may have fields that the form lacks. */
  #addressOf(changes: CartPatch): object {
    changes.shipping_address ??= { ...this.#model.cart.shipping_address, country: this.#shown('country') };
    return changes.shipping_address;
  }

  #stored(name: Name): string {
    const { cart } = this.#model;
    return (inAddress(name) ? cart.shipping_address?.[name] : cart[name]) ?? '';
  }

  #shown(name: Name): string {
    if (name === 'country' && this.#countries.length === 1) return this.#countries[0].code;
    return this.#drafts.get(name) ?? this.#stored(name);
  }

  #onInput = (event: Event): void => {
    const { name, value } = event.target as Control;
    this.#drafts.set(name as Name, value);
  };

  #onChange = (event: Event): void => {
    this.#onInput(event); // Some password managers dispatch no `input`.
    const control = event.target as Control;
    const name = control.name as Name;
    if (control.validity.typeMismatch) return;
    const addressFields = this.#fields.map((field) => field.name).filter(inAddress);
    void this.save(inAddress(name) ? addressFields : [name]);
  };

  #fieldView({ name, required }: Field): TemplateResult {
    const { label } = this.#model.language;
    const control = name === 'country' ? this.#countryView() : html`
      <input part="input" name=${name} type=${inputTypes[name] ?? 'text'} autocomplete=${autocomplete[name]}
        ?required=${required} pattern=${required ? '.*\\S.*' : nothing} .value=${live(this.#shown(name))}>`;
    return html`
      <label part="field field-${name}" class="field ${name}">
        <span>${required ? label(name) : label('optional', { name: label(name) })}</span>
        ${control}
      </label>`;
  }

  #countryView(): TemplateResult {
    const chosen = this.#shown('country');
    const choices = [{ code: '', name: '' }, ...this.#countries];
    return html`
      <select part="input" name="country" autocomplete=${autocomplete.country} required>
        ${choices.map(({ code, name }) => html`<option value=${code} .selected=${live(code === chosen)}>${name}</option>`)}
      </select>
      ${icon('chevron')}`;
  }

  #optionView({ id, label, amount }: Quote['shipping_options'][number], checked: boolean): TemplateResult {
    const { language } = this.#model;
    const choose = () => this.#model.run((client) => client.update({ shipping_option: id }));
    return html`
      <label part="option" class="option">
        <input type="radio" name="shipping_option" required .checked=${live(checked)} @change=${choose}>
        <span>${label}</span>
        <span class="price">${amount.amount ? language.money(amount) : language.label('free')}</span>
      </label>`;
  }
}
