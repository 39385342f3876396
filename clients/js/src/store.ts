// The state that the tabs of a browser share.
import { get, update, type UseStore } from 'idb-keyval';
import type { State } from './queue.js';
import type { Address, CartKey } from './types.js';

/** A store of idb-keyval's `createStore`, or anything that keeps values by name, as a Map does. Its methods may be async. */
export type Store = UseStore | { get(name: string): unknown; set(name: string, value: unknown): unknown };

/** Where there is IndexedDB, none: idb-keyval has its own. */
export const defaultStore = () => (globalThis.indexedDB ? undefined : new Map());

export const defaultName = (url: Address, key?: CartKey, currency?: string) => `cartd ${url} ${key?.id ?? currency}`;

/** How long to wait for another tab, in ms. One that is frozen never lets go of its lock. */
const patience = 10_000;

/** Runs a task under a Web Lock, or without where none is to be had, as on plain http. */
export async function locked<T>(name: string, task: () => Promise<T>): Promise<T> {
  let result: Promise<T> | undefined;
  await globalThis.navigator?.locks?.request(name, { signal: AbortSignal.timeout(patience) }, () => (result = task())).catch(() => {});
  return result ?? task();
}

let last: Promise<unknown> = Promise.resolve();

/** Runs a task when the earlier ones of this page have ended. */
export const inTurn = <T>(task: () => Promise<T>) => (last = last.then(task, task));

export const load = async (store: Store | undefined, name: string) =>
  (typeof store === 'object' ? store.get(name) : get(name, store)) as Promise<State | undefined>;

/** Replaces the stored state, with no other tab in between. */
export const transact = (store: Store | undefined, name: string, replace: (stored?: State) => State) =>
  typeof store === 'object' ? locked(`${name} store`, async () => store.set(name, replace(await load(store, name)))) : update(name, replace, store);
