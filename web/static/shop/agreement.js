// @ts-check
// Tracks whether the regions have converged, and how quickly. Equal contexts mean equal carts.
import { signal } from '../vendor/signals.js';

/**
 * How long versions may differ before that is reported, in ms. It is about the time that a change takes to replicate.
 */
const reportDelay = 500;

/**
 * @typedef {object} Verdict
 * @property {number} versions the number of distinct versions
 * @property {string[]} regions the regions that show the cart
 * @property {boolean} [fresh] whether the page saw the current version arrive in all regions
 * @property {number} [healed] ms from the end of a partition until convergence
 */

export class Agreement {
  /** @type {Map<string, { context: string, at: number }>} */
  #shown = new Map();
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #healed = NaN;
  #expected;

  /** The reported state. It omits differences that last less than half a second. */
  verdict = signal(/** @type {Verdict} */ ({ versions: 0, regions: [] }));

  /** @param {() => number} expected how many regions should show the cart */
  constructor(expected) {
    this.#expected = expected;
  }

  /**
   * Records the context that a region shows.
   * @param {string} region
   * @param {string} context
   * @param {number} at the arrival time in ms, on the demo's clock; NaN if unknown
   */
  show(region, context, at) {
    if (this.#shown.get(region)?.context !== context) {
      this.#shown.set(region, { context, at });
      this.#judge();
    }
  }

  /** Records that a region no longer shows the cart. */
  lose(/** @type {string} */ region) {
    if (this.#shown.delete(region)) this.#judge();
  }

  /** Records that a partition healed at time `at`, on the same clock as in `show`. */
  heal(/** @type {number} */ at) {
    this.#healed = this.#versions > 1 ? at : NaN;
  }

  get #versions() {
    return new Set([...this.#shown.values()].map(({ context }) => context)).size;
  }

  get #now() {
    return { versions: this.#versions, regions: [...this.#shown.keys()] };
  }

  #judge() {
    if (this.#versions > 1 || this.#shown.size < this.#expected()) {
      this.#timer ??= setTimeout(() => {
        this.#timer = undefined;
        this.verdict.value = this.#now;
      }, reportDelay);
      return;
    }
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const times = [...this.#shown.values()].map(({ at }) => at).filter(Number.isFinite);
    const healed = Math.max(...times) - this.#healed;
    this.verdict.value = { ...this.#now, ...(healed >= 0 ? { healed } : { fresh: times.length > 1 && times.length === this.#shown.size }) };
    this.#healed = NaN;
  }
}
