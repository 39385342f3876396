// What is stored of a cart, and how it changes. There is no I/O here.
//
// A command other than an add must take off only what its user saw: a snapshot, with the queue laid over it. For a node,
// a command has seen the request's context and the operations before it in the request, replayed ones included. So such a
// command keeps its context, and moves on to a later one only if that holds no news of its line. Otherwise it is sent
// under the old one, behind replays of the commands that were acknowledged meanwhile.
import { lineKey, overlay, touches } from './overlay.js';
import type { CartKey, Command, CurrentCart, Problem, Refusal, Snapshot } from './types.js';

/** How many operations a request may have. */
export const maxOperations = 100;

/** How long a cart is sure to remember an operation's id, in ms. */
const retryWindow = 48 * 3600_000;

export interface Entry {
  command: Command;
  /** When the command was made, or the oldest of its replays. */
  at: number;
  context: string;
  /** The acknowledged commands that its user saw and that its context lacks. */
  replays: Command[];
}

export interface State {
  key?: CartKey;
  /** The last answer and its context, or the currency alone. */
  cart: Partial<CurrentCart>;
  context: string;
  queue: Entry[];
  /** Recent refusals: one tab may get the answer that another one waits for. */
  refused: (Refusal & { at: number; round: number })[];
  /** Counts the changes that senders made. Within a round the queue only grows. */
  round: number;
  /** The customer was erased, and has not logged in since. */
  erased?: boolean;
}

export const initial = (key?: CartKey, currency?: string): State => ({ key, cart: { currency }, context: '', queue: [], refused: [], round: 0 });

/** A change of the state: it returns the fields that differ, or nothing. */
export type Change = (state: State) => Partial<State> | undefined;

/** A command that is not stored yet, with what its tab showed when it was made. */
export interface Draft {
  command: Command;
  state: State;
  pending: Command[];
}

export const commandsOf = (entries: { command: Command }[]) => entries.map((entry) => entry.command);

// A time far ahead means that the clock was set back, so the age is unknown.
const recent = (entry: { at: number }) => Math.abs(Date.now() - entry.at) < retryWindow;

/** Their tab may be behind the store, as when a dialog held it up: what it showed as pending may be acknowledged by now. */
export function enqueue(state: State, drafts: Draft[]): State {
  const unacknowledged = new Set([...state.queue, ...state.refused, ...drafts].map((entry) => entry.command.operation_id));
  const entries = drafts.map(({ command, state: shown, pending }): Entry => {
    const entry = { command, at: Date.now(), context: state.context, replays: [] };
    if (command.type === 'add' || shown.key?.id !== state.key?.id) return entry;
    return { ...entry, context: shown.context, replays: pending.filter((earlier) => !unacknowledged.has(earlier.operation_id) && touches(command, earlier)) };
  });
  return { ...state, queue: [...state.queue, ...entries] };
}

/** Whether it is too late for an entry: its id may be forgotten, or what its user saw fits no request any more. */
export const expired = (entry: Entry) => !recent(entry) || entry.replays.length >= maxOperations;

/** The first commands, up to limit, that can share a request, with the replays before them. Adds go under any context. */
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

/** Whether two carts are equal in the lines that a command is about. */
export const sameLines = (command: Command, a: Partial<CurrentCart>, b: Partial<CurrentCart>) => quantities(command, a) === quantities(command, b);

/** The first count commands are durable, and answer is the cart after them. */
export const acknowledge = (count: number, answer: Snapshot): Change => (state) => {
  const done = state.queue.slice(0, count);
  const expected = overlay(state.cart, commandsOf(done));
  const queue = state.queue.slice(count).map((entry) => {
    if (entry.command.type === 'add') return entry;
    const seen = done.filter((earlier) => touches(entry.command, earlier.command));
    const replays = [...entry.replays, ...commandsOf(seen)];
    const noNews = entry.context === state.context && sameLines(entry.command, expected, answer.cart);
    // A decrement takes off no more than its quantity, so it need not expire where its replays fit no request.
    return noNews || (entry.command.type === 'decrement' && replays.length >= maxOperations)
      ? { ...entry, context: answer.context, replays: [] }
      : { ...entry, replays, at: Math.min(entry.at, ...seen.map((earlier) => earlier.at)) };
  });
  return { ...answer, queue };
};

/** Takes the commands from start up to end out of the queue, for all tabs to report. */
export const refuse = (start: number, end: number, problem: Problem): Change => (state) => ({
  queue: [...state.queue.slice(0, start), ...state.queue.slice(end)],
  refused: [...state.refused.filter(recent), ...commandsOf(state.queue.slice(start, end)).map((command) => ({ command, at: Date.now(), problem, round: state.round }))],
});

/** The queue goes on with a cart that was just made. */
export const begin = (key: CartKey, answer: Snapshot): Change => (state) => ({
  ...answer,
  key,
  queue: state.queue.map((entry) => ({ ...entry, context: answer.context, replays: [] })),
});
