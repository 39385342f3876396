// @ts-check
// A cart as one node shows it, and on top of that what was clicked since: it is seen before the node has answered.
import { openCart } from '../vendor/cartd-client.js';
import { batch, signal } from '../vendor/signals.js';
import { mayPrice } from './api.js';
import { currency, productOf } from './catalogue.js';
import { inline } from './format.js';

/** @import { Cart, CartClient, CartKey, CurrentLine, LineItem, Money, Options } from '../vendor/cartd-client.js' */
/** @import { Product } from './catalogue.js' */

/**
 * @typedef {object} Line
 * @property {string} key what tells lines apart before the node has named them
 * @property {string} id '' before that
 * @property {string} sku
 * @property {Record<string, string>} options
 * @property {string} title
 * @property {number} quantity
 * @property {Money | null} price of one
 */

/** @param {Pick<LineItem, 'sku' | 'options'>} item */
const keyOf = ({ sku, options }) => JSON.stringify([sku, Object.entries(options).sort()]);

/** A line as it is shown. What the cart does not know of it, the catalogue does. @returns {Line} */
function lineOf(/** @type {CurrentLine} */ { id = '', sku, options, quantity, title, unit_price }) {
  const product = productOf(sku);
  const price = unit_price ?? (product ? { amount: product.price, currency } : null);
  return { key: keyOf({ sku, options }), id, sku, options, quantity, title: inline(title ?? product?.title ?? sku), price };
}

/** A product as a new line item, with its usual options where none are chosen. */
export function itemOf(/** @type {Product} */ product, /** @type {Record<string, string>} */ chosen = {}, quantity = 1) {
  const options = Object.fromEntries(Object.entries(product.options).map(([name, values]) => [name, chosen[name] ?? values[0]]));
  return { sku: product.sku, options, quantity, ...(mayPrice && { title: product.title, unit_price: { amount: product.price, currency } }) };
}

/** How many changes have arrived anywhere. */
let arrived = 0;

export class Replica {
  #options;
  /** @type {Promise<CartClient> | undefined} */
  #client;

  /** What opens the cart. */
  key = signal(/** @type {CartKey | undefined} */ (undefined));

  /** The lines, with what was clicked; null until the cart is opened. */
  lines = signal(/** @type {Line[] | null} */ (null));

  /** Lines that changed, other than by a click here: by key, how many changes had arrived by then. */
  arrivals = signal(/** @type {ReadonlyMap<string, number>} */ (new Map()));

  /** What has become of the last clicks. */
  saving = signal(/** @type {'' | 'saving' | 'repeating'} */ (''));

  /** Why a click came to nothing. */
  refusal = signal('');

  /** The cart is opened when it is first needed: a region may not have it before. @param {Options} options */
  constructor(options) {
    this.#options = options;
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

  /** Puts one more into a line, or takes one out. */
  step(/** @type {Line} */ { key, sku, options }, /** @type {1 | -1} */ by) {
    this.#click((client) => {
      if (by === -1) return client.decrement({ sku, options });
      // The line may be gone by the time the add arrives, and its title and price with it.
      const { title, unit_price } = client.current.line_items.find((line) => keyOf(line) === key) ?? {};
      return client.add({ sku, options, ...(mayPrice && { title: title ?? undefined, unit_price: unit_price ?? undefined }) });
    });
  }

  /** Sets the quantity of a line; 0 removes it. */
  set(/** @type {Line} */ line, /** @type {number} */ quantity) {
    this.#click((client) => (quantity === 0 ? client.remove(line) : client.set(line, quantity)));
  }

  clear() {
    this.#click((client) => client.clear());
  }

  #click(/** @type {(client: CartClient) => unknown} */ command) {
    this.#use((client) => {
      command(client);
      this.refusal.value = '';
      this.#show(client);
    });
  }

  #use(/** @type {(client: CartClient) => unknown} */ task) {
    (this.#client ??= this.#open()).then(task, (error) => {
      this.#client = undefined;
      this.refusal.value = error.message;
    });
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

  #show(/** @type {CartClient} */ { key, current, pending, retrying }) {
    batch(() => {
      this.key.value = key;
      this.lines.value = current.line_items.map(lineOf);
      this.saving.value = pending.length === 0 ? '' : retrying ? 'repeating' : 'saving';
    });
  }
}
