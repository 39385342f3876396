// `cartd-client/store` provides the state and actions of `useCart` to any framework.
import { CartStore, type CartActions, type CartState, type StoreOptions } from './state.js';
import type { ServerSnapshot } from './types.js';

export type * from './shop.js';
export type { CartActions, CartState, StoreOptions };

export interface SubscribableCart extends CartActions {
  /** Returns the present state. Each change makes a new object. */
  get(): CartState;
  /** Calls `listener` now and after each change, as Svelte and Solid expect. It returns a function that unsubscribes. */
  subscribe(listener: (state: CartState) => void): () => void;
  /** Shows a newer snapshot from the server, as after a form or a login. It does nothing on the server. */
  hydrate(snapshot: ServerSnapshot): void;
  /** Replaces the `select` option. */
  select(filter: StoreOptions['select']): void;
  /** Closes the client. Pending commands stay in the browser for the next store. */
  close(): void;
}

/** Copies a snapshot, because IndexedDB cannot store the reactive proxies of Vue and Svelte. */
const plain = (snapshot?: ServerSnapshot): ServerSnapshot | undefined => snapshot && JSON.parse(JSON.stringify(snapshot));

/** Creates a store. In a browser, the first subscriber opens the cart. On a server, subscribers get only `initial`. */
export function createCartStore(given: StoreOptions): SubscribableCart {
  let options = { ...given, initial: plain(given.initial) };
  const store = new CartStore(options);
  const inBrowser = 'document' in globalThis;

  const change = (changes: Partial<StoreOptions>) => {
    options = { ...options, ...changes };
    store.setOptions(options);
  };

  return {
    ...store.actions,
    get: store.getSnapshot,
    subscribe(listener) {
      const notify = () => listener(store.getSnapshot());
      if (inBrowser) store.connect();
      notify();
      return store.subscribe(notify);
    },
    hydrate(snapshot) {
      if (inBrowser) change({ initial: plain(snapshot) });
    },
    select: (select) => change({ select }),
    close: () => store.close(),
  };
}
