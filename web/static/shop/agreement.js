// @ts-check
// Whether the regions show one cart, and how soon they did. Equal contexts are equal carts.
import { signal } from '../vendor/signals.js';

/** How long versions may differ, in ms, before it is worth a word: a change is on its way for about as long. */
const unremarkable = 500;

/**
 * @typedef {object} Verdict
 * @property {number} versions that there are
 * @property {string[]} regions that show the cart
 * @property {boolean} [fresh] whether the page saw the present version arrive in all of them
 * @property {number} [healed] ms from when a cut was healed to when that had made them one
 */

export class Agreement {
  /** @type {Map<string, { context: string, at: number }>} */
  #shown = new Map();
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #healed = NaN;
  #expected;

  /** What there is to say; what happens within half a second is one thing. */
  verdict = signal(/** @type {Verdict} */ ({ versions: 0, regions: [] }));

  /** @param {() => number} expected how many regions are to show the cart */
  constructor(expected) {
    this.#expected = expected;
  }

  /**
   * Takes note of what a region shows.
   * @param {string} region
   * @param {string} context
   * @param {number} at ms, on one clock for all; NaN where it may have shown that for long
   */
  show(region, context, at) {
    if (this.#shown.get(region)?.context !== context) {
      this.#shown.set(region, { context, at });
      this.#judge();
    }
  }

  /** Takes note that a region shows nothing. */
  lose(/** @type {string} */ region) {
    if (this.#shown.delete(region)) this.#judge();
  }

  /** Takes note that a cut was healed, at a time of the same clock. */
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
      }, unremarkable);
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
