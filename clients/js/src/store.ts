// Persistent state that all tabs of a browser share.
import { get, update, type UseStore } from 'idb-keyval';
import type { State } from './queue.js';
import type { Address, CartKey } from './types.js';

/**
 * A store from idb-keyval's `createStore`, or any object with `get` and `set`, such as a Map. The methods may be async.
 */
export type Store = UseStore | { get(name: string): unknown; set(name: string, value: unknown): unknown };

/**
 * Returns undefined if IndexedDB works, which selects idb-keyval's default store. It returns a Map in Node, and in a
 * browser that blocks site data.
 */
export async function defaultStore(): Promise<Store | undefined> {
  try {
    await get('cartd');
  } catch {
    return new Map();
  }
}

export const defaultName = (url: Address, key?: CartKey, currency?: string) => `cartd ${url} ${key?.id ?? currency}`;

/** How long to wait for a lock, in ms. A frozen tab never releases its lock. */
const lockTimeout = 10_000;

/**
 * Runs a task under a Web Lock. The task runs without the lock if the wait times out or Web Locks are unavailable, as
 * over plain HTTP.
 */
export async function withLock<T>(name: string, task: () => Promise<T>): Promise<T> {
  let result: Promise<T> | undefined;
  await globalThis.navigator?.locks?.request(name, { signal: AbortSignal.timeout(lockTimeout) }, () => (result = task())).catch(() => {});
  return result ?? task();
}

let last: Promise<unknown> = Promise.resolve();

/** Runs a task after all earlier tasks of this page have settled. */
export const serialized = <T>(task: () => Promise<T>) => (last = last.then(task, task));

export const load = async <T = State>(store: Store | undefined, name: string) =>
  (typeof store === 'object' ? store.get(name) : get(name, store)) as Promise<T | undefined>;

/** Replaces the stored state atomically with respect to other tabs. */
export const transact = <T = State>(store: Store | undefined, name: string, replace: (stored?: T) => T) =>
  typeof store === 'object' ? withLock(`${name} store`, async () => store.set(name, replace(await load<T>(store, name)))) : update(name, replace, store);

/** Opens the channel on which tabs announce changes. Some browsers refuse if they block site data. */
export function openChannel(name: string) {
  try {
    const channel: BroadcastChannel & { unref?(): void } = new BroadcastChannel(name);
    channel.unref?.(); // Otherwise the channel would keep Node from exiting.
    return channel;
  } catch {}
}
