// @ts-check
import { effect } from '../vendor/signals.js';

export const pause = (/** @type {number} */ ms) => new Promise((done) => setTimeout(done, ms));

/** Waits for a response's Retry-After, which is 1 s by default. Up to a second of jitter keeps pages from retrying together. */
export const pauseAtLeast = (/** @type {number | undefined} */ ms) => pause((ms || 1000) + 1000 * Math.random());

/** Waits up to `ms` for a condition on signals to hold. */
export async function until(/** @type {() => unknown} */ holds, /** @type {number} */ ms) {
  let stop = () => {};
  await Promise.race([pause(ms), new Promise((done) => (stop = effect(() => void (holds() && done(true)))))]);
  stop();
}

/** Returns a function that runs `task`, never concurrently. Any calls during a run cause one more run. */
export function coalesced(/** @type {() => Promise<unknown>} */ task) {
  let calls = 0;
  return async () => {
    if (calls++ > 0) return;
    for (let served = 0; served < calls; await task()) served = calls;
    calls = 0;
  };
}
