// @ts-check
// Wraps cartd-client in signals. It holds one node's view of a cart, with local changes applied optimistically.
import { openCart } from '../vendor/cartd-client.js';
import { batch, computed, signal } from '../vendor/signals.js';
import { trusted } from '../lib/api.js';
import { currency, productOf } from '../lib/catalog.js';
import { inline, money } from '../lib/format.js';

/** @import { Cart, CartKey, CurrentLine, Money, ShopClient, ShopOptions } from '../vendor/cartd-client.js' */
/** @import { Product } from '../lib/catalog.js' */

/**
 * @typedef {object} Line
 * @property {string} key identifies the line, even before a node has assigned its id
 * @property {string} id '' until a node has assigned it
 * @property {string} sku
 * @property {Record<string, string>} options
 * @property {string} title
 * @property {number} quantity
 * @property {Money | null} price the unit price
 * @property {{ title?: string, unit_price?: Money }} details the values in the cart, without catalog defaults
 */

/** @param {{ sku: string, options: object }} item */
const keyOf = ({ sku, options }) => JSON.stringify([sku, Object.entries(options).sort()]);

/**
 * Converts a line item for display. A missing title or price comes from the page's catalog.
 * @returns {Line}
 */
export function lineOf(/** @type {CurrentLine} */ { id = '', sku, options, quantity, title, unit_price }) {
  const product = productOf(sku);
  const price = unit_price ?? (product ? { amount: product.price, currency } : null);
  const details = { title: title ?? undefined, unit_price: unit_price ?? undefined };
  return { key: keyOf({ sku, options }), id, sku, options, quantity, title: inline(title ?? product?.title ?? sku), price, details };
}

/** Returns a new line item for a product, using the default for each option that is not chosen. */
export function itemOf(/** @type {Product} */ product, /** @type {Record<string, string>} */ chosen = {}, quantity = 1) {
  const options = Object.fromEntries(Object.entries(product.options).map(([name, values]) => [name, chosen[name] ?? values[0]]));
  return { sku: product.sku, options, quantity, ...(trusted && { title: product.title, unit_price: { amount: product.price, currency } }) };
}

/** Counts remote line changes in all replicas, to give each highlight a unique key. */
let arrived = 0;

export class Replica {
  #options;
  /** @type {Promise<ShopClient> | undefined} */
  #client;

  /** The cart's id and token. */
  key = signal(/** @type {CartKey | undefined} */ (undefined));

  /** The lines, including unsaved changes; null until the cart is open. */
  lines = signal(/** @type {Line[] | null} */ (null));

  /** The formatted total: "€82.00". */
  total = computed(() => {
    const lines = this.lines.value ?? [];
    return money(lines.reduce((sum, { price, quantity }) => sum + (price?.amount ?? 0) * quantity, 0), lines.find(({ price }) => price)?.price?.currency ?? currency);
  });

  /** Maps the key of each remotely changed line to the sequence number of its latest change. */
  arrivals = signal(/** @type {ReadonlyMap<string, number>} */ (new Map()));

  /** Whether local changes are being sent or retried; '' if all are saved. */
  saving = signal(/** @type {'' | 'saving' | 'repeating'} */ (''));

  /** The keys of lines whose changes failed to send and are being retried. */
  unsaved = signal(/** @type {string[]} */ ([]));

  /** The error message of the last failed action, or ''. */
  errorMessage = signal('');

  /**
   * The cart is opened on first use, because the region may not have it yet.
   * @param {ShopOptions} options
   */
  constructor(options) {
    this.#options = options;
  }

  get client() {
    return (this.#client ??= this.#open().catch((error) => {
      this.#client = undefined;
      throw error;
    }));
  }

  /** Subscribes to the cart's events. */
  follow() {
    this.#use((client) => client.follow());
  }

  /** Updates the cart from a node's event. */
  receive(/** @type {Cart} */ cart, /** @type {string} */ context) {
    this.#use((client) => client.refresh({ cart, context }));
  }

  /** Closes the client once no commands are pending. */
  close() {
    if (!this.#client) return;
    this.#use((client) => {
      const close = () => client.pending.length === 0 && client.close();
      client.addEventListener('change', close);
      close();
    });
  }

  add(/** @type {Product} */ product, /** @type {Record<string, string>} */ chosen = {}) {
    this.#click((client) => client.add(itemOf(product, chosen)));
  }

  /**
   * Changes a line's quantity by `by`. An add repeats the title and price, because the line may be gone when it
   * arrives.
   */
  step(/** @type {Line} */ { sku, options, details }, /** @type {number} */ by) {
    this.#click((client) => (by < 0 ? client.decrement({ sku, options }, -by) : client.add({ sku, options, quantity: by, ...(trusted && details) })));
  }

  /** Sets the quantity of a line; 0 removes it. */
  set(/** @type {Line} */ line, /** @type {number} */ quantity) {
    this.#click((client) => (quantity === 0 ? client.remove(line) : client.set(line, quantity)));
  }

  clear() {
    this.#click((client) => client.clear());
  }

  #click(/** @type {(client: ShopClient) => unknown} */ command) {
    this.#use((client) => {
      command(client);
      this.errorMessage.value = '';
      this.#show(client);
    });
  }

  #use(/** @type {(client: ShopClient) => unknown} */ task) {
    this.client.then(task, (error) => (this.errorMessage.value = error.message));
  }

  async #open() {
    const client = await openCart(this.#options);
    client.addEventListener('refused', ({ detail }) => {
      this.errorMessage.value = detail.problem.detail;
      this.#show(client);
    });
    client.addEventListener('change', () => {
      const before = this.lines.value;
      this.#show(client);
      const changed = this.lines.value?.filter(({ key, quantity }) => before?.find((line) => line.key === key)?.quantity !== quantity) ?? [];
      if (changed.length > 0) this.arrivals.value = new Map([...this.arrivals.value, ...changed.map(({ key }) => /** @type {const} */ ([key, ++arrived]))]);
    });
    this.errorMessage.value = '';
    this.#show(client);
    return client;
  }

  #show(/** @type {ShopClient} */ { key, current, pending, retrying }) {
    batch(() => {
      this.key.value = key;
      this.lines.value = current.line_items.map(lineOf);
      this.unsaved.value = retrying ? pending.map(({ sku = '', options }) => keyOf({ sku, options: options ?? {} })) : [];
      this.saving.value = pending.length === 0 ? '' : retrying ? 'repeating' : 'saving';
    });
  }
}
