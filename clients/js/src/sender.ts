// Sends queued commands to cartd and stores the returned cart, one request at a time.
//
// Every tab has a sender, so the queue keeps draining if a tab dies. The lock only avoids duplicate requests and is not
// needed for correctness: operation ids make each command count once, and only the first response in a round is stored.
import { isEmptyLineEdit, isLineEdit } from './line-edits.js';
import { findLine, lineNotFound } from './lines.js';
import { withSenderLock } from './locks.js';
import {
  acknowledge, attachCart, cartReplaced, editsOf, expired, finishEdit, isStray, leaveCart, maxOperations, nextBatch, pendingOf, recent, reject,
  type Batch, type Change, type Edit, type Entry, type State,
} from './queue.js';
import { backoff, bodyOf, contextOf, errorOf, withJitter, type CartRequest, type Failure, type Requester } from './request.js';
import type { Cart, Command, Line, Problem, Snapshot } from './types.js';
import { isWaitOver, isWorthWaiting, startWait, waitDeadline } from './unreachable.js';

/**
 * The number of consecutive `context-unavailable` responses after which the context is considered lost, as happens when
 * a backup is restored.
 */
const contextAttempts = 5;

/** The number of consecutive rejections by a proxy after which the sender checks whether a command is the cause. */
const proxyAttempts = 3;

/** The longest delay between retries without a `Retry-After`, in ms. */
const maxBackoff = 10_000;

const noCart: Problem = { type: '/problems/cart-not-found', detail: 'There is no cart.' };

const cartLost: Problem = { type: '/problems/cart-not-found', status: 404, detail: 'The cart did not become reachable in time.' };

const lineIdOf = ({ command }: Edit, { cart: { line_items = [] } }: State) => findLine({ line_items }, command as Line)?.id;

/** Returns the request that applies an edit. */
function editRequest(edit: Edit, state: State): CartRequest {
  const { type, code, changes, metadata } = edit.command;
  const operation_id = edit.idempotencyKey ?? edit.command.operation_id;
  if (isLineEdit(edit)) return { method: 'PATCH', operation_id, path: `/line-items/${lineIdOf(edit, state)}`, body: { metadata } };
  if (type === 'update') return { method: 'PATCH', operation_id, body: changes };
  return { method: type === 'apply_code' ? 'PUT' : 'DELETE', operation_id, path: `/discount-codes/${encodeURIComponent(code!)}` };
}

const operationsRequest = (operations: Command[]): CartRequest => ({ method: 'POST', path: '/operations', body: { operations } });

/** A request of the sender, with the state that it was made from. */
interface Attempt extends Batch {
  state: State;
  edit?: Edit;
  /** The entries whose commands the request carries. */
  sent: (Entry | Edit)[];
  /** The request's `Cart-Context`, or '' if it has none. */
  context: string;
}

/** Returns the request that creates the cart, changes it or reads it. */
function requestOf({ state, edit, replays, commands }: Attempt, currency?: string): CartRequest {
  if (!state.key) return { method: 'POST', body: { currency } };
  if (edit) return editRequest(edit, state);
  if (commands.length) return operationsRequest([...replays, ...commands]);
  return { method: 'GET' };
}

/** Returns the entry that caused a rejection, if it can be identified. */
function culpritOf({ sent, replays }: Attempt, problem: Problem): Entry | Edit | undefined {
  if (sent.length === 1) return sent[0];
  const operationIndex = Number(problem.errors?.[0]?.pointer.split('/')[2]);
  return sent[operationIndex - replays.length];
}

const halfOf = (entries: unknown[]): number => Math.max(Math.floor(entries.length / 2), 1);

/** Reports whether a node or a proxy could not parse a request. Its context may be the cause. */
const isUnreadable = ({ status }: Response): boolean => status === 400 || status === 431;

const isRejectedByNode = ({ status }: Response, problem: Problem): boolean => !!problem.type && status < 500 && status !== 429;

const isRejectedByProxy = ({ status }: Response, problem: Problem): boolean =>
  !problem.type && status >= 400 && status < 500 && status !== 408 && status !== 429;

interface SenderOptions {
  request: Requester;
  /** Is like `request`, but never logs in or moves the client to another cart. */
  plainRequest: Requester;
  name: string;
  /** The currency of a new cart. If undefined, no cart is created. */
  currency?: string;
  lazy?: boolean;
  signal: AbortSignal;
  /** Reports whether the server has a cart for a shopper who has no key, as for a customer. */
  hasCart?(): Promise<boolean>;
  /** Reads or updates the stored state. */
  access(change?: Change): Promise<State>;
  /** Called after a request with whether it will be retried, and with the problem if no cart is available. */
  onAttempt(retrying: boolean, problem?: Problem): void;
}

export function createSender({ request, plainRequest, name, currency, lazy, signal, hasCart, access, onAttempt }: SenderOptions) {
  /** Whether there may be work that the last step did not see. */
  let due = false;
  /** Whether the cart must be read again. */
  let stale = true;
  /**
   * The latest event. It is applied only once nothing is pending, because it may already include queued commands, which
   * would then be shown twice.
   */
  let latestEvent: Snapshot | undefined;
  /** The maximum number of commands in the next request. */
  let limit = maxOperations;
  /** The numbers of consecutive failures, by kind. */
  const streak = { failedSteps: 0, contextUnavailable: 0, proxyRejections: 0 };
  /** A context that the nodes keep rejecting. */
  let lostContext: string | undefined;
  /** Whether `lostContext` was dropped because a node has an older version of the guest cart. */
  let foundOlderCart = false;
  /** The `Retry-After` in ms that the sender is waiting for, if any. */
  let retryAfter: number | undefined;

  /** Stores a change that follows from `state`. If that round has ended in the meantime, the cart is read again instead. */
  const settle = (state: State, change: Change) =>
    access((now) => {
      due = true;
      if (now.round === state.round) return { ...change(now), round: state.round + 1 };
      stale = true;
    });

  /** Performs the next unit of work. It throws if the step must be retried after a delay. */
  const step = async (): Promise<unknown> => {
    const state = await access();
    if (signal.aborted) return;
    const pending = pendingOf(state);
    const { key, queue } = state;
    const edit = queue.length ? undefined : editsOf(state)[0];

    if (!pending.length) {
      const event = latestEvent;
      latestEvent = undefined;
      limit = maxOperations;
      if (event && event.cart.id === key?.id) {
        if (event.cart.updated_at > (state.cart.updated_at ?? '')) return settle(state, () => event);
        stale ||= event.context !== state.context; // The event is out of date or includes an older write. Only a read can decide.
      }
      if (!stale) {
        lostContext = undefined;
        return;
      }
    }
    const tooOld = edit ? !recent(edit) : queue.length && expired(queue[0]);
    if (tooOld) return settle(state, reject([pending[0]], { type: '/problems/command-expired', detail: 'This change expired before it was saved.' }));
    if (edit && isStray(edit, state)) return settle(state, reject([edit], cartReplaced));
    if (edit && isEmptyLineEdit(edit)) return settle(state, (now) => finishEdit(now, edit));
    if (edit && isLineEdit(edit) && !lineIdOf(edit, state)) {
      // A cart that was opened by its key must be read first, to learn the line's id.
      const isUnread = key && !state.cart.line_items;
      return isUnread ? exchange(nextAttempt(state)) : settle(state, reject([edit], lineNotFound));
    }

    stale = false;
    const wantsCart = pending.length || !lazy;
    const getsCart = key || (wantsCart && currency) || (await hasCart?.());
    if (!getsCart) {
      if (pending.length) await settle(state, reject(pending, noCart));
      return onAttempt(false, wantsCart ? noCart : undefined);
    }
    return exchange(nextAttempt(state, edit));
  };

  const nextAttempt = (state: State, edit?: Edit): Attempt => {
    const { key, queue } = state;
    const batch = nextBatch(key ? queue : [], limit);
    const latestContext = state.context === lostContext ? '' : state.context;
    const sent = key && edit ? [edit] : queue.slice(0, batch.commands.length);
    return { ...batch, state, edit, sent, context: batch.context ?? latestContext };
  };

  /** Sends a request, and handles the response. */
  const exchange = async (attempt: Attempt): Promise<unknown> => {
    const { state, edit, commands, context } = attempt;
    const { key } = state;
    const response = await request({ ...requestOf(attempt, currency), key, context }, streak.failedSteps);
    const body = await bodyOf(response);
    streak.contextUnavailable = body.type === '/problems/context-unavailable' ? streak.contextUnavailable + 1 : 0;
    streak.proxyRejections = isRejectedByProxy(response, body) ? streak.proxyRejections + 1 : 0;

    const { token, ...shown }: Cart & { token?: string } = body.cart ?? body;
    // The body decides, because a 200 may come from a captive portal, or the response may be truncated.
    if (!shown.line_items) return handleFailure(attempt, response, body);
    const snapshot = { cart: shown, context: contextOf(response) };
    const dequeue: Change = (now) => ({ ...acknowledge(commands.length, snapshot)(now), ...finishEdit(now, edit) });
    await settle(state, key ? dequeue : attachCart({ id: shown.id, token }, snapshot));
    return onAttempt(false);
  };

  /** Decides whether a failed request is repeated at once, is retried after a delay, or ends in a rejection. */
  const handleFailure = async (attempt: Attempt, response: Response, problem: Problem): Promise<unknown> => {
    const { state, sent, context } = attempt;
    stale = true;
    due = true;
    // A slow or broken connection can cut off the body. The commands are not at fault, and a smaller batch may arrive in time.
    if (problem.body_incomplete) {
      limit = halfOf(sent);
      throw errorOf(problem, response);
    }
    if (context && context !== lostContext) {
      const attempts = isWaitOver(state) ? 1 : contextAttempts;
      const nodesAreBehind = streak.contextUnavailable >= attempts;
      if (nodesAreBehind && isWorthWaiting(state)) return lookForCart(attempt, errorOf(problem, response));
      if (nodesAreBehind || isUnreadable(response)) {
        lostContext = context;
        foundOlderCart = false;
        return;
      }
    }
    // This request may have gone to another region than the one that has the older cart.
    const soughtOlderCart = foundOlderCart && !context && state.context === lostContext;
    if (soughtOlderCart && problem.type === '/problems/cart-not-found') return waitForCart(state, errorOf(problem, response));
    if (!(await isFinal(attempt, response, problem))) throw errorOf(problem, response);

    const gone = response.status === 410 || problem.type === '/problems/cart-not-found';
    if (gone) return handleGone(state, problem);
    if (!sent.length) return giveUp(state, reject(pendingOf(state), problem), problem);

    // If the problem does not point to a command, as with 413, halve the batch until the command is isolated or the
    // batch is small enough.
    const culprit = culpritOf(attempt, problem);
    limit = culprit ? maxOperations : halfOf(sent);
    if (culprit) return settle(state, reject([culprit], problem));
  };

  /**
   * Reads the guest cart without the context that the nodes keep rejecting, and drops that context only if they know the
   * cart. Otherwise their 404 would discard the cart's token, and queued removals would be rejected.
   */
  const lookForCart = async ({ state, context }: Attempt, failure: Failure): Promise<unknown> => {
    const response = await plainRequest({ method: 'GET', key: state.key }, streak.failedSteps);
    const body = await bodyOf(response);
    // The server handler's routes use the context in their cookie for a login's merge.
    const missing = body.type === '/problems/cart-not-found' || body.type === '/problems/context-unavailable';
    if (missing) return waitForCart(state, failure);
    const found = !!body.line_items;
    if (!found && !isRejectedByNode(response, body)) throw errorOf(body, response);
    lostContext = context;
    foundOlderCart = found;
  };

  /**
   * Throws `failure`, so that the request is retried, or leaves the cart if the wait is over. Retries carry the context,
   * because a 404 then means that the cart was erased.
   */
  const waitForCart = async (state: State, failure: Failure): Promise<unknown> => {
    lostContext = undefined;
    streak.contextUnavailable = 0;
    if (isWaitOver(state)) return handleGone(state, cartLost);
    if (!waitDeadline(state)) await settle(state, startWait);
    throw failure;
  };

  /** Reports whether a failed request must not be retried as it is. */
  const isFinal = async ({ state, edit, sent, context }: Attempt, response: Response, problem: Problem): Promise<boolean> => {
    if (response.status === 413 || isRejectedByNode(response, problem)) return true;
    const contextFailed = isUnreadable(response) || streak.contextUnavailable > 0;
    if (contextFailed && context === lostContext) return true;
    // An upgrade can take hours, and a waiting edit would prevent a checkout for that long.
    if (edit?.command.type === 'update' && problem.type === '/problems/upgrade-pending') return true;
    if (!sent.length || streak.proxyRejections < proxyAttempts) return false;

    // A proxy may be blocking all requests. The commands are the cause only if an empty batch reaches a node.
    const probe = await request({ ...operationsRequest([]), key: state.key });
    const { type }: Problem = await bodyOf(probe);
    return !!type;
  };

  /** Leaves a cart that no longer exists. */
  const handleGone = (state: State, problem: Problem): Promise<unknown> => {
    const hasNextCart = currency || state.cart.customer_id;
    if (!state.key || !hasNextCart) return giveUp(state, leaveCart(problem, state.key), problem);
    // An expired cart accepted none of the commands, so they move to the new cart. An erased or merged cart may have
    // accepted them, and their units may already have been sold, so they are rejected.
    return settle(state, leaveCart(problem.type === '/problems/cart-expired' ? undefined : problem));
  };

  /** Stores a change, and reports that no cart is available. The cart is not read again until the page asks for it. */
  const giveUp = async (state: State, change: Change, problem: Problem): Promise<void> => {
    stale = false;
    await settle(state, change);
    onAttempt(false, problem);
  };

  // The loop that runs the steps.
  let running: Promise<void> | undefined;
  let endPause: (() => void) | undefined;
  /** The callbacks of `flush`. */
  const waiting: (() => void)[] = [];

  const pause = (ms: number) =>
    new Promise((resolve) => {
      endPause = () => resolve(clearTimeout(timer));
      const timer = setTimeout(endPause, ms);
    });

  const release = () => waiting.splice(0).forEach((resolve) => resolve());

  const run = async () => {
    while (due && !signal.aborted) {
      due = false;
      try {
        await withSenderLock(name, step);
        streak.failedSteps = 0;
      } catch (error) {
        retryAfter = (error as Failure | undefined)?.retryAfter;
        stale = true;
        due = true;
        onAttempt(true);
        release();
        const delay = retryAfter ? withJitter(retryAfter) : backoff(streak.failedSteps, maxBackoff);
        if (!retryAfter) streak.failedSteps++;
        if (!signal.aborted) await pause(delay);
        retryAfter = 0;
      }
    }
    running = undefined;
    release();
  };

  /** Wakes the sender after the state has changed, and resolves once it has stopped. */
  const send = () => {
    due = true;
    running ??= run();
    return running;
  };

  /** Cuts a backoff short, and resolves once the sender has no more work, has failed, or must wait for `Retry-After`. */
  const flush = () =>
    new Promise<void>((resolve) => {
      if (retryAfter || signal.aborted) return resolve();
      waiting.push(resolve);
      endPause?.();
      void send();
    });

  /** Applies the snapshot from an event, or reads the cart again if there is none. */
  const refresh = (event?: Snapshot) => {
    // A snapshot can replace a newer one that is still waiting, as when a quote is slow. Only a read can then decide.
    const mayBeOlder = event && latestEvent && latestEvent.context !== event.context && latestEvent.cart.updated_at >= event.cart.updated_at;
    if (!event || mayBeOlder) stale = true;
    latestEvent = event ?? latestEvent;
    return flush();
  };

  globalThis.addEventListener?.('online', flush, { signal });
  signal.addEventListener('abort', () => {
    endPause?.();
    release();
  });
  return { send, flush, refresh };
}
