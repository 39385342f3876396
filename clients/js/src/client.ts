// The client's public interface.
import type { Store } from './store.js';
import type { Address, CartKey, Command, CurrentCart, Fetch, Line, LineItemAdd, Refusal, Snapshot } from './types.js';

export interface Options {
  url: Address;
  /**
   * The currency of the cart that is created if none exists or the old one is gone. If unset, no cart is ever created.
   */
  currency?: string;
  /** The cart to use if the store has none, such as a cart that the shop's back end created. */
  key?: CartKey;
  /** Storage for the cart and its queue. Defaults to IndexedDB, or to memory if IndexedDB is unavailable. */
  store?: Store;
  /**
   * The cart's name in the store. The default is derived from `url` and `key`, or from `url` and `currency` if there is
   * no key. Set it if `url` is a function.
   */
  name?: string;
  /** Replaces the global `fetch`. */
  fetch?: Fetch;
}

/**
 * A cart and its queue of commands. It dispatches `change` events, and a `refused` event for each rejected command.
 *
 * A command's promise resolves once the command is durable. If the command is rejected, the promise rejects with an
 * error that has a `problem` property.
 */
export interface CartClient extends EventTarget {
  /** The cart from the last response, with the queued commands applied optimistically. */
  readonly current: CurrentCart;
  /** The commands from all tabs that no node has acknowledged yet, oldest first. */
  readonly pending: Command[];
  /** The cart's id and token, which the shop needs for checkout. Undefined until the cart exists. */
  readonly key?: CartKey;
  /** The `Cart-Context` of the last response. */
  readonly context: string;
  /** Whether the last request failed and will be retried. */
  readonly retrying: boolean;

  /** Adds units to a line, creating the line if necessary. */
  add(item: LineItemAdd): Promise<CurrentCart>;
  /** Sets the quantity of a line; 0 removes it. */
  set(line: Line, quantity: number): Promise<CurrentCart>;
  /** Reduces the quantity of a line by `quantity`, which defaults to 1. */
  decrement(line: Line, quantity?: number): Promise<CurrentCart>;
  /** Removes the units of a line that `current` shows. Units added concurrently by another device remain. */
  remove(line: Line): Promise<CurrentCart>;
  /** Removes all units that `current` shows. Units added concurrently by another device remain. */
  clear(): Promise<CurrentCart>;

  /** Keeps the cart up to date while the page is visible. Returns a function that stops following. */
  follow(): () => void;
  /**
   * Reads the cart again. A page that has its own event stream or request can pass the result as `snapshot` instead.
   */
  refresh(snapshot?: Snapshot): void;
  /** Stops sending and following. Queued commands stay in the store for the next client. */
  close(): void;

  addEventListener(type: 'refused', listener: (event: CustomEvent<Refusal>) => void, options?: boolean | AddEventListenerOptions): void;
  addEventListener(...parameters: Parameters<EventTarget['addEventListener']>): void;
  removeEventListener(type: 'refused', listener: (event: CustomEvent<Refusal>) => void, options?: boolean | EventListenerOptions): void;
  removeEventListener(...parameters: Parameters<EventTarget['removeEventListener']>): void;
}
