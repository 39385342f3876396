// The calls that pages and actions make for the shopper of the present request.
import { fieldOf, invalidForm, parseCartForm, type FormFields } from '../forms.js';
import {
  findLine, isSavedForLater, lineNotFound, sameIds, selectedIds, selectionIgnored, selectLines, type LineChanges, type LineFilter,
} from '../lines.js';
import type {
  Cart, CartPatch, Checkout, Line, LineItemAdd, MergeReport, PayOptions, PayResult, Problem, Quote, ServerSnapshot, Snapshot,
} from '../types.js';
import { conceal } from './buyer.js';
import { checkout, type CheckoutOptions } from './checkout.js';
import { headersOf, isForeignContext, isKeyReused, type CommandOptions } from './context.js';
import { CartdError, cartdError, shopperProblem } from './error.js';
import { readForm } from './incoming.js';
import { handOff } from './handoff.js';
import { restore, type RestoredSnapshot } from './reminders.js';
import { snapshotOf, type Session } from './session.js';
import { segment, strict } from './transport.js';
import { logOut, mergeSealed } from './unmerged.js';

export interface QuotedSnapshot extends Snapshot {
  quote: Quote;
}

/**
 * The cart of one shopper. Methods throw a `CartdError` if cartd rejects the request or does not respond in time.
 *
 * `get`, `snapshot`, `quote`, `readCheckout` and `settleCheckout` work while a page renders. The others may have to set a cookie.
 */
export interface Shopper {
  /** Returns the cart, or undefined if a guest has none. Reading never creates a cart. */
  get(): Promise<Snapshot | undefined>;
  /**
   * Returns the state that `<CartProvider initial>` takes. If cartd is down, it sets `unavailable` instead of throwing, so
   * that the page still renders. The quote is left out if there is nothing to buy, or if it does not arrive in time.
   */
  snapshot(options?: { quote?: boolean }): Promise<ServerSnapshot>;
  /** Brings prices up to date, and returns the cart with its totals and messages. */
  quote(options?: Pick<CheckoutOptions, 'lineItemIds'>): Promise<QuotedSnapshot | undefined>;
  // This overload lets `quote` be a callback that is given other arguments.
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
  /** Changes the metadata of a line. */
  updateLine(line: Line, changes: LineChanges, options?: CommandOptions): Promise<Snapshot>;
  /**
   * Runs the command that a form describes. It returns a `problem` instead of throwing a `CartdError`. Given a request, it
   * also rejects a post from another site.
   */
  submit(form: Request | FormFields): Promise<{ problem?: Problem & { status: number } }>;

  /**
   * Opens a checkout. If the cart or its quote is not what the shopper saw, it throws `checkout-conflict`. Repeating the
   * call after the payment returns the completed checkout.
   */
  checkout(options?: CheckoutOptions): Promise<Checkout>;
  /** Returns a checkout, or undefined if it is not this shopper's. */
  readCheckout(id: string): Promise<Checkout | undefined>;
  cancelCheckout(id: string): Promise<Checkout | undefined>;
  /**
   * Starts or continues a payment through the shop's payment endpoint. It returns undefined if the checkout is not this
   * shopper's. It is safe to repeat with the same `fields`, and can take 30 s.
   */
  payCheckout(id: string, options?: PayOptions): Promise<PayResult | undefined>;
  /** Looks up the payment that `payCheckout` started, and completes the checkout if it is paid. It can take 30 s. */
  settleCheckout(id: string): Promise<PayResult | undefined>;

  /**
   * Merges the guest cart into the customer's cart, and returns what changed. Any other call merges too, so this is only
   * needed for the report.
   * @param customer the customer's id, if the `customer` option does not return it yet during this request
   */
  logIn(customer?: string): Promise<MergeReport | undefined>;
  /**
   * Forgets this browser's carts and checkouts. It works while cartd is down. Call it while the `customer` option still
   * returns the customer's id, so that the customer keeps the lines of a guest cart that has not been merged yet.
   */
  logOut(): Promise<void>;
  /**
   * Copies the lines and discount codes of a reminder link, and is safe to repeat. It returns undefined if the code is invalid or
   * that cart is empty.
   */
  restore(code: string): Promise<RestoredSnapshot | undefined>;
  /** Takes over the cart of a shopping agent's link, or copies its lines. It returns undefined if the code is invalid. */
  handOff(code: string): Promise<Snapshot | undefined>;
}

/** Starts a call for the present request. `kind` selects the timeout. */
export type OpenSession = (kind: 'read' | 'write', customer?: string) => Promise<Session>;

export function serverSnapshot(session: Session, snapshot?: Snapshot): ServerSnapshot {
  const { currency, customer } = session;
  return { currency, customer: customer ?? null, cart: null, context: '', ...conceal(session, snapshot) };
}

interface Write {
  method: string;
  /** The path below the cart's. */
  path: string | ((cart: Cart) => string);
  body?: object;
  /** Whether it can remove units, and so must not reach a cart that the shopper has not seen. */
  removes?: boolean;
}

const operationWrite = (operation: Record<string, unknown>): Write =>
  ({ method: 'POST', path: '/operations', body: { operations: [operation] }, removes: operation.type !== 'add' });

export function createShopper(open: OpenSession, onError: (error: unknown) => void, select?: LineFilter): Shopper {
  const write = async (session: Session, { cart, context }: Snapshot, { method, path, body, removes }: Write, options: CommandOptions = {}) => {
    const fullPath = `/carts/${cart.id}${typeof path === 'string' ? path : path(cart)}`;
    const send = (given: CommandOptions) => session.call<Cart | { cart: Cart }>(method, fullPath, headersOf(session, context, given), body);
    const reply = await send(options).catch((error) => {
      if (!isForeignContext(error)) throw error;
      if (removes) throw cartdError(409, '/problems/cart-replaced', 'The cart has changed. Check it and try again.', conceal(session, { cart }));
      return send({ ...options, context });
    });
    session.wrote(reply.response);
    session.recordProgress();
    return conceal(session, snapshotOf({ ...reply, body: 'cart' in reply.body ? reply.body.cart : reply.body }));
  };
  const command = async (request: Write, options?: CommandOptions) => {
    const session = await open('write');
    return write(session, await session.ensure(options?.idempotencyKey), request, options);
  };
  const operate = (operation: Record<string, unknown>, options?: CommandOptions) => command(operationWrite(operation), options);
  const show = async <S extends Snapshot | undefined>(kind: 'read' | 'write', call: (session: Session) => Promise<S>) => {
    const session = await open(kind);
    return conceal(session, await call(session));
  };
  const codePath = (code: string) => `/discount-codes/${segment(code)}`;

  const shopper: Shopper = {
    get: () => show('read', (session) => session.load()),

    async snapshot(options) {
      const session = await open('read');
      let snapshot: Snapshot | undefined;
      try {
        snapshot = await session.load();
        if (snapshot && options?.quote && selectLines(snapshot.cart, select).length) {
          snapshot = await quote(session, snapshot, selectedIds(snapshot.cart, select));
        }
        return serverSnapshot(session, snapshot);
      } catch (error) {
        if (!(error instanceof CartdError)) throw error;
        onError(error);
        return snapshot ? serverSnapshot(session, snapshot) : { ...serverSnapshot(session), unavailable: true };
      }
    },

    async quote(options?: Pick<CheckoutOptions, 'lineItemIds'>) {
      // The read comes first and has the shorter timeout, so that a page does not wait long while cartd is down.
      const snapshot = await (await open('read')).load();
      return snapshot && show('write', (session) => quote(session, snapshot, options?.lineItemIds ?? selectedIds(snapshot.cart, select)));
    },

    async add(item, more) {
      const { sku, options, quantity, metadata } = item;
      const add = { type: 'add', sku, options, quantity: strict(quantity), metadata };
      const units = quantity ?? 1;
      // An invalid quantity is left for the node to reject.
      const mayMoveBack = metadata?.saved_for_later === 'false' && Number.isInteger(units) && units > 0;
      if (!mayMoveBack) return operate(add, more);

      const session = await open('write');
      const snapshot = await session.ensure(more?.idempotencyKey);
      const line = findLine(snapshot.cart, item);
      const sendAdd = () => write(session, snapshot, operationWrite(add), more);
      if (!line) return sendAdd();
      const set = { ...add, type: 'set', quantity: Math.max(line.quantity, units) };
      // The quantity comes from the cart as it is now, so a form's older context does not apply.
      const sendSet = () => write(session, snapshot, operationWrite(set), { ...more, context: snapshot.context });
      const [send, sendOther] = isSavedForLater(line) ? [sendSet, sendAdd] : [sendAdd, sendSet];
      // A repeated request must have the body of the first, which may have found the line with the other mark.
      return send().catch((error) => {
        if (!isKeyReused(error)) throw error;
        return sendOther();
      });
    },
    set: ({ sku, options }, quantity, more) => operate({ type: 'set', sku, options, quantity: strict(quantity) }, more),
    decrement: ({ sku, options }, quantity, more) => operate({ type: 'decrement', sku, options, quantity: strict(quantity) }, more),
    remove: ({ sku, options }, more) => operate({ type: 'remove', sku, options }, more),
    clear: (options) => operate({ type: 'clear' }, options),
    applyCode: async (code, options) => command({ method: 'PUT', path: codePath(code) }, options),
    removeCode: async (code, options) => command({ method: 'DELETE', path: codePath(code) }, options),
    update: (changes, options) => command({ method: 'PATCH', path: '', body: changes }, options),
    updateLine: (line, { metadata }, options) => command({ method: 'PATCH', path: (cart) => linePath(cart, line), body: { metadata } }, options),

    async submit(source) {
      try {
        const form = 'getAll' in source ? source : await readForm(source);
        const parsed = parseCartForm(form);
        if (!parsed) return { problem: invalidForm };
        const options = { context: fieldOf(form, 'context'), idempotencyKey: fieldOf(form, 'idempotency_key') };
        await Reflect.apply(shopper[parsed.name], shopper, [...parsed.args, options]);
        return {};
      } catch (error) {
        if (!(error instanceof CartdError)) throw error;
        if (error.unavailable || error.problem.status === 401) onError(error);
        return { problem: shopperProblem(error) };
      }
    },

    checkout: async (options = {}) => checkout(await open('write'), options, select),
    readCheckout: async (id) => (await open('read')).callCheckout('GET', id),
    cancelCheckout: async (id) => (await open('write')).callCheckout('POST', id, '/cancel'),
    payCheckout: async (id, options) => (await open('write')).callPayment(id, '/pay', { fields: options?.fields }),
    settleCheckout: async (id) => (await open('write')).callPayment(id, '/settle'),

    async logIn(customer) {
      const session = await open('write', customer);
      if (!session.customer) throw new TypeError('logIn: no customer is logged in; pass the id, or return it from the `customer` option');
      const sealedReport = await mergeSealed(session);
      return (await session.merge())?.report ?? sealedReport;
    },
    // A logout has the shorter timeout, so that it does not wait long while cartd is down.
    logOut: async () => logOut(await open('read'), onError),
    restore: (code) => show('write', (session) => restore(session, code)),
    handOff: (code) => show('write', (session) => handOff(session, code)),
  };
  return shopper;
}

function linePath(cart: Cart, line: Line): string {
  const found = findLine(cart, line);
  if (!found) throw new CartdError(lineNotFound);
  return `/line-items/${found.id}`;
}

async function quote(session: Session, { cart: { id }, context }: Snapshot, ids?: string[]): Promise<QuotedSnapshot> {
  const reply = await session.call<Cart & { quote: Quote }>('POST', `/carts/${id}/quote`, headersOf(session, context), ids && { line_item_ids: ids });
  const { quote, ...cart } = reply.body;
  if (!sameIds(ids, quote.line_item_ids)) throw new CartdError(selectionIgnored);
  return { ...snapshotOf(reply), cart, quote };
}
