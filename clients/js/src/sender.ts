// Sends queued commands to cartd and stores the returned cart, one request at a time.
//
// Every tab has a sender, so the queue keeps draining if a tab dies. The lock only avoids duplicate requests and is not
// needed for correctness: operation ids make each command count once, and only the first response in a round is stored.
import { acknowledge, attachCart, expired, maxOperations, nextBatch, rejectCommands, type Change, type State } from './queue.js';
import { backoff, retryAfterOf, type Requester } from './request.js';
import { withLock } from './store.js';
import type { Cart, Problem, Snapshot } from './types.js';

/**
 * The number of consecutive `context-unavailable` responses after which the context is considered lost, as happens when
 * a backup is restored.
 */
const contextAttempts = 5;

/**
 * Returns two functions that wake the sender. Call `send` after the state has changed. Call `refresh` with the snapshot
 * from an event, or without an argument to read the cart again.
 * @param currency the currency of a new cart; if undefined, no cart is created
 * @param access reads or updates the stored state
 * @param onAttempt called after a request with whether it will be retried, and with the problem if no cart is available
 */
export function createSender(
  request: Requester,
  name: string,
  currency: string | undefined,
  signal: AbortSignal,
  access: (change?: Change) => Promise<State>,
  onAttempt: (retrying: boolean, problem?: Problem) => void,
) {
  let running = false;
  /** Whether there may be work that the last step did not see. */
  let due = false;
  /** Whether the cart must be read again. */
  let stale = true;
  /**
   * The latest event. It is applied only once the queue is empty, because it may already include queued commands, which
   * would then be shown twice.
   */
  let latestEvent: Snapshot | undefined;
  let limit = maxOperations;
  let failures = 0;
  let unavailable = 0;
  /** A context that the nodes keep rejecting. */
  let lostContext: string | undefined;
  /** The last response's `Retry-After` in ms, or 0. */
  let retryAfter = 0;
  let endPause: (() => void) | undefined;

  /** Performs the next unit of work. It throws if the step must be retried after a delay. */
  const step = async (): Promise<unknown> => {
    const { key, queue, cart, context: last, round } = await access();
    const settle = (change: Change) =>
      access((state) => {
        if (state.round === round) return { ...change(state), round: round + 1 };
        stale = true;
      });

    if (!queue.length) {
      const event = latestEvent;
      latestEvent = undefined;
      limit = maxOperations;
      if (event && event.cart.id === key?.id) {
        if (event.cart.updated_at > (cart.updated_at ?? '')) return settle(() => event);
        stale ||= event.context !== last; // The event is out of date or includes an older write. Only a read can decide.
      }
      if (!stale) return (lostContext = undefined);
    } else if (expired(queue[0])) {
      return settle(rejectCommands(0, 1, { type: '/problems/command-expired', detail: 'This change expired before it was saved.' }));
    }

    stale = false;
    const [replays, commands, context = last === lostContext ? '' : last] = nextBatch(key ? queue : [], limit);
    const count = commands.length;
    const response = await (count
      ? request(failures, key, '/operations', context, { operations: [...replays, ...commands] })
      : request(failures, key, '', context, key ? undefined : { currency }));
    const { status } = response;
    const body = await response.json().catch(() => ({ status, detail: `HTTP ${status}` }));
    const problem: Problem = body;
    const { token, ...shown }: Cart & { token?: string } = body.cart ?? body;
    unavailable = problem.type === '/problems/context-unavailable' ? unavailable + 1 : 0;
    if (shown.line_items) { // Check the body: a 200 may come from a captive portal, or the response may be truncated.
      const snapshot = { cart: shown, context: response.headers.get('Cart-Context') ?? '' };
      await settle(key ? acknowledge(count, snapshot) : attachCart({ id: shown.id, token }, snapshot));
      return onAttempt(false);
    }

    stale = due = true;
    // The request body was truncated by a slow or broken connection, so the commands are not at fault. A smaller batch
    // may arrive in time. This relies on the exact text of the node's message.
    if (problem.detail === 'The body ended early.') {
      limit = count >> 1 || 1;
      throw problem;
    }
    const unreadable = status === 400 || status === 431;
    if (context && context !== lostContext && (unreadable || unavailable >= contextAttempts)) return (lostContext = context);
    // A 400, 403 or 404 without a problem type comes from a proxy, and does not mean that a command is invalid.
    const final = status === 413 || (problem.type && status < 500 && status !== 429) || ((unreadable || unavailable) && context === lostContext);
    if (!final) {
      retryAfter = retryAfterOf(response);
      throw problem;
    }

    const gone = status === 410 || problem.type === '/problems/cart-not-found';
    if (gone && key && currency) {
      // An expired cart accepted none of the commands, so they move to the new cart. An erased or merged cart may have
      // accepted them, and their units may already have been sold, so they are rejected.
      return settle((state) => ({ ...rejectCommands(0, problem.type === '/problems/cart-expired' ? 0 : queue.length, problem)(state), key: undefined, cart: { currency }, context: '' }));
    }
    if (gone || !count) {
      stale = false;
      await settle(rejectCommands(0, queue.length, problem));
      return onAttempt(false, problem);
    }

    // If the problem does not point to a command, as with 413, halve the batch until the command is isolated or the
    // batch is small enough.
    const culprit = count > 1 ? Number(problem.errors?.[0]?.pointer.split('/')[2]) - replays.length : 0;
    if (!commands[culprit]) return (limit = count >> 1);
    limit = maxOperations;
    return settle(rejectCommands(culprit, culprit + 1, problem));
  };

  const pause = (ms: number) =>
    new Promise((resolve) => {
      endPause = () => resolve(clearTimeout(timer));
      const timer = setTimeout(endPause, ms);
    });

  const send = async () => {
    due = true;
    if (running) return;
    running = true;
    while (due && !signal.aborted) {
      due = false;
      retryAfter = 0;
      try {
        await withLock(name, step);
        failures = 0;
      } catch {
        stale = due = true;
        onAttempt(true);
        if (!signal.aborted) await pause(retryAfter || backoff(failures++, 10_000));
      }
    }
    running = false;
  };

  const refresh = (event?: Snapshot) => {
    if (event) latestEvent = event;
    else stale = true;
    void send();
  };

  globalThis.addEventListener?.('online', () => retryAfter || endPause?.(), { signal });
  signal.addEventListener('abort', () => endPause?.());
  return [send, refresh] as const;
}
