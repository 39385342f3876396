// @ts-check
// Events of a cart's history, in words.
import { html } from '../vendor/html.js';
import { hue } from '../lib/badge.js';
import { regionOf, state } from '../lib/demo.js';
import { capital, signed } from '../lib/format.js';

/** @import { HistoryEvent } from './history.js' */

export const changesQuantity = (/** @type {HistoryEvent} */ { line_item_id, kind }) => line_item_id !== null && kind !== 'update';

/** What an event did, what it is called, and its sign. @returns {[did: string, name: string, sign: string]} */
function wordsFor(/** @type {HistoryEvent} */ { kind, cause, quantity: n }) {
  if (cause === 'sale') return [`sold ${n}`, 'sale', 'sold'];
  if (kind === 'remove' || kind === 'clear') return [kind === 'clear' ? 'cleared the cart' : 'removed it', 'removal', '×'];
  if (kind === 'retry') return ['got the same request again', 'retry', 'retry'];
  if (kind === 'decrement') return [`took off ${n}`, `−${n}`, `−${n}`];
  if (cause === 'login') return [`got ${n} with a login`, 'login', `+${n}`];
  return kind === 'set' ? [`set it to ${n}`, `set to ${n}`, `=${n}`] : [`added ${n}`, `+${n}`, `+${n}`];
}

/** "The United States added 1" */
export const did = (/** @type {HistoryEvent} */ event) => `${capital(regionOf(event.region).place)} ${wordsFor(event)[0]}`;

/** "the removal in Europe" */
export const nameOf = (/** @type {HistoryEvent} */ event) => `the ${wordsFor(event)[1]} in ${regionOf(event.region).place}`;

/** "+1" */
export const signOf = (/** @type {HistoryEvent} */ event) => wordsFor(event)[2];

/** What events of one line come to, one after the other: "+2", "set to 5, then −1". */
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

/** A sentence in which regions have their colour. */
export function withNames(/** @type {string} */ sentence) {
  const names = new Map(state.peek()?.regions.map(({ title, name }) => [title, name]));
  return capital(sentence).split(new RegExp(`(${[...names.keys()].join('|')})`)).map((part, i) =>
    (i % 2 === 1 ? html`<b class=${`name ${hue(names.get(part) ?? '')}`}>${part}</b>` : part));
}
