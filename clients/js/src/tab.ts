// One tab's view of the shared state. It stores commands and reports their outcomes.
import type { CartClient, Options } from './client.js';
import { commands, type Submit } from './commands.js';
import { follow } from './follow.js';
import { overlay } from './overlay.js';
import { commandsOf, enqueue, initial, isStray, nextRound, pendingOf, reject, rejectOutdated, salesOf, type Change, type Draft, type State } from './queue.js';
import { createQuotes } from './quote.js';
import { closed, errorOf, noResponse, requester } from './request.js';
import { createSender } from './sender.js';
import { load, openChannel, serialized, transact } from './store.js';
import type { Command, CurrentCart, Fetch, Problem, Refusal } from './types.js';
import { waitDeadline } from './unreachable.js';

export interface TabOptions extends Options {
  name: string;
  /** The page's `fetch` option, without the additions of `cartd-client/shop`. */
  plainFetch?: Fetch;
  /** Replaces `createQuotes`. */
  quoter?: typeof createQuotes;
  /** Reports whether the server has a cart for a shopper who has no key, as for a customer. */
  hasCart?(): Promise<boolean>;
  /** Called after a request, with the problem if no cart is available. */
  onAttempt(problem?: Problem): void;
}

export type Tab = ReturnType<typeof createTab>;

/** Creates a client, with the internals that other modules extend it through. It sends nothing until `start`. */
export function createTab(options: TabOptions) {
  const { url, currency, key, fetch, store, name, quoter = createQuotes } = options;
  const request = requester(url, fetch);
  const client = new EventTarget() as CartClient;
  const closing = new AbortController();
  const { signal } = closing;
  const tabs = openChannel(name);
  const unstored: Draft[] = [];
  /** Callbacks that settle the promises of this tab's commands, by operation id. */
  const promises = new Map<string, (problem?: Problem) => void>();
  let state = initial(key, currency);
  /** The round from which rejections have not been reported yet. It is undefined until `start`. */
  let reported: number | undefined;
  let retrying = false;
  /** Returns the fields that replace those of the stored cart in `current`. */
  let mask: ((state: State) => object | undefined) | undefined;

  globalThis.addEventListener?.('pageshow', ({ persisted }) => {
    for (const draft of unstored) draft.interrupted = persisted;
  }, { signal });

  const show = () => {
    const entries = [...pendingOf(state), ...unstored];
    const pending = commandsOf(entries);
    const current = overlay({ ...state.cart, ...mask?.(state) }, entries.filter((entry) => !isStray(entry, state)));
    const currentQuote = pending.length ? undefined : quotes.of(current);
    const unreachableUntil = retrying ? waitDeadline(state) : undefined;
    const handledSales = salesOf(state)?.handled.length ?? 0;
    Object.assign(client, { pending, retrying, unreachableUntil, handledSales, key: state.key, context: state.context, current, currentQuote });
  };

  const dispatch = (type = 'change', detail?: Refusal) => {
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
          next = rejectOutdated(next, unstored);
          return (next = { ...next, ...change?.(next) });
        });
      } else next = (await load(store, name)) ?? state;
    } catch (error) {
      for (const { command } of unstored.splice(0)) report(command, { detail: `${error}` });
      dispatch();
      throw error;
    }
    unstored.splice(0, count);
    const changed = next.round !== state.round || pendingOf(state).length !== pendingOf(next).length;
    state = next;
    if (changed) announce();
    return state;
  });

  /** Notifies the page, the other tabs and the sender that the state has changed. */
  const announce = () => {
    // A closed tab can still store a command or a response, but its channel is closed.
    const channel = signal.aborted ? openChannel(name) : tabs;
    channel?.postMessage(0);
    if (signal.aborted) channel?.close();

    const since = reported;
    if (since === undefined) return show();
    reported = state.round;
    for (const { command, problem, round } of state.refused) {
      if (round >= since) report(command, problem);
    }
    dispatch();
    for (const [id, settle] of promises) {
      if (!client.pending.some((command) => command.operation_id === id)) settle();
    }
    void sender.send();
  };

  const sender = createSender({
    ...options,
    request,
    plainRequest: requester(url, options.plainFetch),
    signal,
    access,
    onAttempt(again, problem) {
      options.onAttempt(problem);
      if (retrying === again) return;
      retrying = again;
      dispatch();
    },
  });

  const submit: Submit = (command, preview, invalid) => {
    const durable = new Promise<CurrentCart>((resolve, fail) =>
      promises.set(command.operation_id, (problem) => {
        promises.delete(command.operation_id);
        if (problem) fail(errorOf(problem));
        else resolve(client.current);
      }));
    durable.catch(() => {}); // The page may listen for `refused` instead of awaiting the promise.
    const problem = signal.aborted ? closed : invalid;
    if (problem) report(command, problem);
    else {
      unstored.push({ command, preview, state, pending: client.pending });
      access().catch(sender.send);
      show();
    }
    return durable;
  };

  /** Waits until no command is pending and every requested refresh is done. It rejects if a request fails. */
  const saved = async () => {
    if (!(retrying && client.pending.length)) await sender.flush();
    if (signal.aborted) throw errorOf(closed);
    if (retrying) throw errorOf(noResponse);
  };

  const quotes = quoter(client, request, saved, dispatch);

  Object.assign(client, commands(submit), {
    async discard(id) {
      const problem: Problem = { type: '/problems/command-discarded', detail: 'This change was discarded.' };
      await access(nextRound((now) => reject(pendingOf(now).filter(({ command }) => command.operation_id === id), problem)(now)));
      void sender.refresh();
    },
    quote: quotes.request,
    follow: () => follow(client, url, request, signal),
    refresh: sender.refresh,
    close() {
      closing.abort();
      tabs?.close();
      // A request in flight may still acknowledge commands, and so may the update whose listener is calling `close`.
      void sender.send().then(() => promises.forEach((settle) => settle({ ...closed, queued: true })));
    },
  } satisfies Partial<CartClient>);
  show();

  /** Starts sending, and reports the commands that were rejected since round `since`. */
  const start = (since: number) => {
    if (tabs) tabs.onmessage = () => access().catch(sender.send);
    show();
    // Defer both, so that the caller can add a `refused` listener before leftover commands are rejected.
    setTimeout(() => {
      reported = since;
      announce();
    });
  };

  /** Hides fields of the stored cart from the page. Without an argument, it applies the same function again. */
  const conceal = (hidden = mask) => {
    mask = hidden;
    dispatch();
  };

  return { client, signal, access, submit, saved, quotes, start, conceal };
}
