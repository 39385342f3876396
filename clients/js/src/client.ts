// What a page sees of the client.
import type { Store } from './store.js';
import type { Address, CartKey, Command, CurrentCart, Fetch, Line, LineItemAdd, Refusal, Snapshot } from './types.js';

export interface Options {
  url: Address;
  /** Of the cart that is made when there is none, or none any more. Without it, no cart is ever made. */
  currency?: string;
  /** The cart to begin with where the store has none: one that the shop's back end made, say. */
  key?: CartKey;
  /** Where the cart and its queue are kept. By default in IndexedDB, or in memory where there is none. */
  store?: Store;
  /** Under what name. By default there is one cart for each url and key, or else currency. Give one if url is a function. */
  name?: string;
  /** Makes the requests, in place of the global function. */
  fetch?: Fetch;
}

/**
 * A cart and its queue. It dispatches `change` and `refused`. The promise of a command resolves when that is durable. It is
 * rejected with an error that has the `problem` when the command is refused.
 */
export interface CartClient extends EventTarget {
  /** The last answer, with what is queued laid over it. */
  readonly current: CurrentCart;
  /** The commands of all tabs that no node has acknowledged, oldest first. */
  readonly pending: Command[];
  /** What opens the cart, for the shop's checkout; undefined until there is a cart. */
  readonly key?: CartKey;
  /** The `Cart-Context` of the last answer. */
  readonly context: string;
  /** Whether the last request failed and will be repeated. */
  readonly retrying: boolean;

  /** Adds to a line, or makes it. */
  add(item: LineItemAdd): Promise<CurrentCart>;
  /** Sets the quantity of a line; 0 removes it. */
  set(line: Line, quantity: number): Promise<CurrentCart>;
  /** Takes one unit off a line, or so many. */
  decrement(line: Line, quantity?: number): Promise<CurrentCart>;
  /** Removes what `current` shows of a line. */
  remove(line: Line): Promise<CurrentCart>;
  /** Removes all that `current` shows. */
  clear(): Promise<CurrentCart>;

  /** Keeps the cart up to date while the page is visible, until what is returned is called. */
  follow(): () => void;
  /** Has the cart read again, or takes it from a stream or a request of the page's own. */
  refresh(snapshot?: Snapshot): void;
  /** Stops sending and following. What is queued stays in the store for the next client. */
  close(): void;

  addEventListener(type: 'refused', listener: (event: CustomEvent<Refusal>) => void, options?: boolean | AddEventListenerOptions): void;
  addEventListener(...parameters: Parameters<EventTarget['addEventListener']>): void;
  removeEventListener(type: 'refused', listener: (event: CustomEvent<Refusal>) => void, options?: boolean | EventListenerOptions): void;
  removeEventListener(...parameters: Parameters<EventTarget['removeEventListener']>): void;
}
