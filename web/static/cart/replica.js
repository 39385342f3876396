// @ts-check
// A cart as one node shows it, and on top of that what was clicked since: it is seen before the node has answered.
import { openCart } from '../vendor/cartd-client.js';
import { batch, computed, signal } from '../vendor/signals.js';
import { trusted } from '../lib/api.js';
import { currency, productOf } from '../lib/catalogue.js';
import { inline, money } from '../lib/format.js';

/** @import { Cart, CartKey, CurrentLine, Money, ShopClient, ShopOptions } from '../vendor/cartd-client.js' */
/** @import { Product } from '../lib/catalogue.js' */

/**
 * @typedef {object} Line
 * @property {string} key what tells lines apart before the node has named them
 * @property {string} id '' before that
 * @property {string} sku
 * @property {Record<string, string>} options
 * @property {string} title
 * @property {number} quantity
 * @property {Money | null} price of one
 * @property {{ title?: string, unit_price?: Money }} details as the cart has them
 */

/** @param {{ sku: string, options: object }} item */
const keyOf = ({ sku, options }) => JSON.stringify([sku, Object.entries(options).sort()]);

/** A line as it is shown. What the cart does not know of it, the catalogue does. @returns {Line} */
export function lineOf(/** @type {CurrentLine} */ { id = '', sku, options, quantity, title, unit_price }) {
  const product = productOf(sku);
  const price = unit_price ?? (product ? { amount: product.price, currency } : null);
  const details = { title: title ?? undefined, unit_price: unit_price ?? undefined };
  return { key: keyOf({ sku, options }), id, sku, options, quantity, title: inline(title ?? product?.title ?? sku), price, details };
}

/** A product as a new line item, with its usual options where none are chosen. */
export function itemOf(/** @type {Product} */ product, /** @type {Record<string, string>} */ chosen = {}, quantity = 1) {
  const options = Object.fromEntries(Object.entries(product.options).map(([name, values]) => [name, chosen[name] ?? values[0]]));
  return { sku: product.sku, options, quantity, ...(trusted && { title: product.title, unit_price: { amount: product.price, currency } }) };
}

/** How many changes have arrived anywhere. */
let arrived = 0;

export class Replica {
  #options;
  /** @type {Promise<ShopClient> | undefined} */
  #client;

  /** What opens the cart. */
  key = signal(/** @type {CartKey | undefined} */ (undefined));

  /** The lines, with what was clicked; null until the cart is opened. */
  lines = signal(/** @type {Line[] | null} */ (null));

  /** What they come to: "€82.00". */
  total = computed(() => {
    const lines = this.lines.value ?? [];
    return money(lines.reduce((sum, { price, quantity }) => sum + (price?.amount ?? 0) * quantity, 0), lines.find(({ price }) => price)?.price?.currency ?? currency);
  });

  /** Lines that changed, other than by a click here: by key, how many changes had arrived by then. */
  arrivals = signal(/** @type {ReadonlyMap<string, number>} */ (new Map()));

  /** What has become of the last clicks. */
  saving = signal(/** @type {'' | 'saving' | 'repeating'} */ (''));

  /** The keys of the lines whose clicks no node has taken, though it was tried. */
  unsaved = signal(/** @type {string[]} */ ([]));

  /** Why a click came to nothing. */
  refusal = signal('');

  /** The cart is opened when it is first needed: a region may not have it before. @param {ShopOptions} options */
  constructor(options) {
    this.#options = options;
  }

  get client() {
    return (this.#client ??= this.#open().catch((error) => {
      this.#client = undefined;
      throw error;
    }));
  }

  /** Follows the events of the cart. */
  follow() {
    this.#use((client) => client.follow());
  }

  /** Takes the cart as the node shows it. */
  receive(/** @type {Cart} */ cart, /** @type {string} */ context) {
    this.#use((client) => client.refresh({ cart, context }));
  }

  /** Lets go of the cart, once all clicks are answered. */
  close() {
    if (!this.#client) return;
    this.#use((client) => {
      const close = () => client.pending.length === 0 && client.close();
      client.addEventListener('change', close);
      close();
    });
  }

  /** Adds a product. */
  add(/** @type {Product} */ product, /** @type {Record<string, string>} */ chosen = {}) {
    this.#click((client) => client.add(itemOf(product, chosen)));
  }

  /** Puts units into a line, or takes some out. The line may be gone by the time an add arrives, and its details with it. */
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
      this.refusal.value = '';
      this.#show(client);
    });
  }

  #use(/** @type {(client: ShopClient) => unknown} */ task) {
    this.client.then(task, (error) => (this.refusal.value = error.message));
  }

  async #open() {
    const client = await openCart(this.#options);
    client.addEventListener('refused', ({ detail }) => {
      this.refusal.value = detail.problem.detail;
      this.#show(client);
    });
    client.addEventListener('change', () => {
      const before = this.lines.value;
      this.#show(client);
      const changed = this.lines.value?.filter(({ key, quantity }) => before?.find((line) => line.key === key)?.quantity !== quantity) ?? [];
      if (changed.length > 0) this.arrivals.value = new Map([...this.arrivals.value, ...changed.map(({ key }) => /** @type {const} */ ([key, ++arrived]))]);
    });
    this.refusal.value = '';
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
