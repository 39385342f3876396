// Remembers the payment for which this browser has left the shop. A banking app may return the shopper to another browser.
import { load, transact, type Store } from '../store.js';

/** How long a payment is remembered, in ms. A guest's key to the order lasts no longer. */
const lifetime = 3600_000;

interface Started {
  id: string;
  currency: string;
  at: number;
}

/** Its methods never reject, because a failing store must not stop a payment. */
export class StartedPayment {
  readonly #store?: Store;
  readonly #name: string;
  readonly #currency: string;

  constructor(store: Store | undefined, url: string, currency: string) {
    this.#store = store;
    this.#name = `cartd ${url} payment`;
    this.#currency = currency;
  }

  remember(id: string): Promise<unknown> {
    return this.#replace(() => ({ id, currency: this.#currency, at: Date.now() }));
  }

  /** Returns the id of the payment's checkout, if there is one. */
  async read(): Promise<string | undefined> {
    const started = await load<Started>(this.#store, this.#name).catch(() => undefined);
    if (started?.currency !== this.#currency) return undefined;
    if (Math.abs(Date.now() - started.at) < lifetime) return started.id;
    await this.remove(started.id);
    return undefined;
  }

  /** Forgets the payment of a checkout, and reports whether it was remembered. Of several tabs, only one gets true. */
  async remove(id: string): Promise<boolean> {
    let taken = false;
    await this.#replace((started) => {
      taken = started?.id === id;
      return taken ? undefined : started;
    });
    return taken;
  }

  forget = (): Promise<unknown> => this.#replace(() => undefined);

  #replace(replace: (started?: Started) => Started | undefined): Promise<unknown> {
    return transact<Started | undefined>(this.#store, this.#name, replace).catch(() => {});
  }
}
