'use client';
// `cartd-client/react` provides the cart of `cartd-client/shop` to React components.
import { createContext, createElement, useContext, useEffect, useMemo, useSyncExternalStore, type ReactElement, type ReactNode } from 'react';
import { CartStore, type CartActions, type CartState, type StoreOptions } from '../state.js';

export type * from '../shop.js';
export type { CartActions, CartState };

export interface CartProviderProps extends Omit<StoreOptions, 'key' | 'url'> {
  /** The path of the server handler's `routes` if `initial` or `routes` is set, and otherwise the base URL of cartd. */
  url: string;
  children?: ReactNode;
}

const StoreContext = createContext<CartStore | undefined>(undefined);

/** Opens the cart while it is mounted, and follows its changes. No cart is created until the first command. */
export function CartProvider({ children, ...options }: CartProviderProps): ReactElement {
  const { url, name, initial, currency = initial?.currency } = options;
  // Only these props select another cart. The store reads the others when it needs them.
  const store = useMemo(() => new CartStore(options), [url, name, currency]);

  useEffect(() => store.mount(), [store]);
  useEffect(() => store.setOptions(options));
  return createElement(StoreContext.Provider, { value: store }, children);
}

/** Returns the cart's state and actions. The actions keep their identity between renders. */
export function useCart(): CartState & CartActions {
  const store = useContext(StoreContext);
  if (!store) throw new Error('useCart must be called inside a <CartProvider>');
  const state = useSyncExternalStore(store.subscribe, store.getSnapshot, store.getServerSnapshot);
  return useMemo(() => ({ ...state, ...store.actions }), [state, store]);
}
