// @ts-check
// Reads a cart's event history, and builds the causal graph of one line.
import { read } from '../lib/api.js';

/**
 * @typedef {object} HistoryEvent
 * @property {string} id
 * @property {string} node
 * @property {string} region
 * @property {string} at
 * @property {'create' | 'add' | 'set' | 'decrement' | 'remove' | 'clear' | 'retry' | 'code' | 'update' | 'erase'} kind
 * @property {'login' | 'sale'} [cause] set if the event was not a shopper's edit
 * @property {string | null} line_item_id null for the whole cart
 * @property {number} quantity
 * @property {string[]} after the latest events that its author had seen
 * @property {string[]} cancelled_by
 * @property {string | null} alias_of
 * @property {boolean} counts
 * @property {number} quantity_after the line's quantity after merging this and all earlier events
 * @property {Record<string, number>} seen the event's replication delay in ms, by region
 *
 * @typedef {object} Receipt describes the latest concurrent changes
 * @property {string[]} events
 * @property {{ line_item_id: string, sku: string, before: number, after: number, reason: string, last_save: number }[]} lines
 * @property {string} last_save the region that wrote last
 *
 * @typedef {{ line_item_id: string, sku: string, quantity: number, sentence: string }} HistoryLine
 *
 * @typedef {object} History
 * @property {number} earlier counts older events that are no longer available
 * @property {HistoryEvent[]} events in causal order
 * @property {HistoryLine[]} lines
 * @property {Receipt | null} receipt
 * @property {{ id: string, region: string } | null} last_write the latest write of a shopper, which the map can follow
 *
 * @typedef {object} Step an event that changed the quantity of a line; it refers to other steps by index
 * @property {HistoryEvent} event
 * @property {Set<number>} seen its causal ancestors
 * @property {number[]} parents its direct ancestors
 * @property {number[]} missed earlier steps that were concurrent with it
 * @property {number[]} takers the steps that canceled its units
 */

/**
 * Reads the history known to one region, or to all regions if `region` is ''.
 * @returns {Promise<History>}
 */
export const historyOf = (/** @type {string} */ cart, region = '') => read(`/demo/carts/${cart}/history${region && `?region=${region}`}`);

/**
 * Returns the events that changed a line's quantity, with their causal relations.
 * @returns {Step[]}
 */
export function stepsOf(/** @type {History} */ { events }, /** @type {string} */ line) {
  /**
   * The causal ancestors of each event, across all lines.
   * @type {Map<string, Set<string>>}
   */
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
