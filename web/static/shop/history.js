// @ts-check
// Why a cart is as it is: its history, and what that says about one line.
import { read } from '../lib/api.js';

/**
 * @typedef {object} HistoryEvent
 * @property {string} id
 * @property {string} node
 * @property {string} region
 * @property {string} at
 * @property {'create' | 'add' | 'set' | 'decrement' | 'remove' | 'clear' | 'retry' | 'code' | 'update' | 'erase'} kind
 * @property {'login' | 'sale'} [cause] where no shopper asked for it
 * @property {string | null} line_item_id null for the whole cart
 * @property {number} quantity
 * @property {string[]} after the latest events that its author had seen
 * @property {string[]} cancelled_by
 * @property {string | null} alias_of
 * @property {boolean} counts
 * @property {number} quantity_after of the line, when this event and all before it are merged
 * @property {Record<string, number>} seen by region, after how many ms it had the event
 *
 * @typedef {object} Receipt of the last time that regions changed the cart without knowing of each other
 * @property {string[]} events
 * @property {{ line_item_id: string, sku: string, before: number, after: number, reason: string, last_save: number }[]} lines
 * @property {string} last_save the region that wrote last
 *
 * @typedef {{ line_item_id: string, sku: string, quantity: number, sentence: string }} HistoryLine
 * @typedef {{ earlier: number, events: HistoryEvent[], lines: HistoryLine[], receipt: Receipt | null }} History events stand after all that their
 *   authors had seen; `earlier` is how many came before, of which nothing more is known
 *
 * @typedef {object} Step an event that changed the quantity of a line; others are meant by their places among the steps
 * @property {HistoryEvent} event
 * @property {Set<number>} seen all that its author had seen
 * @property {number[]} parents the latest of them
 * @property {number[]} missed those from before that its author had not seen
 * @property {number[]} takers those that took its units out
 */

/** As a region knows it, or all together. @returns {Promise<History>} */
export const historyOf = (/** @type {string} */ cart, region = '') => read(`/demo/carts/${cart}/history${region && `?region=${region}`}`);

/** What happened to one line. @returns {Step[]} */
export function stepsOf(/** @type {History} */ { events }, /** @type {string} */ line) {
  /** What each author had seen, of all lines. @type {Map<string, Set<string>>} */
  const seenBy = new Map();
  for (const { id, after } of events) seenBy.set(id, new Set(after.flatMap((parent) => [parent, ...(seenBy.get(parent) ?? [])])));

  const own = events.filter(({ line_item_id, kind }) => line_item_id === line && kind !== 'update');
  const places = new Map(own.map(({ id }, place) => [id, place]));
  /** @type {Step[]} */
  const steps = [];
  for (const event of own) {
    const earlier = steps.map((_, place) => place);
    const seen = new Set(earlier.filter((place) => seenBy.get(event.id)?.has(own[place].id)));
    const parents = [];
    const covered = new Set();
    for (const place of [...seen].reverse()) {
      if (covered.has(place)) continue;
      parents.push(place);
      for (const before of steps[place].seen) covered.add(before);
    }
    steps.push({
      event, seen, parents,
      missed: earlier.filter((place) => !seen.has(place)),
      takers: event.cancelled_by.flatMap((id) => places.get(id) ?? []),
    });
  }
  return steps;
}
