// One tab's view of the shared state. It stores commands and reports their outcomes.
import type { CartClient, Options } from './client.js';
import { follow } from './follow.js';
import { overlay } from './overlay.js';
import { commandsOf, enqueue, initial, type Change, type Draft } from './queue.js';
import { errorOf, requester } from './request.js';
import { createSender } from './sender.js';
import { defaultName, defaultStore, serialized, load, transact } from './store.js';
import type { Command, CurrentCart, Operation, Problem, Refusal } from './types.js';

/** Returns a random UUID. `crypto.randomUUID` is unavailable over plain HTTP. */
const uuid = () => 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replace(/x/g, () => (crypto.getRandomValues(new Uint8Array(1))[0] % 16).toString(16));

/**
 * Copies a value through JSON. NaN and Infinity become strings, which a node rejects. JSON would turn them into null,
 * which counts as a quantity of 1.
 */
const copy = (value: object) => JSON.parse(JSON.stringify(value, (_, v) => (typeof v === 'number' && !isFinite(v) ? `${v}` : v)));

/**
 * Opens this browser's cart, creating one if necessary. If the browser is offline or has unsent commands, it resolves
 * with the stored cart.
 */
export async function openCart({
  url, currency, key, fetch, store = defaultStore(), name = defaultName(url, key, currency),
}: Options): Promise<CartClient> {
  let state = (await load(store, name)) ?? initial(key, currency);

  const request = requester(url, fetch);
  const client = new EventTarget() as CartClient;
  const closing = new AbortController();
  const { signal } = closing;
  const tabs: BroadcastChannel & { unref?(): void } = new BroadcastChannel(name);
  const unstored: Draft[] = [];
  /** Callbacks that settle the promises of this tab's commands, by operation id. */
  const promises = new Map<string, (problem?: Problem) => void>();
  let retrying = false;
  let opened: (problem?: Problem) => void;

  const show = () => {
    const pending = commandsOf([...state.queue, ...unstored]);
    Object.assign(client, { pending, retrying, key: state.key, context: state.context, current: overlay(state.cart, pending) });
  };

  const dispatch = (type: string, detail?: Refusal) => {
    show();
    client.dispatchEvent(new CustomEvent(type, { detail }));
  };

  const report = (command: Command, problem: Problem) => {
    promises.get(command.operation_id)?.(problem);
    dispatch('refused', { command, problem });
  };

  /**
   * Reads the stored state, or updates it with `change`. All unstored commands are written in one transaction, because
   * the page may be about to close.
   */
  const access = (change?: Change) => serialized(async () => {
    let next = state;
    let count = 0;
    try {
      if (change || unstored.length) {
        await transact(store, name, (stored) => {
          count = unstored.length;
          next = enqueue(stored ?? state, unstored);
          return (next = { ...next, ...change?.(next) });
        });
      } else next = (await load(store, name)) ?? state;
    } catch (error) {
      for (const { command } of unstored.splice(0)) report(command, { detail: `${error}` });
      dispatch('change');
      throw error;
    }
    unstored.splice(0, count);
    const { round, queue } = state;
    state = next;
    if (state.round !== round || state.queue.length !== queue.length) announce(round);
    return state;
  });

  /** Notifies the page, the other tabs and the sender of all changes since round `since`. */
  const announce = (since: number) => {
    for (const { command, problem, round } of state.refused) {
      if (round >= since) report(command, problem);
    }
    dispatch('change');
    for (const [id, settle] of promises) {
      if (!client.pending.some((command) => command.operation_id === id)) settle();
    }
    if (!signal.aborted) tabs.postMessage(0);
    void send();
  };

  const [send, refresh] = createSender(request, name, currency, signal, access, (again, problem) => {
    opened(problem);
    if (retrying === again) return;
    retrying = again;
    dispatch('change');
  });

  const submit = (operation: Operation) => {
    const command: Command = copy({ ...operation, operation_id: uuid() });
    const durable = new Promise<CurrentCart>((resolve, reject) =>
      promises.set(command.operation_id, (problem) => {
        promises.delete(command.operation_id);
        if (problem) reject(errorOf(problem));
        else resolve(client.current);
      }));
    durable.catch(() => {}); // The page may listen for `refused` instead of awaiting the promise.
    unstored.push({ command, state, pending: client.pending });
    access().catch(send);
    show();
    return durable;
  };

  Object.assign(client, {
    add: (item) => submit({ ...item, type: 'add' }),
    set: ({ sku, options }, quantity) => submit({ sku, options, quantity, type: 'set' }),
    decrement: ({ sku, options }, quantity) => submit({ sku, options, quantity, type: 'decrement' }),
    remove: ({ sku, options }) => submit({ sku, options, type: 'remove' }),
    clear: () => submit({ type: 'clear' }),
    follow: () => follow(client, url, request, signal),
    refresh,
    close() {
      closing.abort();
      tabs.close();
    },
  } satisfies Partial<CartClient>);
  show();
  tabs.onmessage = () => access().catch(send);
  tabs.unref?.(); // Otherwise the channel would keep Node from exiting.

  // Defer sending, so that the caller can add a `refused` listener before leftover commands are rejected.
  setTimeout(send);
  const problem = await new Promise<Problem | void>((resolve) => {
    opened = resolve;
    if (state.queue.length) resolve();
  });
  if (!problem) return client;
  client.close();
  throw errorOf(problem);
}
