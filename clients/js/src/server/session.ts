// Decides which cart belongs to the shopper of a request, and calls cartd with that shopper's rights.
import { leavesLines } from '../lines.js';
import { isOverload } from '../request.js';
import { keepInOrder } from '../saved.js';
import type { Cart, Checkout, MergeReport, PayResult, Snapshot } from '../types.js';
import { deleteBeforeMerge, findPossibleSales, forgetBuyer, hidesDetails } from './buyer.js';
import { asGuest, hasCheckouts, maxCheckouts, type CartCookies, type GuestKey, type Saved } from './cookies.js';
import { digest } from './digest.js';
import { combineDuplicates } from './duplicates.js';
import { CartdError, cartdError, isGone, isRejection, unlessGone } from './error.js';
import type { CookieJar } from './jar.js';
import { Deadline, segment, type Call, type Reply, type Transport } from './transport.js';
import { mergeSealed } from './unmerged.js';

type Credentials = Record<string, string>;

/** The result of merging the guest cart `id` into the customer cart `into`. */
export interface Merged {
  id: string;
  into: string;
  snapshot: Snapshot;
  report: MergeReport;
}

export const snapshotOf = ({ response, body }: Reply<Cart>): Snapshot => ({ cart: body, context: response.headers.get('Cart-Context') ?? '' });

const notFound = () => cartdError(404, '/problems/cart-not-found', "This is not the shopper's cart.");

/** The least deadline of `pay` and `settle`, in ms. A node may call the shop's payment endpoint several times. */
const paymentTimeout = 35_000;

/** The latest `ensure` of each request. Concurrent commands wait for it, so that they create only one cart. */
const ensuring = new WeakMap<CookieJar, Promise<unknown>>();

/** The id of the guest cart that each request has created. */
const createdBy = new WeakMap<CookieJar, string>();

/** One call on behalf of a shopper. */
export class Session {
  #prepared?: Promise<void>;

  constructor(
    readonly transport: Transport,
    readonly cookies: CartCookies,
    readonly currency: string,
    readonly customer: string | undefined,
    readonly deadline: Deadline,
    /** Whether the shop buys only some lines, as it does if shoppers can save lines for later. */
    readonly selects: boolean,
  ) {}

  /** The headers that identify the shopper to cartd. */
  get credentials(): Credentials {
    // A header value is a string of bytes, and cartd reads them as UTF-8.
    if (this.customer) return { 'Cart-Customer': String.fromCharCode(...new TextEncoder().encode(this.customer)) };
    const { guest } = this.cookies.read();
    return guest ? asGuest(guest) : {};
  }

  /** Returns a session for other cookies, with the same customer and deadline. */
  withCookies(cookies: CartCookies, currency: string): Session {
    return new Session(this.transport, cookies, currency, this.customer, this.deadline, this.selects);
  }

  call<T>(method: string, path: string, headers: Call['headers'], body?: object) {
    return this.transport.call<T>({ method, path, headers, body, deadline: this.deadline });
  }

  readGuest(key: GuestKey) {
    return withContext(this.cookies.context(key.id), (context) => this.call<Cart>('GET', `/carts/${segment(key.id)}`, { ...asGuest(key), 'Cart-Context': context }));
  }

  async readGuestCheckout(guest: GuestKey, id: string, deadline = this.deadline): Promise<Checkout> {
    const reply = await this.transport.call<Checkout>({ method: 'GET', path: `/checkouts/${id}`, headers: asGuest(guest), deadline, rounds: 1 });
    return reply.body;
  }

  /** Returns the shopper's cart, or undefined if a guest has none. It merges a guest cart into a customer's first. */
  async load(): Promise<Snapshot | undefined> {
    if (!this.customer) return (await this.#loadGuest()).snapshot;
    const merged = await this.#mergeIfPossible();
    return merged?.snapshot ?? snapshotOf(await this.#readCustomer());
  }

  #readCustomer() {
    const path = `/me/cart?currency=${encodeURIComponent(this.currency)}`;
    return withContext(this.cookies.context(), (context) => this.call<Cart>('GET', path, { ...this.credentials, 'Cart-Context': context }));
  }

  /** Returns the shopper's cart, creating it if necessary for the command with this `idempotencyKey`. */
  ensure(idempotencyKey?: string): Promise<Snapshot & { created?: boolean }> {
    const run = async () => {
      if (this.customer) return (await this.load()) as Snapshot;
      const { snapshot, bought } = await this.#loadGuest();
      if (snapshot) return snapshot;
      const reply = await this.call<Cart & { token: string }>('POST', '/carts', {}, { currency: this.currency });
      const { token, ...cart } = reply.body;
      this.cookies.update({ guest: { id: cart.id, token }, merged: undefined, ...(bought && { bought }) });
      this.cookies.recordCreation({ id: cart.id, token, origin: await digest(idempotencyKey || cart.id), progress: 0 });
      createdBy.set(this.cookies.jar, cart.id);
      this.wrote(reply.response);
      return { ...snapshotOf(reply), cart, created: true };
    };
    const result = (ensuring.get(this.cookies.jar) ?? Promise.resolve()).then(run, run);
    ensuring.set(this.cookies.jar, result);
    return result;
  }

  /**
   * Throws if the browser should stop using cart `id`, with the problem that tells it where its queued commands go.
   * cartd itself checks that the credentials fit the cart.
   */
  async check(id: string) {
    const isDuplicate = this.cookies.created().slice(1).some((cart) => cart.id === id);
    await this.#prepare();
    const { guest, bought, merged: earlier } = this.cookies.read();
    const replaced = () => cartdError(410, '/problems/cart-expired', 'The shopper has a new cart.');
    if (isDuplicate) throw replaced();
    if (this.customer) {
      const merged = (await this.#mergeIfPossible()) ?? earlier;
      // The merge may have been for the previous customer of this browser.
      if (merged?.id === id && merged.into === (await this.load())?.cart.id) {
        throw cartdError(410, '/problems/cart-merged', "The cart was merged into the customer's cart.", { merged_into: merged.into });
      }
      if (id === this.cookies.read().bought?.id) throw replaced();
    } else if (id === bought?.id) {
      throw replaced();
    } else if (id !== guest?.id) {
      throw notFound();
    } else if (hasCheckouts(guest) && (await this.#loadGuest()).bought) {
      throw replaced();
    }
  }

  /** Returns the credentials that may give access to a checkout, most likely first. */
  checkoutCredentials(): Credentials[] {
    return [...(this.customer ? [this.credentials] : []), ...this.cookies.guestKeys().map(asGuest)];
  }

  /** Calls a route of checkout `id`. It returns undefined if the checkout is not the shopper's. */
  async callCheckout<T = Checkout>(method: string, id: string, action = '', more?: Partial<Call>) {
    if (!/^[\w-]+$/.test(id)) return undefined;
    for (const headers of this.checkoutCredentials()) {
      const reply = await unlessGone(this.transport.call<T>({ method, path: `/checkouts/${id}${action}`, headers, deadline: this.deadline, ...more }));
      if (reply) return reply.body;
    }
  }

  /** Is like `callCheckout`, for `/pay` and `/settle`. It asks each node only once, because each `pay` uses up an attempt. */
  callPayment(id: string, action: string, body?: object) {
    const deadline = new Deadline(Math.max(this.deadline.timeout, paymentTimeout));
    return this.callCheckout<PayResult>('POST', id, action, { body, deadline, rounds: 1 });
  }

  /** Saves the context of a write, so that the next page shows that write whichever node it reads from. */
  wrote(response: Response) {
    if (hidesDetails(this)) return; // The next request must still notice that the cart has changed elsewhere.
    this.cookies.saveContext(this.customer ? undefined : this.cookies.read().guest?.id, response.headers.get('Cart-Context'));
  }

  /** Counts a successful command if this request has created the cart. */
  recordProgress(): void {
    const id = createdBy.get(this.cookies.jar);
    if (id) this.cookies.recordProgress(id);
  }

  /** Remembers a guest's checkout, to recognize its sale later. */
  async opened(checkout: Checkout) {
    const { id, line_item_ids } = checkout;
    const { guest } = this.cookies.read();
    if (this.customer || !guest || guest.undecided?.includes(id)) return;
    const keepsCart = guest.linked || (line_item_ids && leavesLines(checkout, (await this.readGuest(guest)).body));
    const withId = (ids: string[] = []) => [...new Set([...ids, id])].slice(-maxCheckouts);
    this.cookies.update({ guest: { ...guest, checkouts: keepsCart ? guest.checkouts : withId(guest.checkouts), undecided: withId(guest.undecided) } });
  }

  /**
   * Merges the browser's guest cart, if any, into the customer's cart. While cookies are read-only the guest cart stays
   * in the cookie, and each request repeats the merge, which is idempotent.
   */
  async merge(): Promise<Merged | undefined> {
    await this.#prepare();
    const { guest } = this.cookies.read();
    if (!guest) return undefined;
    // A bought cart still has the buyer's email and addresses, and the customer may be someone else.
    const { snapshot, bought } = hasCheckouts(guest) ? await this.#loadGuest() : {};
    if (bought) return void this.cookies.updateIfWritable({ guest: undefined, bought });
    const sales = await findPossibleSales(this, guest, snapshot?.cart);
    const guestContext = snapshot ? await deleteBeforeMerge(this, guest, snapshot, sales) : this.cookies.context(guest.id);
    // The buyer may still return from the provider, and needs the guest's token to see the order.
    const withoutGuest: Saved = { guest: undefined, ...(sales.length && { bought: { id: guest.id, token: guest.token } }) };
    const before = this.selects ? await this.#readBeforeMerge(guest) : [];
    try {
      const reply = await withContext(guestContext, (context) =>
        this.call<Cart & { merge_report: MergeReport }>('POST', '/me/cart/merge', this.credentials, { cart_id: guest.id, token: guest.token, cart_context: context }));
      const { merge_report: report, ...cart } = reply.body;
      const merged = { id: guest.id, into: cart.id };
      this.cookies.updateIfWritable({ ...withoutGuest, merged });
      this.wrote(reply.response);
      return { ...merged, report, snapshot: await this.#keepInOrder({ ...snapshotOf(reply), cart }, before) };
    } catch (error) {
      if (!isGone(error)) throw error;
      this.cookies.updateIfWritable(withoutGuest);
    }
  }

  /** Returns the carts that a merge is about to combine. A read that fails does not hold up the login. */
  async #readBeforeMerge(guest: GuestKey): Promise<Cart[]> {
    const results = await Promise.allSettled([this.readGuest(guest), this.#readCustomer()]);
    return results.flatMap((result) => (result.status === 'fulfilled' && !result.value.body.merged_into ? result.value.body : []));
  }

  /** Moves back the saved lines that either cart was about to buy. If cartd rejects that, they stay saved. */
  async #keepInOrder(merged: Snapshot, before: Cart[]): Promise<Snapshot> {
    const operations = keepInOrder(merged.cart, before);
    let { cart, context } = merged;
    // Each has a request of its own, so that a product that is sold out does not keep the others out of the order.
    for (const operation of operations) {
      try {
        const headers = { ...this.credentials, 'Cart-Context': merged.context };
        const reply = await this.call<{ cart: Cart }>('POST', `/carts/${segment(cart.id)}/operations`, headers, { operations: [operation] });
        this.wrote(reply.response);
        ({ cart, context } = snapshotOf({ ...reply, body: reply.body.cart }));
      } catch (error) {
        if (!isRejection(error)) throw error;
      }
    }
    return { cart, context };
  }

  /** Makes sure that the cookies name at most one guest cart, and that it has this currency. */
  #prepare() {
    const run = async () => {
      const unverified = this.cookies.guestOfUnknownCurrency();
      const reply = unverified && (await unlessGone(this.readGuest(unverified)));
      if (reply) this.cookies.recordCurrency(reply.body.currency);
      await combineDuplicates(this);
    };
    return (this.#prepared ??= run());
  }

  /** Merges the sealed carts and the guest cart. It leaves a cart alone if cartd rejects the merge, as for carts far over the limits. */
  async #mergeIfPossible(): Promise<Merged | undefined> {
    await mergeSealed(this);
    return this.merge().catch((error) => {
      if (!isRejection(error)) throw error;
      return undefined;
    });
  }

  /**
   * Reads the guest cart. An empty cart with a completed checkout is reported as `bought` instead: it keeps the buyer's
   * email and addresses, and the computer may be shared.
   */
  async #loadGuest(): Promise<{ snapshot?: Snapshot; bought?: GuestKey }> {
    await this.#prepare();
    const { guest } = this.cookies.read();
    if (!guest) return {};
    const { id, token, checkouts = [] } = guest;
    const reply = await unlessGone(this.readGuest(guest));
    if (!reply) return {};
    if (!reply.body.line_items.length && checkouts.length && (await this.#anyCompleted(guest, checkouts))) return { bought: { id, token } };
    return { snapshot: snapshotOf(await forgetBuyer(this, guest, reply)) };
  }

  async #anyCompleted(guest: GuestKey, checkouts: string[]) {
    const results = await Promise.allSettled(checkouts.map((id) => this.readGuestCheckout(guest, id)));
    const refusal = results.find((result): result is PromiseRejectedResult => result.status === 'rejected' && isOverload(result.reason.problem));
    if (refusal) throw refusal.reason;
    // The shopper must be able to go on while the ledger is down, and giving up an empty cart loses no lines.
    return results.some((result) => (result.status === 'fulfilled' ? result.value.state === 'completed' : !isGone(result.reason)));
  }
}

/** Makes a request with the context from the cookie, and repeats it without that context if cartd cannot use it. */
async function withContext<T>(context: string, request: (context?: string) => Promise<T>): Promise<T> {
  try {
    return await request(context || undefined);
  } catch (error) {
    const problem = context && error instanceof CartdError ? error.problem : undefined;
    const behind = problem?.type === '/problems/context-unavailable';
    if (!behind && problem?.status !== 400) throw error;
    // A node that is behind may not know the cart yet. Its 404 must not make the browser forget the cart.
    return request().catch((second) => Promise.reject(behind && second.problem?.status === 404 ? error : second));
  }
}
