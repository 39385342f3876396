// Switches a client to the logged-in customer's cart. Login wraps the sender's fetch, so a login is retried, persisted
// and shared between tabs like any other request.
//
// Queued commands are sent to the guest cart first, because their contexts refer to that cart. The read that follows is
// replaced with the login merge.
import type { CartClient, Options } from './client.js';
import { initial, rejectCommands, sameLines, type Change, type State } from './queue.js';
import { baseURL, errorOf } from './request.js';
import { serialized, load, transact } from './store.js';
import type { Cart, Fetch, MergeReport, Problem, Snapshot } from './types.js';

type HeaderMap = Record<string, string>;

/** Returns the headers that authenticate the customer, or undefined for a guest. It is called before each request. */
export type Credentials = () => HeaderMap | undefined | Promise<HeaderMap | undefined>;

export interface ShopOptions extends Options {
  credentials?: Credentials;
  /** Called when the customer has been erased. The credentials are then ignored until the next `logIn`. */
  onErased?: () => void;
}

/** Sends a request to a path under `/v1` with the shopper's credentials. */
export type ApiRequest = (method: string, path: string, headers?: HeaderMap, body?: object) => Promise<Response>;

/** The timeout for login and checkout requests, in ms. */
const requestTimeout = 30_000;

/**
 * Moves the queue to the customer cart, keeping the operation ids. It rejects any remove, clear or set that could
 * remove units that the shopper never saw.
 */
const moveQueue = (snapshot: Snapshot): Change => (state) => {
  const unsafe = state.queue.filter(({ command, context }) =>
    command.type !== 'add' && command.type !== 'decrement' && !(context === state.context && sameLines(command, state.cart, snapshot.cart)));
  const problem: Problem = { type: '/problems/cart-merged', detail: 'The cart was merged with another before this change arrived.' };
  return {
    ...rejectCommands(0, unsafe.length, problem)({ ...state, queue: unsafe }),
    ...snapshot,
    key: { id: snapshot.cart.id },
    queue: state.queue.filter((entry) => !unsafe.includes(entry)).map((entry) => ({ ...entry, context: snapshot.context, replays: [] })),
  };
};

const bodyOf = (response: Response) => response.clone().json().catch(() => ({}));

export class Login {
  #options;
  #client?: CartClient;
  #waiting: { resolve(report?: MergeReport): void; reject(error: Error): void }[] = [];
  #report?: MergeReport;
  /**
   * Whether a node has accepted the credentials since `logIn` was called. Until then, the stored cart may belong to the
   * previous customer.
   */
  #accepted = false;

  constructor(options: ShopOptions & { name: string }) {
    this.#options = options;
  }

  /** Attaches the client whose requests go through `fetch`, and returns that client's `logIn` function. */
  attach(client: CartClient) {
    this.#client = client;
    client.addEventListener('change', () => {
      if (!this.#accepted || !client.current.customer_id) return;
      for (const { resolve } of this.#waiting.splice(0)) resolve(this.#report);
      this.#report = undefined;
    });
    return () => new Promise<MergeReport | undefined>((resolve, reject) => {
      this.#accepted = false;
      this.#waiting.push({ resolve, reject });
      this.#change(() => ({ erased: false }))
        .then(() => this.#credentials())
        .then((customer) => (customer ? client.refresh() : this.#fail({ detail: 'Cannot log in without credentials.' })), reject);
    });
  }

  request: ApiRequest = async (method, path, headers, body) =>
    this.#send(`${baseURL(this.#options.url)}/v1${path}`, {
      method, headers: { ...headers, ...(body && { 'Content-Type': 'application/json' }) }, body: JSON.stringify(body), signal: AbortSignal.timeout(requestTimeout),
    }, await this.#credentials());

  /** Sends the client's request, or replaces it with a login request if the client is not on the customer cart yet. */
  fetch: Fetch = async (url, init) => {
    const customer = await this.#credentials();
    if (url.endsWith('/tickets')) return this.#send(url, init, customer);
    const state = await this.#state();
    if (!customer) {
      // After a logout, hide the customer cart from the browser's next user, even if a node would still return it.
      const loggedOut = this.#options.credentials && state.cart.customer_id;
      return loggedOut ? Response.json({ type: '/problems/cart-not-found', detail: 'The customer has logged out.' }, { status: 404 }) : this.#send(url, init);
    }
    const response = await this.#asCustomer(url, init, customer, state);
    this.#accepted = response.ok;
    if (response.status === 401 || response.status === 403) {
      this.#fail(await bodyOf(response));
      throw new Error('the credentials were rejected'); // The queue is kept and retried with new credentials.
    }
    if (response.status === 410 && !this.#waiting.length && (await bodyOf(response)).type === '/problems/customer-erased') {
      await this.#change(() => ({ erased: true })); // Otherwise an open tab would create a new cart and store the customer id again.
      this.#options.onErased?.();
    }
    return response;
  };

  async #asCustomer(url: string, init: RequestInit, customer: HeaderMap, state: State) {
    const { key, queue, cart } = state;
    if (!key && queue.every(({ command }) => command.type === 'add')) return this.#storeCustomerCart(state, await this.request('GET', `/me/cart?currency=${cart.currency}`));
    if (key?.token && init.method === 'GET') {
      const merged = await this.#merge(state);
      if (merged.ok || merged.status >= 500 || [401, 403, 404, 410, 429].includes(merged.status)) return this.#storeCustomerCart(state, merged);
      this.#fail(await bodyOf(merged)); // The shopper continues as a guest.
      return this.#send(url, init);
    }
    const response = await this.#send(url, init, key && customer);
    if (!key || key.token) this.#client?.refresh();
    // The guest cart was merged elsewhere. Merging is idempotent, and returns the customer cart with the guest's lines.
    return response.status === 410 && (await bodyOf(response)).merged_into ? this.#storeCustomerCart(state, await this.#merge(state)) : response;
  }

  async #merge({ key, context }: State) {
    const merge = (cart_context?: string) => this.request('POST', '/me/cart/merge', {}, { cart_id: key?.id, token: key?.token, cart_context });
    const response = await merge(context || undefined);
    // Merge without the context if this node is behind. The guest's missing changes are merged later as late writes.
    return (await bodyOf(response)).type === '/problems/context-unavailable' ? merge() : response;
  }

  /**
   * Stores the customer cart from `response`, if it has one, as another tab would. The sender then sees a new round,
   * discards its own response and starts over.
   */
  async #storeCustomerCart(from: State, response: Response) {
    if (!response.ok) return response;
    const { merge_report, ...cart }: Cart & { merge_report?: MergeReport } = await response.clone().json();
    if (!cart.line_items) return response;
    this.#report = merge_report;
    const change = moveQueue({ cart, context: response.headers.get('Cart-Context') ?? '' });
    await this.#change((state) => ({ ...(state.key?.id === from.key?.id && change(state)), round: state.round + 1 }));
    return response;
  }

  async #credentials() {
    const customer = await this.#options.credentials?.();
    return customer && !(await this.#state()).erased ? customer : undefined;
  }

  async #state() {
    const { store, name, key, currency } = this.#options;
    return (await serialized(() => load(store, name))) ?? initial(key, currency);
  }

  #change(change: Change) {
    const { store, name, key, currency } = this.#options;
    return serialized(() => transact(store, name, (state = initial(key, currency)) => ({ ...state, ...change(state) })));
  }

  #send(url: string, init: RequestInit, customer?: HeaderMap) {
    return (this.#options.fetch ?? fetch)(url, { ...init, headers: { ...init.headers, ...customer } });
  }

  #fail(problem: Problem) {
    for (const { reject } of this.#waiting.splice(0)) reject(errorOf(problem));
  }
}
