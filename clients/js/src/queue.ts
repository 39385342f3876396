// The stored state of a cart, and pure functions that update it.
//
// A command other than an add must remove only the units that the shopper saw: a snapshot with the queue applied to it.
// A node considers a command to have observed the request's context and all earlier operations in the request,
// including replayed ones. Each such command therefore keeps the context in which it was made, and advances to a later
// context only if no other device has changed its line. Otherwise it is sent with the old context, after replays of the
// commands that were acknowledged in the meantime.
//
// Tabs that run an older release share this state. They keep fields that they do not know, but send everything in
// `queue` as operations and everything in `edits` as a change to the cart, so new kinds of commands need a list of their own.
import { isLineEdit, withoutOverridden } from './line-edits.js';
import { isEdit, lineKey, overlay, touches } from './overlay.js';
import type { CartKey, Command, CurrentCart, Preview, Problem, Refusal, Snapshot } from './types.js';

/** The maximum number of operations in one request. */
export const maxOperations = 100;

export interface Entry {
  command: Command;
  /** When the command or its oldest replay was created, in Unix ms. */
  at: number;
  context: string;
  /** Acknowledged commands that the shopper saw but that `context` does not include. */
  replays: Command[];
  preview?: Preview;
}

/** A queued change to a discount code, another field of the cart or a line's metadata. Each is sent in a request of its own. */
export interface Edit {
  command: Command;
  /** When the command was created, in Unix ms. */
  at: number;
  /** The id of the edit's cart, if that exists yet. An older release leaves edits behind when it switches carts. */
  cart?: string;
  /** Set for an edit of a guest's line. It still applies after a login, which moves the line to the customer's cart. */
  ofGuestLine?: boolean;
  /** Replaces the operation id in the request, if the command has changed since it was queued. */
  idempotencyKey?: string;
}

export interface State {
  key?: CartKey;
  /** The cart from the last response, or only the currency if there has been none. */
  cart: Partial<CurrentCart>;
  context: string;
  queue: Entry[];
  edits?: Edit[];
  lineEdits?: Edit[];
  /** Recently rejected commands. They are stored because one tab may receive the response that another tab awaits. */
  refused: (Refusal & { at: number; round: number })[];
  /** Incremented each time a sender updates the state. Within a round, the queue and edits only grow. */
  round: number;
  /** Set if the customer was erased and has not logged in since. */
  erased?: boolean;
  /** The id in the last `key` option, or '' if there has been none. Older releases did not record it. */
  given?: string;
  /** The customer cart's id, and the name that the credentials had for its customer. */
  owner?: { cart: string; subject?: string };
  /** The lines that were read before a login's merge, and the guest cart's id and context at that time. */
  beforeMerge?: { id: string; context: string; customer?: CurrentCart['line_items']; guest?: CurrentCart['line_items'] };
  /** The checkouts of a guest cart that were not canceled, latest first, and those among them that leave lines out. */
  checkouts?: { cart: string; ids: string[]; partial?: string[] };
  /**
   * For a guest cart with checkouts, its number of units when last seen, and the checkouts after whose sale the buyer's
   * details were deleted. Without `units`, a sale may have happened. The checkouts in `ended` were last seen expired or gone.
   */
  sales?: { cart: string; units?: number; handled: string[]; ended?: string[] };
  /** The id of a guest cart that has opened a reminder link. It stays in use after a purchase, or the link would work again. */
  linked?: string;
  /** The key and checkouts of the cart that a guest left after a purchase, and the time of leaving in Unix ms. */
  receipt?: { key: CartKey; ids: string[]; at: number };
  /** For each kind of request that an overloaded node refused, the end of its `Retry-After` in Unix ms. */
  retryAt?: Record<string, number>;
  /** The context of a guest cart that the nodes cannot find, and when that was first noticed, in Unix ms. */
  unreachable?: { context: string; since: number };
}

export const initial = (key?: CartKey, currency?: string): State =>
  ({ key, cart: { currency }, context: '', queue: [], refused: [], round: 0, given: key?.id ?? '' });

/** A state update. It returns the changed fields, or undefined if there are none. */
export type Change = (state: State) => Partial<State> | undefined;

/** A command that is not stored yet, with the state and pending commands that its tab showed at the time. */
export interface Draft {
  command: Command;
  preview?: Preview;
  state: State;
  pending: Command[];
  /** Set if the page was left before the command was stored. The Back button can resume the write much later. */
  interrupted?: boolean;
}

export const commandsOf = (entries: { command: Command }[]) => entries.map((entry) => entry.command);

export const editsOf = ({ lineEdits = [], edits = [] }: State) => [...lineEdits, ...edits];

/** Returns the fields of the state that store `edits`. */
export const storeEdits = (edits: Edit[]) => ({ lineEdits: edits.filter(isLineEdit), edits: edits.filter((edit) => !isLineEdit(edit)) });

/** Dequeues an edit that is done. */
export const finishEdit = (state: State, done?: Edit) =>
  storeEdits(editsOf(state).filter(({ command }) => command.operation_id !== done?.command.operation_id));

export const salesOf = ({ sales, key }: State) => (sales?.cart === key?.id ? sales : undefined);

export const pendingOf = (state: State) => [...state.queue, ...editsOf(state)];

/** Reports whether an entry is an edit that was made for another cart. */
export function isStray(entry: Omit<Edit, 'at'>, { key, cart }: State): boolean {
  const followsLogin = entry.ofGuestLine && cart.customer_id;
  return !!entry.cart && entry.cart !== key?.id && !followsLogin;
}

// A cart is guaranteed to remember an operation id for 48 hours. A timestamp far in the future means that the clock was
// set back, so the age is unknown.
export const recent = (entry: { at: number }) => Math.abs(Date.now() - entry.at) < 48 * 3600_000;

/**
 * Appends drafts to the queue and the edits. Their tab may be behind the store, for example after a dialog blocked it. Commands that
 * the tab showed as pending but that have since been acknowledged become replays.
 */
export function enqueue(state: State, drafts: Draft[]): State {
  const unacknowledged = new Set([...state.queue, ...state.refused, ...drafts].map((entry) => entry.command.operation_id));
  const entryOf = ({ command, preview, state: shown, pending }: Draft): Entry => {
    const entry = { command, preview, at: Date.now(), context: state.context, replays: [] };
    if (command.type === 'add' || shown.key?.id !== state.key?.id) return entry;
    const replays = pending.filter((earlier) => !isEdit(earlier) && !unacknowledged.has(earlier.operation_id) && touches(command, earlier));
    return { ...entry, context: shown.context, replays };
  };
  const editOf = ({ command, state: shown }: Draft): Edit => {
    const edit = { command, at: Date.now(), cart: (shown.key ?? state.key)?.id };
    const ofGuestLine = isLineEdit(edit) && shown.cart.id && !shown.cart.customer_id;
    return ofGuestLine ? { ...edit, ofGuestLine: true } : edit;
  };

  const queue = [...state.queue];
  let edits = editsOf(state);
  for (const draft of drafts) {
    if (isEdit(draft.command)) {
      edits.push(editOf(draft));
      continue;
    }
    queue.push(entryOf(draft));
    if (!edits.some(isLineEdit)) continue;
    const cart = overlay(state.cart, queue);
    edits = edits.map((edit) => withoutOverridden(edit, draft.command, cart));
  }
  return { ...state, queue, ...storeEdits(edits) };
}

/**
 * Reports whether an entry can no longer be sent safely, because the cart may have forgotten its operation id or its
 * replays no longer fit in one request.
 */
export const expired = (entry: Entry) => !recent(entry) || entry.replays.length >= maxOperations;

/** Commands that can share a request. */
export interface Batch {
  /** The acknowledged commands that must precede `commands`. */
  replays: Command[];
  commands: Command[];
  /** The context that the commands need. It is undefined if all are adds, which can be sent with any context. */
  context?: string;
}

/** Returns up to `limit` commands from the head of the queue. */
export function nextBatch(queue: Entry[], limit: number): Batch {
  const replays = queue[0]?.replays ?? [];
  const commands: Command[] = [];
  let context: string | undefined;
  for (const entry of queue.slice(0, Math.min(limit, maxOperations - replays.length))) {
    const needsOwnReplays = commands.length > 0 && entry.replays.length > 0;
    if (expired(entry) || needsOwnReplays) break;
    if (entry.command.type !== 'add') {
      context ??= entry.context;
      if (entry.context !== context) break;
    }
    commands.push(entry.command);
  }
  return { replays, commands, context };
}

const quantities = (command: Command, { line_items = [] }: Partial<CurrentCart>) =>
  JSON.stringify(line_items.filter((line) => touches(command, line)).map((line) => lineKey(line) + line.quantity).sort());

/** Reports whether two carts have the same quantities in all lines that `command` affects. */
export const sameLines = (command: Command, a: Partial<CurrentCart>, b: Partial<CurrentCart>) => quantities(command, a) === quantities(command, b);

/**
 * Dequeues the first `count` commands, which are now durable, and stores the resulting cart. Each remaining command
 * other than an add either advances to the new context or records the dequeued commands as replays.
 */
export const acknowledge = (count: number, snapshot: Snapshot): Change => (state) => {
  const done = state.queue.slice(0, count);
  const expected = overlay(state.cart, done);
  const queue = state.queue.slice(count).map((entry) => {
    if (entry.command.type === 'add') return entry;
    const seen = done.filter((earlier) => touches(entry.command, earlier.command));
    const replays = [...entry.replays, ...commandsOf(seen)];
    const unchanged = entry.context === state.context && sameLines(entry.command, expected, snapshot.cart);
    // A decrement removes at most its own quantity, so it can advance instead of expiring if its replays do not fit.
    return unchanged || (entry.command.type === 'decrement' && replays.length >= maxOperations)
      ? { ...entry, context: snapshot.context, replays: [] }
      : { ...entry, replays, at: Math.min(entry.at, ...seen.map((earlier) => earlier.at)) };
  });
  return { ...snapshot, queue, unreachable: undefined };
};

/** Moves entries from the queue and the edits to the rejected list, so that every tab reports them. */
export const reject = (entries: { command: Command }[], problem: Problem) => (state: State) => {
  const ids = new Set(entries.map(({ command }) => command.operation_id));
  const kept = ({ command }: { command: Command }) => !ids.has(command.operation_id);
  // The list outlives a logout, so it omits the fields of an update, which are personal data.
  const refused = entries.map(({ command: { changes, ...command } }) => ({ command, at: Date.now(), problem, round: state.round }));
  return { queue: state.queue.filter(kept), ...storeEdits(editsOf(state).filter(kept)), refused: [...state.refused.filter(recent), ...refused] };
};

/** Moves all pending commands to another cart, or to the next cart if `key` is undefined. */
export const attachCart = (key: CartKey | undefined, { cart, context }: Pick<State, 'cart' | 'context'>) => (state: State) => ({
  key,
  cart,
  context,
  unreachable: undefined,
  queue: state.queue.map((entry) => ({ ...entry, context, replays: [] })),
  ...storeEdits(editsOf(state).map((edit) => ({ ...edit, cart: key?.id }))),
});

/**
 * Forgets the cart, and continues with `key` if there is one. Pending commands are rejected with `problem`, or kept for
 * the next cart if there is no problem.
 */
export const leaveCart = (problem?: Problem, key?: CartKey) => (state: State) => {
  const rest = { ...state, owner: undefined, ...(problem && reject(pendingOf(state), problem)(state)) };
  return { ...rest, ...attachCart(key, initial(key, state.cart.currency))(rest) };
};

export const cartReplaced: Problem = { type: '/problems/cart-replaced', detail: 'The cart was replaced.' };

/** Makes a change start a new round, so that the response to any request in flight is discarded. */
export const nextRound = (change: Change): Change => (state) => {
  const changed = change(state);
  return changed && { ...changed, round: state.round + 1 };
};

/** Rejects the interrupted drafts for a cart that the browser has left since, as at a logout. */
export function rejectOutdated(state: State, drafts: Draft[]): State {
  const outdated = drafts.filter(({ interrupted, state: { key } }) => interrupted && key && key.id !== state.key?.id);
  return outdated.length ? { ...state, ...nextRound(reject(outdated, cartReplaced))(state) } : state;
}
