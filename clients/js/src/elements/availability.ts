// Keeps the availability of a page's products up to date, with one request for all of them.
import { fetchAvailability, type AvailabilityOptions, type AvailabilityStatus } from '../availability.js';
import { withJitter, type Failure } from '../request.js';

/** The pause between requests, in ms. */
const interval = 5000;

export class Availability {
  readonly #options: AvailabilityOptions;
  readonly #onChange: () => void;
  readonly #skus = new Map<object, string>();
  #statuses?: Map<string, AvailabilityStatus>;
  #timer?: ReturnType<typeof setTimeout>;
  /** The `performance.now()` before which no request follows one that had a `Retry-After`. */
  #retryAt = 0;

  constructor(options: AvailabilityOptions, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
    document.addEventListener('visibilitychange', () => this.#schedule(0));
  }

  /** Sets the SKU that an element shows, if any, and returns its last known status. */
  watch(element: object, sku = ''): AvailabilityStatus | undefined {
    if (!sku) {
      this.#skus.delete(element);
    } else if (this.#skus.get(element) !== sku) {
      this.#skus.set(element, sku);
      this.#schedule(0);
    }
    return this.#statuses?.get(sku);
  }

  #schedule(delay: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#refresh(), delay + Math.max(0, this.#retryAt - performance.now()));
  }

  async #refresh(): Promise<void> {
    if (document.hidden || !this.#skus.size) return;
    const timer = this.#timer;
    // After a failure all buttons work, because an old status must not prevent a sale.
    const statuses = await fetchAvailability(this.#skus.values(), this.#options).catch(({ retryAfter }: Failure) => {
      if (retryAfter) this.#retryAt = performance.now() + withJitter(retryAfter);
      return undefined;
    });
    const superseded = timer !== this.#timer;
    if (superseded) return;
    this.#statuses = statuses;
    this.#schedule(interval);
    this.#onChange();
  }
}
