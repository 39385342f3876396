// @ts-check
import { effect } from '../vendor/signals.js';

export const pause = (/** @type {number} */ ms) => new Promise((done) => setTimeout(done, ms));

/** Awaits that a condition on signals holds, for so many ms at most. */
export async function until(/** @type {() => unknown} */ holds, /** @type {number} */ ms) {
  let stop = () => {};
  await Promise.race([pause(ms), new Promise((done) => (stop = effect(() => void (holds() && done(true)))))]);
  stop();
}

/** Returns what has a task run, one at a time. Calls that come meanwhile make it run once more. */
export function coalesced(/** @type {() => Promise<unknown>} */ task) {
  let calls = 0;
  return async () => {
    if (calls++ > 0) return;
    for (let served = 0; served < calls; await task()) served = calls;
    calls = 0;
  };
}
