// The stored state of a cart, and pure functions that update it.
//
// A command other than an add must remove only the units that the shopper saw: a snapshot with the queue applied to it.
// A node considers a command to have observed the request's context and all earlier operations in the request,
// including replayed ones. Each such command therefore keeps the context in which it was made, and advances to a later
// context only if no other device has changed its line. Otherwise it is sent with the old context, after replays of the
// commands that were acknowledged in the meantime.
import { lineKey, overlay, touches } from './overlay.js';
import type { CartKey, Command, CurrentCart, Problem, Refusal, Snapshot } from './types.js';

/** The maximum number of operations in one request. */
export const maxOperations = 100;

/** How long a cart is guaranteed to remember an operation id, in ms. */
const retryWindow = 48 * 3600_000;

export interface Entry {
  command: Command;
  /** When the command or its oldest replay was created, in Unix ms. */
  at: number;
  context: string;
  /** Acknowledged commands that the shopper saw but that `context` does not include. */
  replays: Command[];
}

export interface State {
  key?: CartKey;
  /** The cart from the last response, or only the currency if there has been none. */
  cart: Partial<CurrentCart>;
  context: string;
  queue: Entry[];
  /** Recently rejected commands. They are stored because one tab may receive the response that another tab awaits. */
  refused: (Refusal & { at: number; round: number })[];
  /** Incremented each time a sender updates the state. Within a round, the queue only grows. */
  round: number;
  /** Set if the customer was erased and has not logged in since. */
  erased?: boolean;
}

export const initial = (key?: CartKey, currency?: string): State => ({ key, cart: { currency }, context: '', queue: [], refused: [], round: 0 });

/** A state update. It returns the changed fields, or undefined if there are none. */
export type Change = (state: State) => Partial<State> | undefined;

/** A command that is not stored yet, with the state and pending commands that its tab showed at the time. */
export interface Draft {
  command: Command;
  state: State;
  pending: Command[];
}

export const commandsOf = (entries: { command: Command }[]) => entries.map((entry) => entry.command);

// A timestamp far in the future means that the clock was set back, so the age is unknown.
const recent = (entry: { at: number }) => Math.abs(Date.now() - entry.at) < retryWindow;

/**
 * Appends drafts to the queue. Their tab may be behind the store, for example after a dialog blocked it. Commands that
 * the tab showed as pending but that have since been acknowledged become replays.
 */
export function enqueue(state: State, drafts: Draft[]): State {
  const unacknowledged = new Set([...state.queue, ...state.refused, ...drafts].map((entry) => entry.command.operation_id));
  const entries = drafts.map(({ command, state: shown, pending }): Entry => {
    const entry = { command, at: Date.now(), context: state.context, replays: [] };
    if (command.type === 'add' || shown.key?.id !== state.key?.id) return entry;
    return { ...entry, context: shown.context, replays: pending.filter((earlier) => !unacknowledged.has(earlier.operation_id) && touches(command, earlier)) };
  });
  return { ...state, queue: [...state.queue, ...entries] };
}

/**
 * Reports whether an entry can no longer be sent safely, because the cart may have forgotten its operation id or its
 * replays no longer fit in one request.
 */
export const expired = (entry: Entry) => !recent(entry) || entry.replays.length >= maxOperations;

/**
 * Returns up to `limit` commands from the head of the queue that can share a request, with the replays that must
 * precede them and the context to send. Adds can be sent with any context.
 */
export function nextBatch(queue: Entry[], limit: number): [replays: Command[], commands: Command[], context?: string] {
  const replays = queue[0]?.replays ?? [];
  const commands: Command[] = [];
  let context: string | undefined;
  for (const entry of queue.slice(0, Math.min(limit, maxOperations - replays.length))) {
    if (expired(entry) || (commands.length && entry.replays.length)) break;
    if (entry.command.type !== 'add' && entry.context !== (context ??= entry.context)) break;
    commands.push(entry.command);
  }
  return [replays, commands, context];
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
  const expected = overlay(state.cart, commandsOf(done));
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
  return { ...snapshot, queue };
};

/** Moves the commands in [start, end) from the queue to the rejected list, so that every tab reports them. */
export const rejectCommands = (start: number, end: number, problem: Problem): Change => (state) => ({
  queue: [...state.queue.slice(0, start), ...state.queue.slice(end)],
  refused: [...state.refused.filter(recent), ...commandsOf(state.queue.slice(start, end)).map((command) => ({ command, at: Date.now(), problem, round: state.round }))],
});

/** Moves the queue to a newly created cart. */
export const attachCart = (key: CartKey, snapshot: Snapshot): Change => (state) => ({
  ...snapshot,
  key,
  queue: state.queue.map((entry) => ({ ...entry, context: snapshot.context, replays: [] })),
});
