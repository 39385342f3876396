// What the elements and the server library take from a shopping agent's link.
import { findLine } from './lines.js';
import type { CurrentCart, Line } from './types.js';

/** Returns the linked lines of which `own` has fewer units. Raising only those keeps a second visit from doubling anything. */
export const linesToRaise = <L extends Line & { quantity: number }>(own: CurrentCart, linked: L[]): L[] =>
  linked.filter((line) => line.quantity > (findLine(own, line)?.quantity ?? 0));
