// Opens a client: chooses the store and the cart, and decides how long to wait for a node.
import type { CartClient, Options } from './client.js';
import { leaveCart, nextRound, pendingOf, type State } from './queue.js';
import { errorOf } from './request.js';
import { defaultName, defaultStore } from './store.js';
import { createTab, type Tab, type TabOptions } from './tab.js';
import type { Problem } from './types.js';

/** How long to wait for a node if the page has something to show without one, in ms. */
export const openTimeout = 1000;

/** Customizes `open` for `cartd-client/shop`. */
export interface Extension extends Pick<TabOptions, 'fetch' | 'hasCart' | 'quoter'> {
  /** Called with the new tab before the page can see its cart. */
  prepare(tab: Tab, state: State): Promise<unknown>;
  /** Whether the page already has an up-to-date cart, so that there is no need to wait for a node. */
  hydrated?: boolean;
}

/** Fills in the default store and name. */
export const withDefaults = async (options: Options) => ({
  ...options,
  store: options.store ?? await defaultStore(),
  name: options.name ?? defaultName(options.url, options.key, options.currency),
});

/** Opens a tab. */
export async function open(options: Options & { name: string }, extension?: Extension) {
  const { key, currency, lazy } = options;
  let opened: (problem?: Problem) => void;
  const firstAttempt = new Promise<Problem | undefined>((resolve) => (opened = resolve));
  const tab = createTab({ ...options, ...extension, plainFetch: options.fetch, onAttempt: opened! });

  let timer;
  try {
    const stored = await tab.access();
    await extension?.prepare(tab, stored);
    // Without `currency`, a client that has left its cart has no other cart to go to than the one in `key`.
    const state = await tab.access(key && nextRound((now) => (now.key || currency ? undefined : leaveCart(undefined, key)(now))));
    tab.start(stored.round);
    if (extension?.hydrated || pendingOf(stored).length) return tab;
    if (state.cart.id || (lazy && !state.key)) timer = setTimeout(opened!, openTimeout);
    const problem = await firstAttempt;
    if (problem) throw errorOf(problem);
    return tab;
  } catch (error) {
    tab.client.close();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Opens this browser's cart. Unless `lazy` is set, it creates one if necessary. If the browser is offline, has unsent
 * commands or gets no response within a second, it resolves with the stored cart.
 */
export const openCart = async (options: Options): Promise<CartClient> => (await open(await withDefaults(options))).client;
