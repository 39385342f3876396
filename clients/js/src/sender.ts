// Brings the queue to cartd and the cart back, one request at a time.
//
// Every tab has a sender, so the queue goes on when one dies. The lock only spares requests: without it, operation ids
// make a command count once, and of two answers in one round the second is dropped.
import { acknowledge, begin, expired, maxOperations, nextBatch, refuse, type Change, type State } from './queue.js';
import { backoff, retryAfterOf, type Requester } from './request.js';
import { locked } from './store.js';
import type { Cart, Problem, Snapshot } from './types.js';

/** After so many `context-unavailable` in a row, what was seen counts as lost, as after the restore of a backup. */
const contextAttempts = 5;

/**
 * Returns two functions that set the sender going. `send` is for when the state has changed. `hear` takes an event, or has
 * the cart read where there is none.
 * @param currency of a new cart; without it none is made
 * @param access reads the stored state, or changes it
 * @param attempted is told whether a request has to be repeated, and why there is no cart to be had, if so
 */
export function createSender(
  request: Requester,
  name: string,
  currency: string | undefined,
  signal: AbortSignal,
  access: (change?: Change) => Promise<State>,
  attempted: (retrying: boolean, problem?: Problem) => void,
) {
  let running = false;
  /** There may be work that the last step did not see. */
  let due = false;
  /** The cart has to be read. */
  let stale = true;
  /** The last event. It waits for the queue to drain: it may show commands that would be laid over it once more. */
  let heard: Snapshot | undefined;
  let limit = maxOperations;
  let failures = 0;
  let unavailable = 0;
  /** A context that nodes do not take. */
  let lost: string | undefined;
  /** In ms; 0 where the answer did not say. */
  let retryAfter = 0;
  let endPause: (() => void) | undefined;

  /** Does the next thing that there is to do, and throws if that has to be repeated after a pause. */
  const step = async (): Promise<unknown> => {
    const { key, queue, cart, context: last, round } = await access();
    const settle = (change: Change) =>
      access((state) => {
        if (state.round === round) return { ...change(state), round: round + 1 };
        stale = true;
      });

    if (!queue.length) {
      const event = heard;
      heard = undefined;
      limit = maxOperations;
      if (event && event.cart.id === key?.id) {
        if (event.cart.updated_at > (cart.updated_at ?? '')) return settle(() => event);
        stale ||= event.context !== last; // it is late, or merges an earlier write: only a node can tell
      }
      if (!stale) return (lost = undefined);
    } else if (expired(queue[0])) {
      return settle(refuse(0, 1, { type: '/problems/command-expired', detail: 'It is too late for this change.' }));
    }

    stale = false;
    const [replays, commands, context = last === lost ? '' : last] = nextBatch(key ? queue : [], limit);
    const count = commands.length;
    const response = await (count
      ? request(failures, key, '/operations', context, { operations: [...replays, ...commands] })
      : request(failures, key, '', context, key ? undefined : { currency }));
    const { status } = response;
    const body = await response.json().catch(() => ({ status, detail: `HTTP ${status}` }));
    const problem: Problem = body;
    const { token, ...shown }: Cart & { token?: string } = body.cart ?? body;
    unavailable = problem.type === '/problems/context-unavailable' ? unavailable + 1 : 0;
    if (shown.line_items) { // the status alone may be that of a captive portal, or of an answer that was cut off
      const answer = { cart: shown, context: response.headers.get('Cart-Context') ?? '' };
      await settle(key ? acknowledge(count, answer) : begin({ id: shown.id, token }, answer));
      return attempted(false);
    }

    stale = due = true;
    // A slow or broken line is no fault of the commands. Fewer of them may arrive in time.
    if (problem.detail === 'The body ended early.') {
      limit = count >> 1 || 1;
      throw problem;
    }
    const unreadable = status === 400 || status === 431;
    if (context && context !== lost && (unreadable || unavailable >= contextAttempts)) return (lost = context);
    // A proxy's 400, 403 or 404, which has no type, says nothing about a command.
    const final = status === 413 || (problem.type && status < 500 && status !== 429) || ((unreadable || unavailable) && context === lost);
    if (!final) {
      retryAfter = retryAfterOf(response);
      throw problem;
    }

    const gone = status === 410 || problem.type === '/problems/cart-not-found';
    if (gone && key && currency) {
      // An expired cart took none of the commands. An erased or merged one may have, and been ordered with them.
      return settle((state) => ({ ...refuse(0, problem.type === '/problems/cart-expired' ? 0 : queue.length, problem)(state), key: undefined, cart: { currency }, context: '' }));
    }
    if (gone || !count) {
      stale = false;
      await settle(refuse(0, queue.length, problem));
      return attempted(false, problem);
    }

    // Where no command is named, as with 413, halving the batch finds it, or a size that is taken.
    const culprit = count > 1 ? Number(problem.errors?.[0]?.pointer.split('/')[2]) - replays.length : 0;
    if (!commands[culprit]) return (limit = count >> 1);
    limit = maxOperations;
    return settle(refuse(culprit, culprit + 1, problem));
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
        await locked(name, step);
        failures = 0;
      } catch {
        stale = due = true;
        attempted(true);
        if (!signal.aborted) await pause(retryAfter || backoff(failures++, 10_000));
      }
    }
    running = false;
  };

  const hear = (event?: Snapshot) => {
    if (event) heard = event;
    else stale = true;
    void send();
  };

  globalThis.addEventListener?.('online', () => retryAfter || endPause?.(), { signal });
  signal.addEventListener('abort', () => endPause?.());
  return [send, hear] as const;
}
