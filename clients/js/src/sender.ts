// Sends queued commands to cartd and stores the returned cart, one request at a time.
//
// Every tab has a sender, so the queue keeps draining if a tab dies. The lock only avoids duplicate requests and is not
// needed for correctness: operation ids make each command count once, and only the first response in a round is stored.
import {
  acknowledge, attachCart, cartReplaced, editsOf, expired, isStray, leaveCart, maxOperations, nextBatch, pendingOf, recent, reject,
  type Change, type Edit, type Entry, type State,
} from './queue.js';
import { backoff, bodyOf, contextOf, errorOf, withJitter, type CartRequest, type Failure, type Requester } from './request.js';
import { withLock } from './store.js';
import type { Cart, Command, Problem, Snapshot } from './types.js';

const noCart: Problem = { type: '/problems/cart-not-found', detail: 'There is no cart.' };

/** Returns the request that applies an edit. */
const editRequest = ({ type, operation_id, code, changes }: Command): CartRequest =>
  type === 'update'
    ? { method: 'PATCH', operation_id, body: changes }
    : { method: type === 'apply_code' ? 'PUT' : 'DELETE', operation_id, path: `/discount-codes/${encodeURIComponent(code!)}` };

const operationsRequest = (operations: Command[]): CartRequest => ({ method: 'POST', path: '/operations', body: { operations } });

interface SenderOptions {
  request: Requester;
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

export function createSender({ request, name, currency, lazy, signal, hasCart, access, onAttempt }: SenderOptions) {
  /**
   * The number of consecutive `context-unavailable` responses after which the context is considered lost, as happens when
   * a backup is restored.
   */
  const contextAttempts = 5;

  /** The number of consecutive rejections by a proxy after which the sender checks whether a command is the cause. */
  const proxyAttempts = 3;

  // These are variables because the names of an object's properties would take the minified core beyond its size limit.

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
  /** The number of consecutive steps that failed. */
  let failures = 0;
  /** The number of consecutive `context-unavailable` responses. */
  let unavailable = 0;
  /** The number of consecutive rejections by a proxy. */
  let blocked = 0;
  /** A context that the nodes keep rejecting. */
  let lostContext: string | undefined;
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
    if (edit && isStray(edit, key)) return settle(state, reject([edit], cartReplaced));

    stale = false;
    const wantsCart = pending.length || !lazy;
    const getsCart = key || (wantsCart && currency) || (await hasCart?.());
    if (!getsCart) {
      if (pending.length) await settle(state, reject(pending, noCart));
      return onAttempt(false, wantsCart ? noCart : undefined);
    }
    return exchange(state, edit);
  };

  /** Sends the next request, which creates the cart, changes it or reads it, and handles the response. */
  const exchange = async (state: State, edit?: Edit): Promise<unknown> => {
    const { key, queue } = state;
    const [replays, commands, context = state.context === lostContext ? '' : state.context] = nextBatch(key ? queue : [], limit);
    /** The entries whose commands this request carries. */
    const sent = key && edit ? [edit] : queue.slice(0, commands.length);
    const next = !key ? { method: 'POST', body: { currency } }
      : edit ? editRequest(edit.command)
      : sent.length ? operationsRequest([...replays, ...commands])
      : { method: 'GET' };

    const response = await request({ ...next, key, context }, failures);
    const { status } = response;
    const body = await bodyOf(response);
    const { token, ...shown }: Cart & { token?: string } = body.cart ?? body;
    const rejectedByProxy = !body.type && status >= 400 && status < 500 && status !== 408 && status !== 429;
    unavailable = body.type === '/problems/context-unavailable' ? unavailable + 1 : 0;
    blocked = rejectedByProxy ? blocked + 1 : 0;
    if (shown.line_items) { // Check the body: a 200 may come from a captive portal, or the response may be truncated.
      const snapshot = { cart: shown, context: contextOf(response) };
      const dequeue: Change = (now) => ({ ...acknowledge(commands.length, snapshot)(now), edits: editsOf(now).slice(edit ? 1 : 0) });
      await settle(state, key ? dequeue : attachCart({ id: shown.id, token }, snapshot));
      return onAttempt(false);
    }
    return handleFailure(state, edit, sent, replays, context, response, body);
  };

  /** Decides whether a failed request is repeated at once, is retried after a delay, or ends in a rejection. */
  const handleFailure = async (
    state: State, edit: Edit | undefined, sent: (Entry | Edit)[], replays: Command[], context: string, response: Response, problem: Problem,
  ): Promise<unknown> => {
    const { key } = state;
    const { status } = response;
    stale = due = true;
    // A slow or broken connection can cut off the request body. Older nodes say so only in this fixed text.
    const truncated = problem.body_incomplete || problem.detail === 'The body ended early.';
    if (truncated) { // The commands are not at fault, and a smaller batch may arrive in time.
      limit = sent.length >> 1 || 1;
      throw errorOf(problem, response);
    }
    const unreadable = status === 400 || status === 431;
    const contextIsLost = unreadable || unavailable >= contextAttempts;
    if (context && context !== lostContext && contextIsLost) {
      lostContext = context;
      return;
    }
    const final = status === 413
      || (problem.type && status < 500 && status !== 429)
      || ((unreadable || unavailable) && context === lostContext)
      // An upgrade can take hours, and a waiting edit would prevent a checkout for that long.
      || (edit?.command.type === 'update' && problem.type === '/problems/upgrade-pending')
      // A proxy may be blocking all requests. The commands are the cause only if an empty batch reaches a node.
      || (sent.length && blocked >= proxyAttempts && (await bodyOf(await request({ ...operationsRequest([]), key }))).type);
    if (!final) throw errorOf(problem, response);

    const gone = status === 410 || problem.type === '/problems/cart-not-found';
    if (gone && key && (currency || state.cart.customer_id)) {
      // An expired cart accepted none of the commands, so they move to the new cart. An erased or merged cart may have
      // accepted them, and their units may already have been sold, so they are rejected.
      return settle(state, leaveCart(problem.type === '/problems/cart-expired' ? undefined : problem));
    }
    if (gone || !sent.length) {
      stale = false;
      await settle(state, gone ? leaveCart(problem, key) : reject(pendingOf(state), problem));
      return onAttempt(false, problem);
    }

    // If the problem does not point to a command, as with 413, halve the batch until the command is isolated or the
    // batch is small enough.
    const culprit = sent[sent.length > 1 ? Number(problem.errors?.[0]?.pointer.split('/')[2]) - replays.length : 0];
    limit = culprit ? maxOperations : sent.length >> 1;
    if (culprit) return settle(state, reject([culprit], problem));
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
        await withLock(name, step);
        failures = 0;
      } catch (error) {
        retryAfter = (error as Failure | undefined)?.retryAfter;
        stale = due = true;
        onAttempt(true);
        release();
        if (!signal.aborted) await pause(retryAfter ? withJitter(retryAfter) : backoff(failures++, 10_000));
        retryAfter = 0;
      }
    }
    running = undefined;
    release();
  };

  /** Wakes the sender after the state has changed, and resolves once it has stopped. */
  const send = () => {
    due = true;
    return (running ??= run());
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
