// What the two ways to identify a shopper have in common: credentials in the browser (login.ts), and a session on the
// shop's server (session.ts).
import type { Extension } from './open.js';
import { attachCart, nextRound, reject, sameLines, type Change, type State } from './queue.js';
import { bodyOf, contextOf } from './request.js';
import type { Tab } from './tab.js';
import type { Cart, Fetch, MergeReport, Problem, Snapshot } from './types.js';

export type HeaderMap = Record<string, string>;

export interface Identity extends Extension {
  /** Sends the client's requests, and moves the client to the shopper's cart if it is on another. */
  fetch: Fetch;
  /** Sends a request to a path under `/v1` as the shopper. */
  request(method: string, path: string, headers?: HeaderMap, body?: object): Promise<Response>;
  logIn(): Promise<MergeReport | undefined>;
}

/** The timeout for login and checkout requests, in ms. A payment can take 30 s, without the time on the network. */
const requestTimeout = 40_000;

export const requestInit = (method: string, headers?: HeaderMap, body?: object): RequestInit => ({
  method,
  headers: { ...headers, ...(body && { 'Content-Type': 'application/json' }) },
  body: JSON.stringify(body),
  signal: AbortSignal.timeout(requestTimeout),
});

/** Returns a response's body without consuming it. */
export const peek = (response: Response) => bodyOf(response.clone());

export const loggedOut: Problem = { type: '/problems/cart-not-found', detail: 'The customer has logged out.' };

/**
 * Moves the queue to a cart that may have other lines, keeping the operation ids. It rejects any remove, clear or set
 * that could remove units that the shopper never saw.
 */
const moveQueue = (snapshot: Snapshot) => (state: State) => {
  const unsafe = state.queue.filter(({ command, context }) =>
    command.type !== 'add' && command.type !== 'decrement' && !(context === state.context && sameLines(command, state.cart, snapshot.cart)));
  const problem: Problem = { type: '/problems/cart-merged', detail: 'The cart was merged with another before this change arrived.' };
  const rest = { ...state, ...reject(unsafe, problem)(state) };
  return { ...rest, ...attachCart({ id: snapshot.cart.id }, snapshot)(rest) };
};

/**
 * Moves the client to `cart`, unless another tab has left the cart of `from` meanwhile. The sender then sees a new
 * round, discards its own response and starts over.
 * @param more a further change, which is stored together with the move
 */
export function moveTo(tab: Tab, from: State, cart: Cart, response: Response, more?: Change) {
  const move: Change = (state) => {
    if (state.key?.id !== from.key?.id) return {};
    const moved = moveQueue({ cart, context: contextOf(response) })(state);
    return { ...moved, ...more?.(moved) };
  };
  return tab.access(nextRound(move));
}
