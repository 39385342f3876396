// The wait for a total that the shop's back end has not confirmed. In a crowd, nodes hold back most browsing shoppers' quotes.
import { lacksPricing } from '../quoting.js';
import type { Quote } from '../types.js';

/** The first delays between quotes, and the longest one, in ms and before jitter. */
const orderingDelay = 2000;
const browsingDelay = 40_000;
const maxDelay = 60_000;

/** How long a shopper waits in the form before the cart reports a failure, in ms. */
const expectedWait = 30_000;

/** How long a late total must be on screen before it can be ordered, in ms. */
const readingTime = 1000;

export class MissingTotal {
  /** Whether the shopper has pressed the order button too early, and must press it again. */
  pressedEarly = false;
  #missing = false;
  #ordering = false;
  #waitingSince = 0;
  #arrivedAt = -Infinity;

  /** Records the quote on screen, and reports whether a new wait has begun. */
  update(quote: Quote | undefined, { ordering, cartChanged }: { ordering: boolean; cartChanged: boolean }): boolean {
    // A failed request neither begins nor ends the wait.
    const missing = quote ? lacksPricing(quote) && !quote.total : this.#missing;
    const changed = cartChanged || !this.#missing || ordering !== this.#ordering;
    if (changed) this.#waitingSince = performance.now();
    if (this.#missing && !missing) this.arrivedLate();
    if (!ordering) this.pressedEarly = false;
    this.#missing = missing;
    this.#ordering = ordering;
    return missing && changed;
  }

  /** Records that a new total has appeared at a moment when the shopper did not expect it. */
  arrivedLate(): void {
    this.#arrivedAt = performance.now();
  }

  /** Whether the total is missing, or so new that a click cannot have been meant for it. */
  get unseen(): boolean {
    return this.#missing || performance.now() - this.#arrivedAt < readingTime;
  }

  /** The label that replaces the text of `pricing_unavailable`, unless the wait suggests an outage. */
  get label(): 'total_later' | 'total_pending' | undefined {
    if (!this.#ordering) return 'total_later';
    return this.#waited < expectedWait ? 'total_pending' : undefined;
  }

  /** Returns the delay before the next quote in ms. It grows, so that abandoned forms do not burden a recovering shop. */
  retryDelay = (): number => {
    const firstDelay = this.#ordering ? orderingDelay : browsingDelay;
    const jitter = 1 - Math.random() / 2;
    return Math.min(firstDelay + this.#waited / 10, maxDelay) * jitter;
  };

  get #waited(): number {
    return performance.now() - this.#waitingSince;
  }
}
