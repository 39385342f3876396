// @ts-check
// Describes history events in words.
import { html } from '../vendor/html.js';
import { hue } from '../lib/badge.js';
import { regionOf, state } from '../lib/demo.js';
import { capital, signed } from '../lib/format.js';

/** @import { HistoryEvent } from './history.js' */

export const changesQuantity = (/** @type {HistoryEvent} */ { line_item_id, kind }) => line_item_id !== null && kind !== 'update';

/**
 * Returns an event's verb phrase, noun and short sign.
 * @returns {[did: string, name: string, sign: string]}
 */
function wordsFor(/** @type {HistoryEvent} */ { kind, cause, quantity: n }) {
  if (cause === 'sale') return [`sold ${n}`, 'sale', 'sold'];
  if (kind === 'remove' || kind === 'clear') return [kind === 'clear' ? 'cleared the cart' : 'removed it', 'removal', '×'];
  if (kind === 'retry') return ['got the same request again', 'retry', 'retry'];
  if (kind === 'decrement') return [`took off ${n}`, `−${n}`, `−${n}`];
  if (cause === 'login') return [`got ${n} with a login`, 'login', `+${n}`];
  return kind === 'set' ? [`set it to ${n}`, `set to ${n}`, `=${n}`] : [`added ${n}`, `+${n}`, `+${n}`];
}

/** Describes an event as a sentence: "The United States added 1". */
export const did = (/** @type {HistoryEvent} */ event) => `${capital(regionOf(event.region).place)} ${wordsFor(event)[0]}`;

/** Describes an event as a noun phrase: "the removal in Europe". */
export const nameOf = (/** @type {HistoryEvent} */ event) => `the ${wordsFor(event)[1]} in ${regionOf(event.region).place}`;

/** Returns an event's short sign: "+1". */
export const signOf = (/** @type {HistoryEvent} */ event) => wordsFor(event)[2];

/** Summarizes the net effect of a line's events: "+2", "set to 5, then −1". */
export function summary(/** @type {HistoryEvent[]} */ events) {
  let start = '';
  let by = 0;
  for (const { kind, cause, quantity } of events) {
    if (kind === 'remove' || kind === 'clear') [start, by] = ['removed', 0];
    else if (kind === 'set' && !cause) [start, by] = [`set to ${quantity}`, 0];
    else if (kind !== 'retry') by += kind === 'decrement' ? -quantity : quantity;
  }
  return [start, by && signed(by)].filter(Boolean).join(', then ') || 'changed';
}

/** Renders a sentence with each region's name in its color. */
export function withNames(/** @type {string} */ sentence) {
  const names = new Map(state.peek()?.regions.map(({ title, name }) => [title, name]));
  return capital(sentence).split(new RegExp(`(${[...names.keys()].join('|')})`)).map((part, i) =>
    (i % 2 === 1 ? html`<b class=${`name ${hue(names.get(part) ?? '')}`}>${part}</b>` : part));
}
