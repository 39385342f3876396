// Keeps the values of the shop's own controls in sessionStorage, because the return from a failed payment loads a new page.
// It takes them out of the storage and the controls once their shopper may have left.
import { sold } from '../buyer.js';
import type { Failure } from '../request.js';
import type { ShopClient } from '../shop.js';
import type { Checkout } from '../types.js';
import { buttonsAndFiles, entriesOf, isCheckable, isText, offers, setValues, shopControls, type Control } from './controls.js';
import { PageValues } from './page-values.js';
import { controlsRestored, hasLeft, markEntry, mayRestoreOthers, recordShopper, type Shopper } from './tab-history.js';

/** What each control submits, by the key from `keyedControls`. */
type Values = Record<string, string[]>;

interface Kept {
  cart: string;
  checkout: string;
  values: Values;
  /** The ids of the lines that the cart has had since the payment began. Release 0.7.0 does not store them. */
  lines?: string[];
}

/** Matches secrets, values that the page sets, and consent that the shopper must give for each order. */
const skipped = `${buttonsAndFiles}, [type=password], [type=hidden], [hidden], [type=checkbox][required]`;
const skippedAutocomplete = /(^|\s)(off|cc-\S+|one-time-code|\w+-password)(\s|$)/i;

function mayKeep(control: Control): boolean {
  // A CAPTCHA has its token in an invisible text field. An invisible checkbox or list usually has a styled stand-in.
  const isHiddenText = !isCheckable(control) && !control.matches('select') && !control.getClientRects().length;
  const optedOut = skippedAutocomplete.test(control.getAttribute('autocomplete') ?? '');
  return !!control.name && !control.matches(skipped) && !isHiddenText && !optedOut;
}

/** Returns the shop's controls, each with a key that identifies it on the next page. */
function keyedControls(view: Element): [key: string, control: Control][] {
  return shopControls(view).map((control, _, all) => {
    const namesakes = all.filter(({ name }) => name === control.name);
    return [`${control.name}=${isCheckable(control) ? control.value : namesakes.indexOf(control)}`, control];
  });
}

const valuesOf = (control: Control): string[] => entriesOf(control).map(([, value]) => value);

export class Choices {
  readonly #client: ShopClient;
  readonly #name: string;
  /** The values at the last press of the order button. */
  #submitted: Values = {};
  /** The controls that already have the shopper's values. */
  readonly #current = new WeakSet<Control>();
  readonly #pageValues = new PageValues();
  /** Whether any control has values from the storage. */
  #restored = false;
  /** The client's cart at the last `checkCart`. */
  #cart?: Shopper;
  /** Whether the browser may still fill in the controls with an earlier shopper's input. */
  #awaitsHistory = false;

  /** @param onReset called once the controls have lost an earlier shopper's input */
  constructor(client: ShopClient, name: string, onReset: () => void) {
    this.#client = client;
    this.#name = `${name} fields`;
    if (mayRestoreOthers(recordShopper(this.#name, this.#shopper()))) void this.#dropHistory().then(onReset);
  }

  async #dropHistory(): Promise<void> {
    const reset = () => {
      document.querySelectorAll('cartd-cart').forEach((view) => this.track(view));
      this.#pageValues.resetRestored();
    };
    this.#awaitsHistory = true;
    queueMicrotask(reset); // A slow image can delay the load for long.
    await controlsRestored();
    reset();
    this.#awaitsHistory = false;
  }

  #shopper(): Shopper | undefined {
    const { key, current, handledSales } = this.#client;
    return key && { id: key.id, isGuest: !current.customer_id, handledSales };
  }

  /** Notes a cart element's controls, so that `clear` can reset them. */
  track(view: Element): void {
    this.#pageValues.track(view);
  }

  /** Reads a cart element's controls for the next `keep`. */
  read(view: Element): void {
    for (const control of shopControls(view)) this.#current.add(control);
    this.#submitted = this.#valuesIn(view);
  }

  /** Stores the values with which a payment has started. */
  keep({ id, cart_id }: Checkout): void {
    const values = this.#submitted;
    this.#store(Object.keys(values).length ? { cart: cart_id, checkout: id, values, lines: this.#lineIds() } : undefined);
  }

  /** Stores a later change, so that the next page does not undo it. */
  update(view: Element, changed: Control): void {
    if (this.#awaitsHistory) return;
    this.#current.add(changed);
    this.#pageValues.change(changed);
    markEntry(recordShopper(this.#name, this.#shopper()));
    const kept = this.#load();
    if (kept) this.#store({ ...kept, values: { ...kept.values, ...this.#valuesIn(view) } });
  }

  /** Adds the cart's new lines to the stored ones, so that `restore` notices their removal too. */
  trackLines(): void {
    const kept = this.#load();
    if (!kept?.lines) return;
    const lines = new Set([...kept.lines, ...this.#lineIds()]);
    if (lines.size > kept.lines.length) this.#store({ ...kept, lines: [...lines] });
  }

  /**
   * Gives the stored values to those controls of a visible form that have not had them yet. After a line was removed, it restores
   * only text, because the page may react to a choice such as gift wrap by adding that line again.
   */
  restore(view: Element): void {
    const kept = this.#load();
    if (!kept || this.#awaitsHistory) return;
    const isFirst = !this.#restored;
    const lines = this.#lineIds();
    const lineWasRemoved = kept.lines?.some((id) => !lines.includes(id));

    // All values are read first, because a radio button changes its group.
    const controls = keyedControls(view).map(([key, control]) => ({ control, values: kept.values[key], original: valuesOf(control) }));
    for (const { control, values, original } of controls) {
      // The page may still enable a control, or load its options.
      if (this.#current.has(control) || !mayKeep(control) || !offers(control, values ?? [])) continue;
      this.#current.add(control);
      const mayUndoRemoval = lineWasRemoved && !isText(control);
      if (!values || mayUndoRemoval) continue;
      this.#restored = true;
      this.#pageValues.change(control, original);
      setValues(control, values);
    }
    if (isFirst && this.#restored) void this.checkOrder();
  }

  /** Forgets the values if the client has left their cart, as after a logout or an erasure, or a guest has bought from it. */
  checkCart(): void {
    const before = this.#cart;
    this.#cart = this.#shopper();
    recordShopper(this.#name, this.#cart);

    if (hasLeft(before, this.#cart)) this.clear();
    else if (this.#cart?.id !== this.#load()?.cart) this.#store();
  }

  /** Forgets the values if their order was placed or erased elsewhere. A customer's cart keeps its id through both. */
  async checkOrder(): Promise<void> {
    const id = this.#load()?.checkout;
    if (!id) return;
    const ended = await this.#client.readCheckout(id).then(sold, ({ problem }: Failure) => problem?.status === 404);
    if (ended && this.#load()?.checkout === id) this.clear();
  }

  /** Removes the values from the storage, and from the controls. */
  clear(): void {
    this.#restored = false;
    this.#store();
    // The page's own listeners see the new cart first, because they may react to a control by changing its line.
    queueMicrotask(() => this.#pageValues.reset());
  }

  #lineIds(): string[] {
    return this.#client.current.line_items.flatMap(({ id }) => id ?? []);
  }

  #valuesIn(view: Element): Values {
    const controls = keyedControls(view).filter(([, control]) => this.#current.has(control) && mayKeep(control) && !control.disabled);
    return Object.fromEntries(controls.map(([key, control]) => [key, valuesOf(control)]));
  }

  #load(): Kept | undefined {
    try {
      return JSON.parse(sessionStorage.getItem(this.#name)!) ?? undefined;
    } catch {
      return undefined; // The browser blocks site data.
    }
  }

  #store(kept?: Kept): void {
    try {
      sessionStorage.removeItem(this.#name);
      if (kept) sessionStorage.setItem(this.#name, JSON.stringify(kept));
    } catch {
      // A storage that is blocked or full must not stop the payment.
    }
  }
}
