// Persistent state that all tabs of a browser share.
import { createStore, get, update, type UseStore } from 'idb-keyval';
import { resumable } from './indexed-db.js';
import { withLock } from './locks.js';
import type { State } from './queue.js';
import type { Address, CartKey } from './types.js';

/**
 * A store from idb-keyval's `createStore`, or any object with `get` and `set`, such as a Map. The methods may be async.
 */
export type Store = UseStore | { get(name: string): unknown; set(name: string, value: unknown): unknown };

let defaultDatabase: UseStore | undefined;

/** Returns the page's store, or else one with idb-keyval's default names, which all releases share. */
function database(store?: UseStore): UseStore {
  if (store) return resumable(store);
  defaultDatabase ??= resumable(createStore('keyval-store', 'keyval'));
  return defaultDatabase;
}

/**
 * Returns undefined if IndexedDB works, which selects idb-keyval's default store. It returns a Map in Node, and in a
 * browser that blocks site data.
 */
export async function defaultStore(): Promise<Store | undefined> {
  try {
    await get('cartd', database());
  } catch {
    return new Map();
  }
}

export const defaultName = (url: Address, key?: CartKey, currency?: string) => `cartd ${url} ${key?.id ?? currency}`;

let last: Promise<unknown> = Promise.resolve();

/** Runs a task after all earlier tasks of this page have settled. */
export const serialized = <T>(task: () => Promise<T>) => (last = last.then(task, task));

export const load = async <T = State>(store: Store | undefined, name: string) =>
  (typeof store === 'object' ? store.get(name) : get(name, database(store))) as Promise<T | undefined>;

/** Replaces the stored state atomically with respect to other tabs. If `replace` is called again, only its last result counts. */
export const transact = <T = State>(store: Store | undefined, name: string, replace: (stored?: T) => T) =>
  typeof store === 'object'
    ? withLock(`${name} store`, async () => store.set(name, replace(await load<T>(store, name))))
    : update(name, replace, database(store));

/** Opens the channel on which tabs announce changes. Some browsers refuse if they block site data. */
export function openChannel(name: string) {
  try {
    const channel: BroadcastChannel & { unref?(): void } = new BroadcastChannel(name);
    channel.unref?.(); // Otherwise the channel would keep Node from exiting.
    return channel;
  } catch {}
}
