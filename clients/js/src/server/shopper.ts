// The calls that pages and actions make for the shopper of the present request.
import { sendOpening } from '../opening.js';
import type { Cart, CartPatch, Checkout, Line, LineItemAdd, MergeReport, Money, Quote, ServerSnapshot, Snapshot } from '../types.js';
import type { HoldInput } from './endpoints.js';
import { CartdError, cartdError } from './error.js';
import { restore } from './reminders.js';
import { snapshotOf, type Session } from './session.js';
import { segment, type Call } from './transport.js';

export interface CommandOptions {
  /**
   * The context of the cart that the shopper saw, from a hidden form field. A command then leaves alone any units that
   * were added since. The default is the cart as it is now.
   */
  context?: string;
  /** Makes a command count once even if the shopper submits it twice. By default, each call has a new key. */
  idempotencyKey?: string;
}

export interface CheckoutOptions extends CommandOptions {
  /** The total that the shopper saw. A number is in minor units. If cartd has a quote endpoint, set this or `quoteId`. */
  expectedTotal?: Money | number;
  /**
   * The `id` of the quote that the shopper saw, which also covers the email, both addresses and the shipping option. An
   * empty value is ignored. Set `expectedTotal` too: a node of an older release checks only that.
   */
  quoteId?: string | null;
  /**
   * Holds in addition to those of the catalog and the quote endpoint. They are sent with the shop's rights, so never take
   * them from a form. They require `expectedTotal` or `quoteId`, and exclude `context`: the checkout is for the cart as it
   * is now. A browser can open a checkout through `routes` without them.
   */
  holds?: HoldInput[];
}

export interface QuotedSnapshot extends Snapshot {
  quote: Quote;
}

/**
 * The cart of one shopper. Methods throw a `CartdError` if cartd rejects the request or does not respond in time.
 *
 * `get`, `snapshot`, `quote` and `readCheckout` work while a page renders. The others may have to set a cookie.
 */
export interface Shopper {
  /** Returns the cart, or undefined if a guest has none. Reading never creates a cart. */
  get(): Promise<Snapshot | undefined>;
  /**
   * Returns the state that `<CartProvider initial>` takes. If cartd is down, it sets `unavailable` instead of throwing, so
   * that the page still renders. The quote is left out if it does not arrive within the timeout.
   */
  snapshot(options?: { quote?: boolean }): Promise<ServerSnapshot>;
  /** Brings prices up to date, and returns the cart with its totals and messages. */
  quote(): Promise<QuotedSnapshot | undefined>;

  add(item: Pick<LineItemAdd, 'sku' | 'options' | 'quantity' | 'metadata'>, options?: CommandOptions): Promise<Snapshot>;
  /** Sets the quantity of a line; 0 removes it. */
  set(line: Line, quantity: number, options?: CommandOptions): Promise<Snapshot>;
  decrement(line: Line, quantity?: number, options?: CommandOptions): Promise<Snapshot>;
  remove(line: Line, options?: CommandOptions): Promise<Snapshot>;
  clear(options?: CommandOptions): Promise<Snapshot>;
  applyCode(code: string, options?: CommandOptions): Promise<Snapshot>;
  removeCode(code: string, options?: CommandOptions): Promise<Snapshot>;
  /** Changes the note, email, addresses, shipping option or metadata. `null` deletes a field. */
  update(changes: CartPatch, options?: CommandOptions): Promise<Snapshot>;

  /** Opens a checkout. If the cart or its quote is not what the shopper saw, it throws `checkout-conflict`. */
  checkout(options?: CheckoutOptions): Promise<Checkout>;
  /** Returns a checkout, or undefined if it is not this shopper's. */
  readCheckout(id: string): Promise<Checkout | undefined>;
  cancelCheckout(id: string): Promise<Checkout | undefined>;

  /**
   * Merges the guest cart into the customer's cart, and returns what changed. Any other call merges too, so this is only
   * needed for the report.
   * @param customer the customer's id, if the `customer` option does not return it yet during this request
   */
  logIn(customer?: string): Promise<MergeReport | undefined>;
  /** Forgets this browser's carts and checkouts. It works while cartd is down. */
  logOut(): Promise<void>;
  /** Switches to the cart of a reminder link. It returns undefined if the code is invalid or that cart is empty. */
  restore(code: string): Promise<Snapshot | undefined>;
}

/** Starts a call for the present request. `kind` selects the timeout. */
export type OpenSession = (kind: 'read' | 'write', customer?: string) => Promise<Session>;

export function serverSnapshot({ currency, customer }: Session, snapshot?: Snapshot): ServerSnapshot {
  return { currency, customer: customer ?? null, cart: null, context: '', ...snapshot };
}

export function createShopper(open: OpenSession, onError: (error: unknown) => void): Shopper {
  const command = async (method: string, path: string, body?: object, options: CommandOptions = {}) => {
    const session = await open('write');
    const { cart, context } = await session.ensure();
    const reply = await session.call<Cart | { cart: Cart }>(method, `/carts/${cart.id}${path}`, headersOf(session, context, options), body);
    session.wrote(reply.response);
    return snapshotOf({ ...reply, body: 'cart' in reply.body ? reply.body.cart : reply.body });
  };
  const operate = (operation: object, options?: CommandOptions) => command('POST', '/operations', { operations: [operation] }, options);
  const codePath = (code: string) => `/discount-codes/${segment(code)}`;

  return {
    get: async () => (await open('read')).load(),

    async snapshot(options) {
      const session = await open('read');
      let snapshot: Snapshot | undefined;
      try {
        snapshot = await session.load();
        return serverSnapshot(session, snapshot && options?.quote ? await quote(session, snapshot) : snapshot);
      } catch (error) {
        if (!(error instanceof CartdError)) throw error;
        onError(error);
        return snapshot ? serverSnapshot(session, snapshot) : { ...serverSnapshot(session), unavailable: true };
      }
    },

    async quote() {
      // The read comes first and has the shorter timeout, so that a page does not wait long while cartd is down.
      const snapshot = await (await open('read')).load();
      return snapshot && quote(await open('write'), snapshot);
    },

    add: ({ sku, options, quantity, metadata }, more) => operate({ type: 'add', sku, options, quantity: strict(quantity), metadata }, more),
    set: ({ sku, options }, quantity, more) => operate({ type: 'set', sku, options, quantity: strict(quantity) }, more),
    decrement: ({ sku, options }, quantity, more) => operate({ type: 'decrement', sku, options, quantity: strict(quantity) }, more),
    remove: ({ sku, options }, more) => operate({ type: 'remove', sku, options }, more),
    clear: (options) => operate({ type: 'clear' }, options),
    applyCode: async (code, options) => command('PUT', codePath(code), undefined, options),
    removeCode: async (code, options) => command('DELETE', codePath(code), undefined, options),
    update: (changes, options) => command('PATCH', '', changes, options),

    async checkout({ expectedTotal, quoteId, holds, ...options } = {}) {
      // cartd trusts the shop's context and lets it omit the total, but these values come from a form.
      const hasExpectation = Boolean(quoteId) || (expectedTotal ?? null) !== null;
      if (holds?.length && options.context) throw new TypeError('checkout: `holds` cannot be combined with `context`');
      if (holds?.length && !hasExpectation) throw new TypeError('checkout: `holds` requires `expectedTotal` or `quoteId`');
      const session = await open('write');
      const snapshot = await session.load();
      if (!snapshot) throw cartdError(404, '/problems/cart-not-found', 'The cart is empty.');
      const expected_total = typeof expectedTotal === 'number' ? { amount: strict(expectedTotal) as number, currency: session.currency } : expectedTotal;
      const headers = headersOf(session, snapshot.context, options);
      const path = `/carts/${snapshot.cart.id}/checkout`;
      const { body } = await sendOpening({ quote_id: quoteId || undefined, expected_total }, (opening) =>
        (holds?.length ? openWithHolds(session, path, headers, { ...opening, holds }) : session.call<Checkout>('POST', path, headers, opening)));
      session.opened(body);
      return body;
    },
    readCheckout: async (id) => (await open('read')).callCheckout('GET', id),
    cancelCheckout: async (id) => (await open('write')).callCheckout('POST', id, '/cancel'),

    async logIn(customer) {
      const session = await open('write', customer);
      if (!session.customer) throw new TypeError('logIn: no customer is logged in; pass the id, or return it from the `customer` option');
      return (await session.merge())?.report;
    },
    logOut: async () => (await open('write')).cookies.clear(),
    restore: async (code) => restore(await open('write'), code),
  };
}

/**
 * Opens a checkout with the shop's rights, which holds require, so the caller must have loaded the cart as the shopper. It
 * returns the checkout as the shopper sees it, because the opening's response has the holds and the private metadata.
 */
async function openWithHolds(session: Session, path: string, headers: Call['headers'], body: object) {
  const opened = await session.transport.call<Checkout>({ method: 'POST', path, headers, body, asShop: true, deadline: session.deadline });
  return session.call<Checkout>('GET', `/checkouts/${opened.body.id}`, session.credentials);
}

async function quote(session: Session, { cart: { id }, context }: Snapshot): Promise<QuotedSnapshot> {
  const reply = await session.call<Cart & { quote: Quote }>('POST', `/carts/${id}/quote`, headersOf(session, context));
  const { quote, ...cart } = reply.body;
  return { ...snapshotOf(reply), cart, quote };
}

/** Returns the headers of a request for the shopper's cart. The options may come from a form, so they are checked. */
function headersOf(session: Session, latest: string, { context, idempotencyKey }: CommandOptions = {}) {
  if (!/^[!-~]*$/.test(`${context ?? ''}${idempotencyKey ?? ''}`)) throw cartdError(400, '/problems/malformed-request', 'The context or idempotency key is malformed.');
  return { ...session.credentials, 'Cart-Context': context || latest, 'Idempotency-Key': idempotencyKey };
}

/** Turns NaN and Infinity into strings, which cartd rejects. JSON would turn them into null, which means "omitted". */
const strict = (value?: number | null) => (typeof value === 'number' && !Number.isFinite(value) ? `${value}` : value);
