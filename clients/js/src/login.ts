// Keeps a client on the cart of whoever is logged in. It stands between the sender and cartd, so a login is repeated, stored and
// shared among tabs as everything else is.
//
// The queue goes to the guest's cart first, where its contexts mean something. The read that follows becomes the merge.
import type { CartClient, Options } from './client.js';
import { initial, refuse, sameLines, type Change, type State } from './queue.js';
import { baseURL, errorOf } from './request.js';
import { inTurn, load, transact } from './store.js';
import type { Cart, Fetch, MergeReport, Problem, Snapshot } from './types.js';

type Fields = Record<string, string>;

/** Returns the headers that name the customer, or nothing for a guest. It is asked before each request. */
export type Credentials = () => Fields | undefined | Promise<Fields | undefined>;

export interface ShopOptions extends Options {
  credentials?: Credentials;
  /** Is told that the back office has erased the customer. Her credentials are not used again before the next `logIn`. */
  onErased?: () => void;
}

/** A request to a path below `/v1`, as the shopper. */
export type Ask = (method: string, path: string, headers?: Fields, body?: object) => Promise<Response>;

/** How long cartd may take to answer, in ms. */
const patience = 30_000;

/** The queue goes on with her cart, under the same operation ids: all but what would take off units that its user never saw. */
const move = (answer: Snapshot): Change => (state) => {
  const unsafe = state.queue.filter(({ command, context }) =>
    command.type !== 'add' && command.type !== 'decrement' && !(context === state.context && sameLines(command, state.cart, answer.cart)));
  const problem: Problem = { type: '/problems/cart-merged', detail: 'The cart was merged with another before this change arrived.' };
  return {
    ...refuse(0, unsafe.length, problem)({ ...state, queue: unsafe }),
    ...answer,
    key: { id: answer.cart.id },
    queue: state.queue.filter((entry) => !unsafe.includes(entry)).map((entry) => ({ ...entry, context: answer.context, replays: [] })),
  };
};

const bodyOf = (response: Response) => response.clone().json().catch(() => ({}));

export class Login {
  #options;
  #client?: CartClient;
  #waiting: { resolve(report?: MergeReport): void; reject(error: Error): void }[] = [];
  #report?: MergeReport;
  /** Whether a node has taken the credentials since `logIn` was called. Until then the cart may be that of the customer before. */
  #accepted = false;

  constructor(options: ShopOptions & { name: string }) {
    this.#options = options;
  }

  /** Takes the client that sends through `fetch`, and returns its `logIn`. */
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
        .then(() => this.#customer())
        .then((customer) => (customer ? client.refresh() : this.#fail({ detail: 'There are no credentials.' })), reject);
    });
  }

  ask: Ask = async (method, path, headers, body) =>
    this.#send(`${baseURL(this.#options.url)}/v1${path}`, {
      method, headers: { ...headers, ...(body && { 'Content-Type': 'application/json' }) }, body: JSON.stringify(body), signal: AbortSignal.timeout(patience),
    }, await this.#customer());

  /** Makes a request of the client's, or the one that is due in its place. */
  fetch: Fetch = async (url, init) => {
    const customer = await this.#customer();
    if (url.endsWith('/tickets')) return this.#send(url, init, customer);
    const state = await this.#state();
    if (!customer) {
      // Her cart is not for whoever uses the browser next, even where a node would show it.
      const left = this.#options.credentials && state.cart.customer_id;
      return left ? Response.json({ type: '/problems/cart-not-found', detail: 'The customer has logged out.' }, { status: 404 }) : this.#send(url, init);
    }
    const response = await this.#asCustomer(url, init, customer, state);
    this.#accepted = response.ok;
    if (response.status === 401 || response.status === 403) {
      this.#fail(await bodyOf(response));
      throw new Error('the credentials are refused'); // the queue waits for better ones
    }
    if (response.status === 410 && !this.#waiting.length && (await bodyOf(response)).type === '/problems/customer-erased') {
      await this.#change(() => ({ erased: true })); // or a tab that was left open would store her id again, with a new cart
      this.#options.onErased?.();
    }
    return response;
  };

  async #asCustomer(url: string, init: RequestInit, customer: Fields, state: State) {
    const { key, queue, cart } = state;
    if (!key && queue.every(({ command }) => command.type === 'add')) return this.#enter(state, await this.ask('GET', `/me/cart?currency=${cart.currency}`));
    if (key?.token && init.method === 'GET') {
      const merged = await this.#merge(state);
      if (merged.ok || merged.status >= 500 || [401, 403, 404, 410, 429].includes(merged.status)) return this.#enter(state, merged);
      this.#fail(await bodyOf(merged)); // she goes on as a guest
      return this.#send(url, init);
    }
    const response = await this.#send(url, init, key && customer);
    if (!key || key.token) this.#client?.refresh();
    // Merging once more changes nothing, and shows her cart with all that the guest's had.
    return response.status === 410 && (await bodyOf(response)).merged_into ? this.#enter(state, await this.#merge(state)) : response;
  }

  async #merge({ key, context }: State) {
    const merge = (cart_context?: string) => this.ask('POST', '/me/cart/merge', {}, { cart_id: key?.id, token: key?.token, cart_context });
    const response = await merge(context || undefined);
    // What this node has not seen of the guest's cart follows by itself.
    return (await bodyOf(response)).type === '/problems/context-unavailable' ? merge() : response;
  }

  /** Stores her cart, if the response has it, as another tab would. The sender then finds a new round, and begins again. */
  async #enter(from: State, response: Response) {
    if (!response.ok) return response;
    const { merge_report, ...cart }: Cart & { merge_report?: MergeReport } = await response.clone().json();
    if (!cart.line_items) return response;
    this.#report = merge_report;
    const change = move({ cart, context: response.headers.get('Cart-Context') ?? '' });
    await this.#change((state) => ({ ...(state.key?.id === from.key?.id && change(state)), round: state.round + 1 }));
    return response;
  }

  async #customer() {
    const customer = await this.#options.credentials?.();
    return customer && !(await this.#state()).erased ? customer : undefined;
  }

  async #state() {
    const { store, name, key, currency } = this.#options;
    return (await inTurn(() => load(store, name))) ?? initial(key, currency);
  }

  #change(change: Change) {
    const { store, name, key, currency } = this.#options;
    return inTurn(() => transact(store, name, (state = initial(key, currency)) => ({ ...state, ...change(state) })));
  }

  #send(url: string, init: RequestInit, customer?: Fields) {
    return (this.#options.fetch ?? fetch)(url, { ...init, headers: { ...init.headers, ...customer } });
  }

  #fail(problem: Problem) {
    for (const { reject } of this.#waiting.splice(0)) reject(errorOf(problem));
  }
}
