// The state that all elements of a page share.
import { notAsShown, sameCodeAmounts } from '../checkout.js';
import { peek } from '../identity.js';
import { watchStalls } from '../indexed-db.js';
import { findLine, notSavedForLater, savedForLater, type LineFilter } from '../lines.js';
import { lineKey, overlay } from '../overlay.js';
import { contentsOf } from '../quote.js';
import { keepQuotedAtPace, lacksPricing, type PacedQuoting } from '../quoting.js';
import { errorOf, isOverload, noResponse } from '../request.js';
import { lineMovedBack } from '../saved.js';
import { openCart, type Quoting, type ShopClient } from '../shop.js';
import { defaultName, defaultStore, serialized, type Store } from '../store.js';
import type { Texts } from '../texts.js';
import type { CurrentCart, CurrentLine, Fetch, Line, LineItemAdd, Money, Preview, Problem, Quote, QuoteMessage, RestoreReport } from '../types.js';
import { Availability } from './availability.js';
import { BrowserLogin, loginChanged, type BrowserLoginOptions } from './browser-login.js';
import { Choices } from './choices.js';
import { post, type Entry } from './controls.js';
import { despiteOverload } from './busy.js';
import { loadData } from './data.js';
import type { AddressFormats } from './fields.js';
import { readHandoff } from './handoff.js';
import { repeatsHold, unresolvedHolds } from './holds.js';
import { Language, type LanguageOptions } from './language.js';
import { reminderTexts } from './messages.js';
import { MissingTotal } from './missing-total.js';
import { checkoutInURL, Payment, type PaymentProblem } from './payment.js';
import type { QuantityRule } from './quantities.js';
import { openReminder, unfinishedReminder } from './reminder.js';
import { chargesShipping, skipsShipping } from './shipping-options.js';
import { Shortages } from './shortages.js';
import { StartedPayment } from './started-payment.js';
import { Typing } from './typing.js';
import type { PostalPatterns } from './validation.js';

export interface ElementOptions extends BrowserLoginOptions, LanguageOptions {
  /** The `ID.TOKEN` from a reminder link. Its lines and discount codes are copied into the shopper's cart. */
  reminder?: string;
  /** Whether to take over the cart of a shopping agent's link, if the page's address ends in `#cartd=CODE`. */
  handoff?: boolean;
}

/** How long the elements wait for their translation before they appear in English, in ms. */
const translationTimeout = 1500;

/** How long a shopper gets to read that the cart is unavailable, in ms. */
const readingTime = 4000;

/** How long the payment button stays blocked after its post, in ms. No event says that the shopper stopped a navigation. */
const leavingTime = 10_000;

/** Returns a string that changes with the parts of the address on which shipping options can depend. */
const destinationOf = (cart: CurrentCart) => JSON.stringify({ ...cart.shipping_address, phone: undefined });

/** Dispatches `change` whenever the elements must render again. */
export class Model extends EventTarget {
  readonly options: ElementOptions;
  readonly language: Language;
  readonly availability: Availability;
  readonly payment: Payment = new Payment(this);
  readonly missingTotal = new MissingTotal();
  readonly typing = new Typing(() => this.quoting?.resume?.());
  readonly opened: Promise<ShopClient>;
  /** The cart elements that are in the page. */
  readonly views = new Set<Element & { inline: boolean; show(): void }>();
  /** The cart elements in whose form the shopper is. */
  readonly orderingViews = new Set<Element>();
  /** The names of the products whose changes were rejected. Subclasses of the elements may read it. */
  readonly refusedProducts = new WeakMap<Problem, string>();
  /** Why changes to products were rejected, by line key. */
  readonly refusals = new Map<string, { name: string; problem: Problem }>();
  login?: BrowserLogin;
  client?: ShopClient;
  startedPayment?: StartedPayment;
  choices?: Choices;
  quoting?: Quoting & Partial<PacedQuoting>;
  /** The quote to show. The previous one stays while the next one loads, so that controls keep their place and focus. */
  quote?: Quote;
  /** The rules from the last quote, which also apply while there is none. */
  quantityRules?: QuantityRule[];
  addressFormats: AddressFormats = {};
  postalPatterns: PostalPatterns = {};
  awaitsTranslation = false;
  /** Whether the nodes reject the customer's JWT. */
  loginExpired = false;
  /** Whether the last request that failed was refused by an overloaded node. */
  overloaded = false;
  /** The key of the line that was just added, until the drawer has scrolled to it. */
  addedLine?: string;
  /** Why the shopper's last action failed. */
  problem?: PaymentProblem;
  /** The result of a reminder link until the shopper's next action, or that the link is waiting for a node. */
  reminder?: RestoreReport | 'delayed';
  /** The name of what the shopper's last action removed, for screen readers. */
  removed?: string;
  /** The key of the line whose quantity the shopper has just entered, if that was no whole number. */
  mistypedLine?: string;
  /** Set while a command is being stored. The elements wait for that, because leaving the page would lose the command. */
  storing?: Promise<void>;
  /** Whether a checkout is being opened, or the page is being left for the payment. */
  paying = false;
  /** Why the last checkout did not open. Unlike `problem`, it outlasts further actions. */
  #rejection?: Problem;
  readonly #shortages: Shortages;
  /** The client's own `logIn`, which leaves the browser's identity alone. */
  #logIn!: ShopClient['logIn'];
  /** The titles from the previews of adds, by line key. */
  readonly #titles = new Map<string, Preview['title']>();
  /** The destination of each quote that was shown. */
  readonly #destinations = new WeakMap<Quote, string>();
  #onResponse!: (ok: boolean) => void;
  /** Whether the client's first response was a success. */
  readonly #firstResponseOK = new Promise<boolean>((resolve) => (this.#onResponse = resolve));
  #following = false;
  #unreachable = false;
  #cartId?: string;
  /** The last `selection` that the client was given. */
  #selected?: LineFilter;
  #wasEmpty = false;
  /** The cart's number of units at the last change. */
  #units = 0;
  #loadsFormats = false;
  #leaving?: ReturnType<typeof setTimeout>;

  constructor(options: ElementOptions) {
    super();
    if (!/^[A-Z]{3}$/.test(options.currency)) throw new TypeError('cartd: the currency must be a code such as data-currency="EUR"');
    this.options = options;
    this.language = new Language(options);
    if (this.language.code) void this.#translate(this.language.code);
    this.availability = new Availability(options, this.notify);
    this.#shortages = new Shortages(this.availability, this.notify);
    watchStalls(this.notify);
    this.opened = this.#open();
    void this.run((client) => this.#logInAtLoad(client));
  }

  get cart(): CurrentCart {
    const current = this.login?.outdated ? undefined : this.client?.current;
    return current ?? overlay({ currency: this.options.currency }, []);
  }

  /** The filter for the lines to buy, if shoppers can save lines for later. */
  get selection() {
    return [...this.views].some((view) => view.hasAttribute('saved-for-later')) ? notSavedForLater : undefined;
  }

  /** The lines to buy. */
  get lines(): CurrentLine[] {
    return this.client && !this.login!.outdated ? this.client.selectedLines() : [];
  }

  get drawer() {
    return [...this.views].find((view) => !view.inline);
  }

  /** The cart element that shows the outcome of a payment. A page may have a drawer besides its inline cart. */
  get payingView() {
    const paying = [...this.views].filter((view) => view.hasAttribute('pay'));
    return paying.find((view) => view.inline) ?? paying.at(0);
  }

  get messages(): QuoteMessage[] {
    const holds = unresolvedHolds(this.#rejection, this.cart);
    const quoted = this.quote?.messages.filter((message) => !repeatsHold(message, holds)) ?? [];
    return [...holds, ...quoted];
  }

  notify = (): void => {
    // The page may have set a filter of its own, which must stay.
    if (this.client && this.selection !== this.#selected) {
      this.#selected = this.selection;
      this.client.select(this.#selected);
    }
    this.#updateRejection();
    const { cart, problem } = this;
    const keepsQuote = this.quoting?.status === 'loading' && cart.id === this.#cartId;
    this.#cartId = cart.id;
    this.#noteDeferredTotal();
    if (!keepsQuote) this.quote = cart.id ? this.client?.currentQuote : undefined;
    if (this.quote && !keepsQuote) this.#destinations.set(this.quote, destinationOf(cart));
    if (this.quote) this.quantityRules = this.quote.quantity_rules;
    const waitBegan = this.missingTotal.update(this.quote, { ordering: this.orderingViews.size > 0, cartChanged: keepsQuote });
    if (waitBegan) this.quoting?.reschedule?.();
    // The reason for a rejected checkout concerns the cart as it was then.
    if (problem?.cart && contentsOf(problem.cart) !== contentsOf(cart)) this.problem = undefined;
    this.dispatchEvent(new Event('change'));
  };

  /** Returns what the shopper calls a line, which need not be in the cart. */
  namesOf(line: Line & Preview) {
    const { shopText } = this.language;
    const title = shopText(line.title || this.#titles.get(lineKey(line)) || line.sku);
    const options = Object.values({ ...line.options } as CurrentLine['options']).map(shopText).join(' · ');
    return { title, options, name: options ? `${title}, ${options}` : title };
  }

  /** Forgets the outcomes of the shopper's actions. */
  clearNotices(keepRefusals?: boolean): void {
    this.problem = undefined;
    this.removed = undefined;
    this.mistypedLine = undefined;
    if (this.reminder !== 'delayed') this.reminder = undefined;
    if (!keepRefusals) this.refusals.clear();
  }

  /** Reads a cart that gets no events, because another device may have changed it. */
  catchUp = (): void => {
    if (!this.#following && !document.hidden) void this.client?.refresh();
  };

  /**
   * Runs an action of the shopper, and returns its problem if it fails.
   * @param product the name under which `refusedProducts` lists the problem, instead of the line's
   * @param keepRefusals is for an add, which may be one of many before the shopper looks at the cart
   */
  async run(action: (client: ShopClient) => unknown, product?: string, keepRefusals?: boolean): Promise<Problem | undefined> {
    this.clearNotices(keepRefusals);
    try {
      const client = this.client ?? (await this.opened);
      if (this.login!.switching) await this.login!.switching;
      if (this.login!.outdated) throw errorOf(loginChanged);
      const result = action(client);
      this.#showOnceStored();
      await result;
      return undefined;
    } catch (error) {
      const { problem } = error as { problem?: Problem };
      if (!problem) console.error(error);
      if (product && problem?.status) this.refusedProducts.set(problem, product);
      // A checkout is not retried, so another request must notice that the connection is back.
      if (this.#unreachable) setTimeout(() => this.client?.refresh(), readingTime);
      this.problem = problem ?? noResponse;
      this.notify();
      return problem ?? noResponse;
    }
  }

  /**
   * Keeps the quote up to date from now on. Until a cart is visible, a quote would only load the shop's back end, and use
   * up the message that a price has changed.
   */
  startQuoting(): void {
    const { client, missingTotal, typing } = this;
    if (!client) return;
    this.quoting ??= keepQuotedAtPace(client, this.notify, { pricingDelay: missingTotal.retryDelay, defers: () => typing.defers(client) });
  }

  /** Records whether the shopper is in the form of `view`, and so needs the total soon. */
  setOrdering(view: Element, ordering: boolean): void {
    if (ordering === this.orderingViews.has(view)) return;
    if (ordering) this.orderingViews.add(view);
    else this.orderingViews.delete(view);
    this.notify();
  }

  loadAddressFormats(): void {
    if (this.#loadsFormats) return;
    this.#loadsFormats = true;
    void loadData<AddressFormats>(this.options.url, 'addresses').then((formats) => (this.addressFormats = formats)).then(this.notify);
    void loadData<PostalPatterns>(this.options.url, 'postal-codes').then((patterns) => (this.postalPatterns = patterns)).then(this.notify);
  }

  /**
   * Opens a checkout at the total that the shopper saw, and posts it to `url` with the shop's `fields`. Without `url`, it
   * pays through the node.
   */
  async pay(url: string | null, total?: Money | null, fields: Entry[] = [], target: string | null = null, shown = this.quote): Promise<void> {
    if (this.paying) return;
    this.paying = true;
    const { unseen } = this.missingTotal;
    this.missingTotal.pressedEarly = false;
    let leaves = true;
    const problem = await this.run((client) => despiteOverload(async () => {
      // The click often also saves the last field, which outdates the quote.
      if (!client.currentQuote?.total) await client.quote();
      if (this.problem) throw errorOf(this.problem);
      const quote = client.currentQuote;
      const { shipping_address, shipping_option } = client.current;
      const asShown = total && sameCodeAmounts(shown, quote);
      // A total that the shopper has seen needs no display quote, because the checkout takes its own. But only a display
      // quote lists the shipping options for a new address.
      const sameDestination = shown && this.#destinations.get(shown) === destinationOf(client.current);
      const mayLackShipping = shipping_address && !sameDestination && !shipping_option && !chargesShipping(shown);
      const needsPricing = !asShown || mayLackShipping;
      const lacksQuote = quote ? needsPricing && lacksPricing(quote) : mayLackShipping;
      const mustChoose = quote && skipsShipping(quote, shipping_option ?? '');
      if (unseen || lacksQuote || mustChoose) {
        this.missingTotal.pressedEarly = !mustChoose;
        leaves = false;
        return;
      }
      if (!asShown) throw errorOf({ ...notAsShown, quote });

      const { id } = await client.checkout({ expected_total: total });
      if (url === null) {
        leaves = await this.payment.start(id, fields, target);
        return;
      }
      const token = client.key?.token;
      const credential: Entry = token ? ['cart_token', token] : ['jwt', await this.login!.jwt()];
      post(url, target, [['checkout_id', id], ...(credential[1] ? [credential] : []), ...fields]);
    }));
    this.#rejection = problem;
    // Only a quote says which product is no longer available.
    if (this.problem?.label === 'payment_closed') void this.quoting?.request();
    if (problem || !leaves) this.#stopPaying();
    else this.#leaving = setTimeout(this.#stopPaying, leavingTime);
  }

  /** Corrects the reason for a rejected order once the payments of other shoppers have ended. */
  #updateRejection(): void {
    const before = this.#rejection;
    this.#rejection = this.#shortages.update(before, this.cart);
    if (this.#rejection === before) return;
    if (this.problem === before) this.problem = this.#rejection;
    void this.quoting?.request();
  }

  /** Marks a total as late if a deferred quote changed it, because the shopper may order before seeing it. */
  #noteDeferredTotal(): void {
    const next = this.client?.currentQuote;
    if (!next) return;
    const deferred = this.typing.recordQuote(this.client!);
    const unchanged = next.total?.amount === this.quote?.total?.amount && sameCodeAmounts(this.quote, next);
    if (deferred && !unchanged) this.missingTotal.arrivedLate();
  }

  /** Shows the commands so far. They change the cart before the client stores them and dispatches `change`. */
  #showOnceStored(): void {
    const storing = serialized(async () => {
      if (this.storing === storing) this.storing = undefined;
    });
    this.storing = storing;
    this.notify();
  }

  /** Wraps the client's `add`, which the page's own scripts call too, so that it moves a saved line back. */
  #wrapAdd(client: ShopClient): void {
    const { add } = client;
    client.add = (item: LineItemAdd, options?: { preview?: Preview }) => {
      const toOrder = { ...item, metadata: { ...savedForLater(false).metadata, ...item?.metadata } };
      const movesBack = () => lineMovedBack(client.current, toOrder) && this.#savesLines;
      // A line keeps its mark after a removal. The stored command must clear it, because the page may be left before the response.
      const mayBeMarked = !findLine(client.current, toOrder) && this.#savesLines;
      const added = mayBeMarked || movesBack() ? add(toOrder, options) : add(item, options).then((cart) => {
        if (!movesBack()) return cart;
        // The line was saved on another device, so the add went to the saved units.
        void client.decrement(item, item.quantity ?? 1);
        return add(toOrder);
      });
      added.catch(() => {}); // The page may listen for `refused` instead of awaiting the promise.
      this.#titles.set(lineKey(toOrder), options?.preview?.title);
      if (this.refusals.delete(lineKey(toOrder))) this.problem = undefined;
      this.#showOnceStored();
      return added;
    };
  }

  get #savesLines(): boolean {
    return !!(this.selection || document.querySelector('cartd-count[saved-for-later]'));
  }

  #nameOf(line: Line): string {
    return this.namesOf(findLine(this.cart, line) ?? line).name;
  }

  #stopPaying = (): void => {
    clearTimeout(this.#leaving);
    this.paying = false;
    this.notify();
  };

  async #translate(code: string): Promise<void> {
    const show = () => {
      this.awaitsTranslation = false;
      this.notify();
    };
    this.awaitsTranslation = true;
    setTimeout(show, translationTimeout);
    this.language.translation = await loadData<Texts>(this.options.url, code);
    show();
  }

  /** Sends the client's requests, and keeps the notices about the connection and the login up to date. */
  #fetch: Fetch = async (url, init) => {
    const response = await fetch(url, init).catch((error) => {
      this.#unreachable = true;
      this.overloaded = false;
      throw error;
    });
    this.#onResponse(response.ok);
    if (!response.ok) this.overloaded = isOverload(await peek(response));
    const recovered = this.#unreachable && response.ok;
    if (recovered && !this.problem?.type && !this.problem?.label) this.problem = undefined;
    const failed = response.status >= 500 && !this.overloaded;
    if (recovered || failed) this.#unreachable = failed;
    const expired = response.status === 401 && 'Authorization' in init.headers!;
    const changed = recovered || expired !== this.loginExpired;
    this.loginExpired = expired;
    if (changed) this.notify();
    return response;
  };

  /** Logs the page's customer in. That would read the cart again, so it is skipped if a node has accepted the customer already. */
  async #logInAtLoad(client: ShopClient): Promise<void> {
    const accepted = client.current.customer_id && (await this.#firstResponseOK);
    if (accepted) return;
    if (await this.login!.jwt()) await this.#logIn();
  }

  #loginChanged = (): void => {
    this.clearNotices();
    this.loginExpired = false;
    void this.client?.refresh();
    if (this.quoting?.status === 'failed') void this.quoting.request();
    void this.payment.check();
    this.notify();
  };

  async #open(): Promise<ShopClient> {
    const { url, currency } = this.options;
    const store = await defaultStore();
    this.startedPayment = new StartedPayment(store, url, currency);
    // A return page without <cartd-cart pay> shows the result itself, so no later page must show it again.
    const returned = checkoutInURL();
    if (returned) void this.startedPayment.remove(returned);
    const login = new BrowserLogin(this.options, store, this.#loginChanged, this.startedPayment.forget);
    this.login = login;
    login.check();
    const name = defaultName(url, undefined, currency);
    const handoff = this.options.handoff ? await readHandoff(url, currency, store, name, () => login.jwt()) : undefined;
    const client = await openCart({ url, currency, store, credentials: login.credentials, fetch: this.#fetch, lazy: true, ...handoff?.adopt });
    this.client = client;
    this.choices = new Choices(client, name, this.notify);
    // After a logout in another tab, only this call distinguishes the same customer's login from a renewed token.
    this.#logIn = client.logIn;
    client.logIn = () => login.announce().then(this.#logIn);
    this.#wrapAdd(client);
    client.addEventListener('change', () => this.#changed(client));
    client.addEventListener('refused', ({ detail: { command, problem } }) => {
      this.problem = problem;
      if (command.sku && problem.status) {
        const name = this.#nameOf(command as Line);
        this.refusals.set(lineKey(command), { name, problem });
        this.refusedProducts.set(problem, name);
      }
      this.notify();
    });
    for (const type of ['focus', 'visibilitychange']) addEventListener(type, this.catchUp);
    // The Back button can restore the page as it was when it left for the payment.
    addEventListener('pageshow', ({ persisted }) => {
      if (!persisted) return;
      this.#stopPaying();
      login.check();
      void client.refresh();
    });
    this.#changed(client);
    const reminder = this.options.reminder || unfinishedReminder(name);
    if (reminder) void this.run(() => this.#openReminder(client, reminder, store, name));
    if (handoff) void this.run(handoff.finish).then(() => this.drawer?.show());
    return client;
  }

  async #openReminder(client: ShopClient, code: string, store: Store | undefined, name: string): Promise<void> {
    const show = (result: Model['reminder']) => {
      this.reminder = result;
      this.notify();
    };
    const options = { ...this.options, store, name, credentials: this.login!.credentials, onDelay: () => show('delayed') };
    let report: RestoreReport | undefined;
    try {
      report = await openReminder(client, code, options);
    } finally {
      show(report);
    }

    const hasInlineCart = [...this.views].some((view) => view.inline);
    if (!hasInlineCart && reminderTexts(this).length) this.drawer?.show();
  }

  #changed(client: ShopClient): void {
    // Following would make cartd save the empty cart of a customer who only looks.
    if (!this.#following && client.current.line_items.length) {
      this.#following = true;
      client.follow();
    }
    this.choices!.checkCart();
    this.choices!.trackLines();
    // A payment in an app or in another browser may have emptied the cart.
    const empty = !this.lines.length;
    if (empty && !this.#wasEmpty && !this.payment.step) {
      void this.payment.check();
      void this.choices!.checkOrder();
    }
    this.#wasEmpty = empty;
    const units = client.current.total_quantity;
    if (units < this.#units) void this.payment.review(empty);
    this.#units = units;
    this.notify();
  }
}
