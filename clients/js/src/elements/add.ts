import { html, type TemplateResult } from 'lit-html';
import { asciiDigits } from '../digits.js';
import { lineKey } from '../overlay.js';
import { describeProblem } from '../texts.js';
import type { LineItemAdd, Preview, Problem } from '../types.js';
import { belongsToAnotherAdd, entriesOf, foreignControls, isBoosted, needsImplicitSubmit, reportValidity, type Control } from './controls.js';
import { CartdElement } from './element.js';
import { icon } from './icons.js';
import { stallNotice } from './stall.js';

/** How long the button confirms an add, in ms. */
const confirmationTime = 1500;

const optionPrefix = 'options.';

/** <cartd-add> adds a product. The fields of a surrounding form take precedence over its attributes. */
export class AddElement extends CartdElement {
  static observedAttributes = ['disabled', 'availability', 'sku'];

  #form: HTMLFormElement | null = null;
  #problem?: Problem;
  #unitsAtRejection = 0;
  #added = false;
  #pendingAdds = 0;
  #timer?: ReturnType<typeof setTimeout>;

  connectedCallback(): void {
    super.connectedCallback();
    this.#form = this.closest('form');
    this.#form?.addEventListener('submit', this.#onSubmit);
    this.#form?.addEventListener('keydown', this.#onKeyDown);
    this.#form?.addEventListener('input', this.#onInput);
    this.#form?.addEventListener('change', this.update);
  }

  disconnectedCallback(): void {
    super.disconnectedCallback();
    this.#form?.removeEventListener('submit', this.#onSubmit);
    this.#form?.removeEventListener('keydown', this.#onKeyDown);
    this.#form?.removeEventListener('input', this.#onInput);
    this.#form?.removeEventListener('change', this.update);
    this.model.availability.watch(this);
  }

  protected get explainsStall(): boolean {
    return this.#pendingAdds > 0;
  }

  protected template(): TemplateResult {
    const { cart, language } = this.model;
    // A limit may no longer apply once the shopper has removed something.
    if (cart.total_quantity < this.#unitsAtRejection) this.#problem = undefined;
    const watching = this.isConnected && this.hasAttribute('availability');
    const status = this.model.availability.watch(this, watching ? this.#item().sku : '');
    const unavailable = status === 'sold_out' || status === 'not_for_sale';
    const confirming = this.#added && !unavailable;
    return html`
      <button part="button" class="primary add" ?disabled=${unavailable || this.hasAttribute('disabled')} ?data-added=${confirming} @click=${this.#add}>
        ${unavailable ? html`<span>${language.label(status)}</span>` : html`<slot>${language.label('add')}</slot>`}${icon('check')}
      </button>
      <span class="unseen" role="status">${confirming ? language.label('added') : ''}</span>
      <div aria-live="polite">${status === 'in_payment' ? html`<p part="message warning" class="message warning">${language.label(status)}</p>` : ''}${stallNotice}</div>
      <div role="alert">${this.#problem && html`<p part="message error" class="message error">${describeProblem(this.#problem, language)}</p>`}</div>`;
  }

  /** Browsers ignore the Enter key in a form that has several text fields and no button. */
  #onKeyDown = (event: KeyboardEvent): void => {
    const control = event.target as Control;
    // Safari ends a composition before it dispatches the key that confirms it, with the code 229.
    const isEnter = event.key === 'Enter' && !event.isComposing && event.keyCode !== 229 && !event.defaultPrevented;
    if (!isEnter || !needsImplicitSubmit(control)) return;
    if (this.#controls().foreign.length || isBoosted(this.#form!)) return this.#onSubmit(event);
    event.preventDefault();
    this.#form!.requestSubmit();
  };

  /** Makes the Enter key add the product, instead of reloading the page. The form's own buttons still submit it. */
  #onSubmit = (event: Event): void => {
    if ((event as SubmitEvent).submitter || event.defaultPrevented) return;
    // Of two buttons that read a field, the closer one takes the key.
    const focused = document.activeElement as Control;
    const isShared = focused?.form === this.#form && this.#form!.querySelectorAll('cartd-add')[1];
    if (isShared && belongsToAnotherAdd(focused, this)) return;
    event.preventDefault();
    if (!this.root.querySelector(':disabled')) void this.#add();
  };

  #onInput = (): void => {
    this.#problem = undefined;
    void this.update();
  };

  /** Divides the form's controls into those for this product, and those for another <cartd-add>. */
  #controls(): { own: Control[]; foreign: Control[] } {
    const all = Array.from(this.#form?.elements ?? []) as Control[];
    const foreign = this.#form ? foreignControls(this.#form, this) : [];
    return { own: all.filter((control) => !foreign.includes(control)), foreign };
  }

  async #add(): Promise<void> {
    const { model } = this;
    const { own, foreign } = this.#controls();
    const valid = this.#form && !foreign.length ? this.#form.reportValidity() : reportValidity(own);
    if (!valid) return;
    const item = this.#item();
    const preview = this.#preview();
    model.payment.dismiss();
    if (!this.hasAttribute('quiet')) model.drawer?.show();
    model.addedLine = lineKey(item);
    this.#pendingAdds++;
    void this.update();
    this.#problem = await model.run((client) => {
      this.#confirm();
      return client.add(item, { preview });
    }, undefined, true);
    this.#pendingAdds--;
    if (this.#problem) this.#added = false;
    this.#unitsAtRejection = model.cart.total_quantity;
    void this.update();
  }

  #confirm(): void {
    this.#problem = undefined;
    this.#added = true;
    void this.update();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#added = false;
      void this.update();
    }, confirmationTime);
  }

  #item(): LineItemAdd {
    const fields = new FormData(this.#form ?? undefined);
    const { own, foreign } = this.#controls();
    for (const { name } of foreign) fields.delete(name);
    const deleted = own.flatMap(entriesOf).filter(([name]) => !fields.has(name));
    for (const [name, value] of deleted) fields.append(name, value);

    const valueOf = (name: string) => fields.get(name) || this.getAttribute(name);
    const options: Record<string, string> = JSON.parse(this.getAttribute('options') || '{}');
    fields.forEach((_, name) => {
      const value = fields.getAll(name).filter(Boolean).join(', '); // Checkboxes can share a name.
      if (name.startsWith(optionPrefix) && value) options[name.slice(optionPrefix.length)] = value;
    });
    return { sku: `${valueOf('sku') ?? ''}`, quantity: Number(asciiDigits(`${valueOf('quantity') ?? 1}`)), options };
  }

  #preview(): Preview {
    const price = this.getAttribute('preview-price');
    return {
      title: this.getAttribute('preview-title'),
      image_url: this.getAttribute('preview-image'),
      unit_price: price ? { amount: Number(price), currency: this.model.options.currency } : undefined,
    };
  }
}
