// @ts-check
// Collects the last few minutes of statistics from the background load.
import { effect, signal } from '../vendor/signals.js';
import { state } from './demo.js';

/** @import { Load } from './demo.js' */

/** @typedef {Load & { at: number }} Sample `at` is in Unix seconds */

/** How long samples are kept, in seconds. */
const kept = 300;

export const samples = signal(/** @type {Sample[]} */ ([]));

effect(() => {
  if (!state.value) return;
  const at = Date.now() / 1000;
  samples.value = [...samples.peek().filter((sample) => sample.at > at - kept), { at, ...state.value.load }];
});
