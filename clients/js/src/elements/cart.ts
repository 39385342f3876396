import { html, nothing, type TemplateResult } from 'lit-html';
import type { Quote } from '../types.js';
import { shopFields, type Control } from './controls.js';
import { Details } from './details.js';
import { guardDoubleClicks } from './double-click.js';
import { CartdElement } from './element.js';
import { icon } from './icons.js';
import { goodsView, linesView, savedView } from './lines.js';
import { connectionView, noticesView, obstaclesView, reminderView } from './messages.js';
import { outcomeView } from './outcome.js';
import { codesView, sumsView } from './summary.js';

/** The space that a field needs above the pinned button, for its error or to expand, in px. */
const minClearance = 48;

/** The pause between reads of an empty cart that is on screen, in ms. */
const pollInterval = 5000;

/** <cartd-cart> is the whole cart, as a drawer or, with the attribute `inline`, as a block in the page. */
export class CartElement extends CartdElement {
  static observedAttributes = ['billing-address', 'checkout-url', 'countries', 'default-country', 'default-email', 'fields', 'inline', 'pay', 'saved-for-later'];

  #details?: Details;
  /** Whether the drawer has been opened. It has no contents before. */
  #opened = false;
  /** Whether the shopper has asked for the drawer's form. */
  #expanded = false;
  /** Whether the shopper has focused or submitted the form. Some forms are shown without being asked for. */
  #usedForm = false;
  /** The code that the last press of the main button has applied, or ''. */
  #appliedCode = '';
  /** The quote on screen when the pointer went down on the order button. That saves a field, whose quote can beat the click. */
  #press?: { quote?: Quote };
  /** Notices controls that the page adds or reveals later. */
  readonly #children = new MutationObserver(() => this.#restoreChoices());
  #shownRefusal?: object;
  #polling?: ReturnType<typeof setInterval>;

  constructor() {
    super();
    guardDoubleClicks(this.root);
  }

  get inline(): boolean {
    return this.hasAttribute('inline');
  }

  // Frameworks assign to a property of the attribute's name, and some pass an empty string for true.
  set inline(value: boolean | '') {
    this.toggleAttribute('inline', value === '' || !!value);
  }

  /** Opens the drawer. */
  async show(): Promise<void> {
    if (this.#find('dialog[open]')) return;
    this.#opened = true;
    this.model.catchUp();
    this.model.awaitsTranslation = false;
    this.#expanded = false;
    this.#usedForm = false;
    await this.update();
    this.root.querySelector('dialog')?.showModal();
    this.#find('h2')?.focus();
    this.#restoreChoices();
  }

  /** Closes the drawer. */
  close(): void {
    this.root.querySelector('dialog')?.close();
  }

  connectedCallback(): void {
    super.connectedCallback();
    this.model.views.add(this);
    this.#children.observe(this, { childList: true, attributes: true, subtree: true });
    this.#polling = setInterval(() => this.#find('.inline, dialog[open]') && this.model.catchUp(), pollInterval);
    this.model.addEventListener('change', this.#afterChange);
    this.#readURL();
    this.model.notify();
  }

  disconnectedCallback(): void {
    super.disconnectedCallback();
    this.close();
    this.model.views.delete(this);
    this.model.orderingViews.delete(this);
    this.#children.disconnect();
    clearInterval(this.#polling);
    this.model.removeEventListener('change', this.#afterChange);
    this.model.notify();
  }

  attributeChangedCallback(name?: string): void {
    if (!name?.startsWith('default-')) this.#details = undefined;
    this.#readURL();
    this.model.notify();
  }

  protected template(): TemplateResult {
    if (!this.inline && !this.#opened) return html``;
    const showsOutcome = this.#showsOutcome;
    if (!showsOutcome) this.model.startQuoting();

    const { lines, removed, language: { label, code, translation } } = this.model;
    const lang = translation ? code : nothing;
    // A cart that was emptied starts over.
    if (!lines.length || showsOutcome) this.#expanded = false;
    const title = this.#expanded ? label('checkout', {}, 'heading') : label(showsOutcome ? 'order' : 'cart');
    const heading = html`
      <h2 part="heading" id="heading" tabindex="-1">${title}</h2>
      <p class="unseen" aria-live="polite">${removed && label('removed', { name: removed })}</p>`;
    const contents = showsOutcome ? outcomeView(this.model, this) : lines.length ? this.#contentsView() : this.#emptyView();
    if (this.inline) {
      return html`
        <section part="panel" class="panel inline" lang=${lang} aria-labelledby="heading">
          <div part="header" class="header">${heading}</div>
          ${contents}
        </section>`;
    }
    return html`
      <dialog part="panel" class="panel" lang=${lang} ?data-checkout=${this.#expanded} aria-labelledby="heading" @close=${this.#onClose} @mousedown=${this.#closeFromBackdrop}>
        <div part="header" class="header">
          ${heading}
          ${this.#expanded ? this.#totalView() : nothing}
          <button part="close" class="close" aria-label=${label('close')} @click=${this.close}>${icon('close')}</button>
        </div>
        ${contents}
      </dialog>`;
  }

  get #showsOutcome(): boolean {
    return !!this.model.payment.step && this.model.payingView === this;
  }

  #reportOrdering(): void {
    const { cart, lines } = this.model;
    const showsLines = this.isConnected && !!this.#find('.inline, dialog[open]') && lines.length > 0;
    // The details may be from before a reload, or from a form of the page's own.
    const resumesForm = this.inline && !!(cart.email || cart.shipping_address);
    const inForm = this.#expanded || this.#usedForm || resumesForm;
    this.model.setOrdering(this, showsLines && inForm);
  }

  #useForm(): void {
    this.#usedForm = true;
    this.#reportOrdering();
  }

  #restoreChoices(): void {
    this.model.choices?.track(this);
    if (this.hasAttribute('pay') && this.#find('.inline #order, dialog[open] #order')) this.model.choices?.restore(this);
  }

  #readURL(): void {
    if (this.model.payingView) this.model.payment.readURL();
  }

  #emptyView(): TemplateResult {
    const { client, login, language: { label } } = this.model;
    return html`
      <div part="empty" class="empty">
        <slot name="empty" ?hidden=${!client || login?.outdated}>${icon('bag')}<p>${label('empty')}</p></slot>
        ${reminderView(this.model)}
        ${noticesView(this.model, { hideErrors: true })}
        <button part="secondary-button" class="secondary" ?hidden=${this.inline} @click=${this.close}>${label('continue')}</button>
      </div>
      ${savedView(this.model)}`;
  }

  #contentsView(): TemplateResult {
    const { model } = this;
    this.#details ??= new Details(model, this);
    const sells = this.matches('[checkout-url], [pay]');
    const expanded = this.inline || this.#expanded || this.#details.empty;
    const showsForm = sells && expanded;
    const showsFields = showsForm && !this.#details.empty;
    const pinsButton = showsForm && this.#details.auto;
    const button = this.#buttonView({ sells, expanded });
    const showsCodeNotice = model.cart.discount_codes?.includes(this.#appliedCode);
    return html`
      <div class="contents" ?data-pinned=${pinsButton}>
        <div class="body" @focusin=${this.#uncover}>
          ${reminderView(model)}
          ${linesView(model)}
          ${codesView(model)}
          <div aria-live="polite">${showsCodeNotice ? html`<p part="message info" class="message">${model.language.label('code_added')}</p>` : nothing}</div>
          ${showsFields ? obstaclesView(model) : nothing}
          ${this.#expanded ? nothing : savedView(model)}
          ${showsForm ? this.#formView(this.#details) : nothing}
        </div>
        <div part="footer" class="footer">
          ${noticesView(model, { hideErrors: !showsForm && !!model.quote?.total, hideObstacles: showsFields, hideConnection: pinsButton })}
          ${showsFields ? goodsView(model) : nothing}
          ${sumsView(model)}
          ${pinsButton ? html`<div class="track"><div part="order-bar" class="bar">${connectionView(model)}${this.#totalView()}${button}</div></div>` : button}
          <slot name="footer"></slot>
        </div>
      </div>`;
  }

  /** Repeats the total where it stays in view during the checkout. */
  #totalView(): TemplateResult {
    return html`<span class="price" translate="no">${this.model.language.money(this.model.quote?.total)}</span>`;
  }

  #formView(details: Details): TemplateResult {
    const { choices, typing } = this.model;
    return html`
      <form id="order" ?novalidate=${details.auto} @focusin=${this.#useForm} @focusout=${typing.onLeave} @input=${typing.onInput}
        @submit=${this.#pay}>${details.view()}</form>
      <slot name="fields" @focusin=${this.#useForm} @input=${this.update} @change=${(event: Event) => choices?.update(this, event.target as Control)}></slot>
      ${details.shopErrorsView()}`;
  }

  #buttonView({ sells, expanded }: { sells: boolean; expanded: boolean }): TemplateResult | undefined {
    const { quoting, paying, language: { label } } = this.model;
    if (quoting?.status === 'outdated' && !paying) {
      return html`<button part="button" class="primary" @click=${quoting.request}>${label('update_total')}</button>`;
    }
    if (!sells) return undefined;
    if (!expanded) return html`<button part="button" class="primary" @click=${this.#expand}>${label('checkout')}</button>`;
    return html`
      <button part="button" class="primary" form="order" aria-disabled=${paying} @pointerdown=${this.#onPress} @click=${this.#onClick}>
        ${label(paying ? 'paying' : 'pay')}
      </button>`;
  }

  #onPress(): void {
    this.#press = { quote: this.model.quote };
  }

  #onClick(event: MouseEvent): void {
    const byKeyboard = !event.detail;
    if (byKeyboard) this.#press = undefined;
    // The order button takes the place of other buttons, so a double click on one of those must not press it.
    if (event.detail > 1) event.preventDefault();
  }

  async #expand(): Promise<void> {
    this.#expanded = true;
    this.model.addedLine = undefined;
    this.#reportOrdering();
    const appliedCode = this.#applyTypedCode();
    await this.update();
    // An error above the form must stay in view.
    this.#find(appliedCode ? '.codes' : '.body > .messages p, #order')?.scrollIntoView();
    const next = this.#find('#order :is(input, select):invalid') ?? this.#find('[form=order]');
    next?.focus();
  }

  async #pay(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const shown = (this.#press ?? this.model).quote;
    this.#press = undefined;
    this.#useForm();
    const appliedCode = this.#applyTypedCode();
    const control = this.#details?.auto ? this.#details.check(event.target as HTMLFormElement) : undefined;
    // The shopper must see what the code has done before paying.
    if (control || appliedCode) {
      await this.update();
      control?.focus();
      return (control ?? this.#find('.codes'))?.scrollIntoView({ block: 'center' });
    }
    const own = shopFields(this);
    if (!own) return;
    this.model.choices?.read(this);
    this.#details?.save();
    const url = this.hasAttribute('pay') ? null : this.getAttribute('checkout-url');
    await this.model.pay(url, shown?.total, own, this.getAttribute('target'), shown);
    await this.update();
    this.#showProblem();
    if (!this.model.paying && !this.model.problem) await this.#askForShipping();
  }

  /** Points out the shipping options if they have appeared only after the press of the order button. */
  async #askForShipping(): Promise<void> {
    const option = this.#find('[name=shipping_option]:invalid') as Control | null;
    if (!option) return;
    const auto = this.#details?.auto;
    if (auto) this.#details!.check(option.form!);
    await this.update();
    option.focus();
    option.scrollIntoView({ block: 'center' });
    if (!auto) option.reportValidity();
  }

  /** Applies a code that is still in its field, and returns it. */
  #applyTypedCode(): string {
    const field = this.#find('.codes [name=code]') as Control;
    this.#appliedCode = field.value.trim();
    if (this.#appliedCode) field.form!.requestSubmit();
    return this.#appliedCode;
  }

  /** Moves the control in use out from under the pinned button. A clicked checkbox must stay where it is until the click ends. */
  #uncover(event: FocusEvent): void {
    const control = event.target as Control;
    const bar = this.#find('.bar');
    if (!bar || getComputedStyle(bar).position !== 'sticky' || !control.matches(':focus-visible')) return;
    const clearance = bar.getBoundingClientRect().top - control.getBoundingClientRect().bottom;
    if (clearance < minClearance) control.scrollIntoView({ block: 'center' });
  }

  #showProblem(): void {
    // The center is clear of the pinned button.
    if (this.model.missingTotal.pressedEarly) this.#find('.notices')?.scrollIntoView({ block: 'center' });
    this.#find('[role=alert] p')?.scrollIntoView({ block: 'nearest' });
  }

  /** Brings the outcome of a payment into view, and lets a screen reader announce it. */
  async #revealOutcome(): Promise<void> {
    const { model } = this;
    if (!model.payment.needsAttention || model.awaitsTranslation || model.payingView !== this) return;
    // An inline cart's problem is below the total, so the quote can push it out of view.
    model.payment.needsAttention = this.inline && !model.payment.step && model.quoting?.status === 'loading';
    if (!this.inline) await this.show();
    this.#find('#outcome')?.focus();
    this.#showProblem();
  }

  /** Keeps the added line in view until its quote has arrived, which makes the footer taller. */
  #showAddedLine(): void {
    const line = this.#find('dialog[open] [data-new]');
    line?.scrollIntoView({ block: 'nearest' });
    if (line && this.model.quoting?.status !== 'loading') this.model.addedLine = undefined;
  }

  /** Drops the last action's problem and a payment's outcome, which the shopper has seen. */
  #onClose(): void {
    const { payment } = this.model;
    this.model.clearNotices();
    this.#reportOrdering();
    if (this.#showsOutcome && payment.step !== 'payment_waiting') payment.dismiss();
  }

  #afterChange = async (): Promise<void> => {
    const focused = this.root.activeElement;
    await this.update();
    this.#reportOrdering();
    this.#restoreChoices();
    this.#showAddedLine();
    // The focus moves to the heading if its control disappears, as with a removed line.
    if (focused && !focused.isConnected && !this.root.activeElement) this.#find('h2')?.focus({ preventScroll: true });
    this.#showRefusal();
    await this.#revealOutcome();
  };

  /** Brings the reason for a newly rejected change into view. In a narrow inline cart, it is below the form. */
  #showRefusal(): void {
    const latest = [...this.model.refusals.values()].at(-1);
    const isNew = latest && latest !== this.#shownRefusal;
    this.#shownRefusal = latest;
    if (isNew && this.root.activeElement) this.#find('.inline [role=alert] p')?.scrollIntoView({ block: 'nearest' });
  }

  #closeFromBackdrop(event: MouseEvent): void {
    // The second half of a double click on <cartd-add> lands on the backdrop.
    if (event.target !== event.currentTarget || event.detail > 1) return;
    event.preventDefault(); // This lets the focus return to the opener.
    this.close();
  }

  #find(selector: string): HTMLElement | null {
    return this.root.querySelector(selector);
  }
}
