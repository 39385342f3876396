// Switches a client to the logged-in customer's cart. Login wraps the sender's fetch, so a login is retried, persisted
// and shared between tabs like any other request.
//
// Queued commands are sent to the guest cart first, because their contexts refer to that cart. The read that follows is
// replaced with the login merge.
import type { Options } from './client.js';
import { loggedOut, moveTo, peek, requestInit, type HeaderMap, type Identity } from './identity.js';
import { openTimeout } from './open.js';
import { forgetPossibleBuyer } from './purchases.js';
import { editsOf, leaveCart, nextRound, pendingOf, reject, type Change, type State } from './queue.js';
import { baseURL, closed, errorOf, jsonResponse } from './request.js';
import { keepInOrder } from './saved.js';
import type { Tab } from './tab.js';
import type { Cart, Fetch, MergeReport, Problem } from './types.js';

/** Returns the headers that authenticate the customer, or undefined for a guest. It is called before each request. */
export type Credentials = () => HeaderMap | undefined | Promise<HeaderMap | undefined>;

export interface LoginOptions extends Options {
  credentials?: Credentials;
  /** Called when the customer has been erased. The credentials are then ignored until the next `logIn`. */
  onErased?: () => void;
}

/** Returns the claims of the JWT in the headers, or `Cart-Customer` as `sub`. Opaque credentials have none. */
export function claimsOf(credentials: HeaderMap): Record<string, string | undefined> {
  try {
    const headers = new Headers(credentials);
    const sub = headers.get('Cart-Customer');
    const claims = () => atob(headers.get('Authorization')!.split('.')[1].replace(/-/g, '+').replace(/_/g, '/'));
    return sub ? { sub } : { ...JSON.parse(new TextDecoder().decode(Uint8Array.from(claims(), (byte) => byte.charCodeAt(0)))) };
  } catch {
    return {};
  }
}

/** Reports, without asking a node, whether the stored cart belongs to a customer other than the one in `credentials`. */
export function belongsToAnother({ cart: { id, customer_id }, owner }: State, credentials?: HeaderMap) {
  if (!customer_id) return false;
  if (!credentials) return true;
  const { sub, uid, oid } = claimsOf(credentials);
  if (!sub) return false;
  // A proxy may translate the credentials, so prefer their own name for the customer to cartd's.
  if (owner && owner.cart === id) return !!owner.subject && owner.subject !== sub;
  // cartd may take the id from another claim, and put a provider's prefix before it.
  return ![sub, uid, oid].some((claim) => claim && [customer_id, customer_id.split(/[#:]/).pop()].includes(`${claim}`));
}

/**
 * Leaves the guest cart of `from`, which was merged for a customer who has logged out since. Lines that were queued after
 * `from` were never sent, and stay for the next cart.
 */
const abandonLogin = (from: State): Change => (state) => {
  if (state.key?.id !== from.key?.id) return {};
  return leaveCart()({ ...state, beforeMerge: undefined, ...reject([...from.queue, ...editsOf(state)], loggedOut)(state) });
};

export class Login implements Identity {
  #options;
  #tab!: Tab;
  #waiting: { resolve(report?: MergeReport): void; reject(error: Error): void }[] = [];
  #report?: MergeReport;
  /**
   * Whether a node has accepted the credentials since `logIn` was called. Until then, the stored cart may belong to the
   * previous customer.
   */
  #accepted = false;

  constructor(options: LoginOptions) {
    this.#options = options;
  }

  prepare = async (tab: Tab, stored: State) => {
    this.#tab = tab;
    tab.signal.addEventListener('abort', () => this.#fail(closed));
    tab.client.addEventListener('change', () => {
      if (!this.#accepted || !tab.client.current.customer_id) return;
      for (const { resolve } of this.#waiting.splice(0)) resolve(this.#report);
      this.#report = undefined;
    });

    const { credentials, key } = this.#options;
    if (!credentials || !(stored.cart.customer_id || (key && pendingOf(stored).length))) return;
    // If the credentials are slow or fail, as when a token is renewed offline, the first request makes these checks.
    const known = await new Promise<[HeaderMap | undefined] | void>((resolve) => {
      const timer = setTimeout(resolve, openTimeout);
      this.#credentials().then((customer) => resolve([customer]), () => resolve()).finally(() => clearTimeout(timer));
    });
    await tab.access(nextRound((state) => {
      if (known && belongsToAnother(state, known[0])) return leaveCart(loggedOut)(state);
      // The shop's server has logged the guest in. Staying on the guest cart leads to the same cart, with the queue.
      const loggedIn = (!known || known[0]) && key && !key.token && state.key?.token;
      return loggedIn ? { given: key.id } : undefined;
    }));
  };

  hasCart = async () => !!(await this.#credentials());

  logIn = () => new Promise<MergeReport | undefined>((resolve, reject) => {
    if (this.#tab.signal.aborted) throw errorOf(closed);
    this.#accepted = false;
    this.#waiting.push({ resolve, reject });
    this.#tab.access(() => ({ erased: false }))
      .then(() => this.#credentials())
      .then((customer) => (customer ? this.#tab.client.refresh() : this.#fail({ detail: 'Cannot log in without credentials.' })), reject);
  });

  request = async (method: string, path: string, headers?: HeaderMap, body?: object) =>
    this.#send(`${baseURL(this.#options.url)}/v1${path}`, requestInit(method, headers, body), await this.#credentials());

  /** Sends the client's request, or replaces it with a login request if the client is not on the customer cart yet. */
  fetch: Fetch = async (url, init) => {
    if (init.method === 'POST' && /\/(tickets|quote)$/.test(url)) return this.#send(url, init, await this.#credentials()); // not from the sender
    // The state is read first, so that it has no commands from after a later login or logout.
    const state = await this.#tab.access();
    const customer = await this.#credentials();
    // Hide a customer cart from the browser's next user, even if cartd is unreachable or would still return it.
    if (this.#options.credentials && belongsToAnother(state, customer)) return jsonResponse(loggedOut, { status: 404 });
    if (!customer) return this.#send(url, init);

    const response = await this.#asCustomer(url, init, customer, state);
    this.#accepted = response.ok;
    if (response.status === 401 || response.status === 403) {
      const problem: Problem = await peek(response);
      this.#fail(problem);
      // The queue is kept and retried with new credentials. A 403 without a type is from a proxy, and may be about a command.
      if (problem.type || response.status === 401) throw new Error('the credentials were rejected');
    }
    // A login leaves a stored cart that was erased, and goes on to the customer's next cart.
    const loginContinues = this.#waiting.length && state.key;
    if (response.status === 410 && !loginContinues) await this.#noticeErasure(await peek(response));
    return response;
  };

  async #asCustomer(url: string, init: RequestInit, customer: HeaderMap, state: State) {
    const { key, queue } = state;
    const enter = (response: Response) => this.#enter(state, customer, response);
    if (!key && queue.every(({ command }) => command.type === 'add')) return enter(await this.#readCustomerCart(state.cart.currency));
    if (key?.token && init.method === 'GET') {
      const asGuest = (method: string, path: string) => this.#send(`${baseURL(this.#options.url)}/v1${path}`, requestInit(method, { 'Cart-Token': key.token! }));
      // The merge waits for the next round, which sends the deletion first.
      if (await forgetPossibleBuyer(this.#tab, state, asGuest)) return this.#send(url, init);
      const merged = await this.#merge(state, init);
      if (merged.ok || merged.status >= 500 || [401, 403, 404, 410, 429].includes(merged.status)) return enter(merged);
      this.#fail(await peek(merged)); // The shopper continues as a guest.
      return this.#send(url, init);
    }
    const response = await this.#send(url, init, key && customer);
    if (response.ok && (!key || key.token)) void this.#tab.client.refresh();
    // The guest cart was merged elsewhere. Merging is idempotent, and returns the customer cart with the guest's lines.
    return response.status === 410 && (await peek(response)).merged_into ? enter(await this.#merge(state, init)) : response;
  }

  #readCustomerCart(currency?: string) {
    return this.request('GET', `/me/cart?currency=${currency}`);
  }

  /**
   * Stores both carts' lines, because the merged cart does not tell which of them were saved for later. They must outlast
   * the page, which may be left during the merge. A refused read does not hold up the login.
   */
  async #recordLines(state: State) {
    const { key, cart, context, beforeMerge } = state;
    if (!key) return;
    const { id, token } = key;
    const known = beforeMerge?.id === id && beforeMerge.context === context ? beforeMerge : undefined;
    const unmerged = async (read: Promise<Response>): Promise<Partial<Cart>> => {
      const body = await peek(await read);
      return body.merged_into ? {} : body;
    };

    // A cart that was opened by its key may not have been read yet, so even its currency can be unknown.
    const isUnread = !known?.guest && !cart.line_items && token;
    const { line_items, currency = cart.currency } = isUnread ? await unmerged(this.request('GET', `/carts/${id}`, { 'Cart-Token': token })) : cart;
    const guest = known?.guest ?? line_items;
    const customer = known?.customer ?? (currency ? (await unmerged(this.#readCustomerCart(currency))).line_items : undefined);
    await this.#tab.access((now) => (now.key?.id === id ? { beforeMerge: { id, context, customer, guest } } : undefined));
  }

  /** Merges the guest cart, in place of the sender's request `replaced`. */
  async #merge(state: State, replaced: RequestInit) {
    const { key, context } = state;
    await this.#recordLines(state);
    const merge = (cart_context?: string) => this.request('POST', '/me/cart/merge', {}, { cart_id: key?.id, token: key?.token, cart_context });
    const response = await merge(context || undefined);
    if ((await peek(response)).type !== '/problems/context-unavailable') return response;

    // Merge without the context if this node is behind. The guest's missing changes are merged later as late writes.
    const withoutContext = await merge();
    // The whole cart may be missing. The sender takes a 404 as final if its request had a context.
    const mayBeUnreachable = withoutContext.status === 404 && new Headers(replaced.headers).has('Cart-Context');
    return mayBeUnreachable ? response : withoutContext;
  }

  /** Moves the client to the customer cart in `response`, if it has one. */
  async #enter(from: State, customer: HeaderMap, response: Response) {
    const { merge_report, ...cart }: Cart & { merge_report?: MergeReport } = await peek(response);
    if (!response.ok || !cart.line_items) return response;
    const owner = { cart: cart.id, subject: claimsOf(customer).sub };
    const loggedOutMeanwhile = belongsToAnother({ ...from, cart, owner }, await this.#credentials());
    if (loggedOutMeanwhile) {
      await this.#tab.access(nextRound(abandonLogin(from)));
      return response;
    }
    this.#report = merge_report;
    this.#accepted = true;
    await moveTo(this.#tab, from, cart, response, ({ beforeMerge, context, queue }) => {
      const commands = keepInOrder(cart, from.key ? [{ line_items: beforeMerge?.guest }, { line_items: beforeMerge?.customer }] : []);
      const entries = commands.map((command) => ({ command, context, at: Date.now(), replays: [] }));
      return { owner, beforeMerge: undefined, queue: [...entries, ...queue] };
    });
    return response;
  }

  /** Makes the client a guest if `problem` says that the customer was erased. */
  async #noticeErasure(problem: Problem) {
    if (problem.type !== '/problems/customer-erased') return;
    await this.#tab.access(() => ({ erased: true })); // Otherwise an open tab would create a new cart and store the customer id again.
    this.#fail(problem);
    this.#options.onErased?.();
  }

  async #credentials() {
    const customer = await this.#options.credentials?.();
    return customer && !(await this.#tab.access()).erased ? customer : undefined;
  }

  #send(url: string, init: RequestInit, customer?: HeaderMap) {
    return (this.#options.fetch ?? fetch)(url, { ...init, headers: { ...init.headers, ...customer } });
  }

  #fail(problem: Problem) {
    for (const { reject } of this.#waiting.splice(0)) reject(errorOf(problem));
  }
}
