// Connects a client to the server handler's `routes`. They speak cartd's API, but cookies identify the shopper, and the
// shop's server decides which cart is the shopper's. A request for any other cart gets a 404 or 410.
import type { Options } from './client.js';
import { loggedOut, moveTo, peek, requestInit, type HeaderMap, type Identity } from './identity.js';
import { attachCart, leaveCart, nextRound, pendingOf, type Change, type State } from './queue.js';
import { baseURL, bodyOf, errorOf, noResponse } from './request.js';
import type { Tab } from './tab.js';
import type { Fetch, ServerSnapshot } from './types.js';
import { waitDeadline } from './unreachable.js';

export interface SessionOptions extends Options {
  /** Whether `url` is the path of the server handler's `routes`, instead of cartd. It implies `lazy`. */
  routes?: boolean;
  /** The snapshot that the server rendered the page with. It implies `routes`, and provides `currency`. */
  initial?: ServerSnapshot;
}

/**
 * Shows the server's snapshot instead of the stored cart. The snapshot may be an old one from a cache, so a cart with
 * pending commands stays until the server has said what became of it, unless it is another customer's.
 */
const adopt = ({ customer, cart, context, unavailable }: ServerSnapshot): Change => (stored) => {
  const stranger = stored.cart.customer_id && stored.cart.customer_id !== customer;
  const state = stranger ? leaveCart(loggedOut)(stored) : stored;
  const upToDate = cart && cart.id === state.key?.id && (context === state.context || cart.updated_at < (state.cart.updated_at ?? ''));
  if (unavailable || upToDate || pendingOf(state).length) return stranger ? state : undefined;
  if (cart) return { ...state, ...attachCart({ id: cart.id }, { cart, context })(state) };
  // The server reports an unreachable cart as missing once the context in its cookie has expired.
  if (waitDeadline(state)) return undefined;
  return stored.key && leaveCart()(state);
};

export class Session implements Identity {
  #options;
  #tab!: Tab;
  hydrated;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.hydrated = !!options.initial;
  }

  prepare = async (tab: Tab) => {
    this.#tab = tab;
    // Without a cart there is no event stream, but a form in another tab may have created one.
    const resume = () => !tab.client.key && !document.hidden && tab.client.refresh();
    globalThis.document?.addEventListener('visibilitychange', resume, { signal: tab.signal });
    if (this.#options.initial) await this.show(this.#options.initial);
  };

  /** Shows a snapshot from the server. The caller must then have the cart read, in case the snapshot is old. */
  async show(snapshot: ServerSnapshot) {
    await this.#tab.access(nextRound(adopt(snapshot)));
    if (snapshot.quote && snapshot.cart) this.#tab.quotes.accept(snapshot.quote, snapshot.cart);
  }

  hasCart = async () => {
    const response = await this.#send(`${baseURL(this.#options.url)}/session`, requestInit('GET'));
    const session = await bodyOf(response);
    if (!session.currency) throw errorOf(session, response);
    return !!session.cart;
  };

  /** The server merges the carts itself, so there is no report. */
  logIn = async () => {
    await this.#tab.client.refresh();
    await this.#tab.saved();
    if (!this.#tab.client.current.customer_id) throw errorOf({ type: '/problems/unauthorized', detail: 'No customer is logged in.' });
    return undefined;
  };

  request = (method: string, path: string, headers?: HeaderMap, body?: object) =>
    this.#send(`${baseURL(this.#options.url)}/v1${path}`, requestInit(method, headers, body));

  fetch: Fetch = async (url, init) => {
    if (init.method === 'POST' && /\/(tickets|quote)$/.test(url)) return this.#send(url, init); // not from the sender
    const state = await this.#tab.access();
    const response = await this.#send(url, init);
    // Creating a cart returns the shopper's existing cart, if there is one.
    if (url.endsWith('/v1/carts') && response.status === 200) await this.#enter(state, response);
    const merged = response.status === 410 && (await peek(response)).merged_into;
    if (!merged) return response;
    const customerCart = await this.request('GET', `/carts/${encodeURIComponent(merged)}`);
    if (!(await this.#enter(state, customerCart))) throw errorOf(noResponse, customerCart); // The queue is kept and retried.
    return response;
  };

  /** Moves the client to the cart in `response`, and reports whether it has one. */
  async #enter(from: State, response: Response) {
    const cart = await peek(response);
    if (cart.line_items) await moveTo(this.#tab, from, cart, response);
    return !!cart.line_items;
  }

  #send(url: string, init: RequestInit) {
    return (this.#options.fetch ?? fetch)(url, init);
  }
}
