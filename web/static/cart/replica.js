// @ts-check
// Wraps cartd-client in signals. It holds one node's view of a cart, with local changes applied optimistically.
import { keepQuoted, openCart } from '../vendor/cartd-client.js';
import { batch, computed, signal } from '../vendor/signals.js';
import { sampleShop, trusted } from '../lib/api.js';
import { prefix, priceOf, productOf, products } from '../lib/catalog.js';
import { inline, price } from '../lib/format.js';

/** @import { Cart, CartKey, CartPatch, CurrentCart, CurrentLine, Money, Quote, ShopClient, ShopOptions } from '../vendor/cartd-client.js' */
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
 * Converts a line item for display. A missing title comes from the page's catalog.
 * @returns {Line}
 */
export function lineOf(/** @type {CurrentLine} */ { id = '', sku, options, quantity, title, unit_price }) {
  const details = { title: title ?? undefined, unit_price: unit_price ?? undefined };
  return { key: keyOf({ sku, options }), id, sku, options, quantity, title: inline(title ?? productOf(sku)?.title ?? sku), price: unit_price ?? null, details };
}

/** Reports whether the page sends a SKU's price and title, as a back end may. Otherwise they come from a catalog. */
const setsPrice = (/** @type {string} */ sku) => trusted && (sampleShop ? !sku.startsWith(prefix) : products.some((product) => product.sku === sku));

const detailsOf = (/** @type {Product} */ product) => ({ title: product.title, unit_price: priceOf(product) });

/** Returns a new line item for a product, using the default for each option that is not chosen. */
export function itemOf(/** @type {Product} */ product, /** @type {Record<string, string>} */ chosen = {}, quantity = 1) {
  const options = Object.fromEntries(Object.entries(product.options).map(([name, values]) => [name, chosen[name] ?? values[0]]));
  return { sku: product.sku, options, quantity, ...(setsPrice(product.sku) && detailsOf(product)) };
}

/** Counts remote line changes in all replicas, to give each highlight a unique key. */
let arrived = 0;

export class Replica {
  #options;
  /** @type {Promise<ShopClient> | undefined} */
  #client;
  /** @type {ReturnType<typeof keepQuoted> | undefined} */
  #quotes;

  /** The cart's id and token. */
  key = signal(/** @type {CartKey | undefined} */ (undefined));

  /** The cart, including unsaved changes; null until it is open. */
  cart = signal(/** @type {CurrentCart | null} */ (null));

  /** The lines, including unsaved changes; null until the cart is open. */
  lines = signal(/** @type {Line[] | null} */ (null));

  /** The quote of the cart as it is shown, if there is one. */
  quote = signal(/** @type {Quote | undefined} */ (undefined));

  /** The latest quote, even if the cart has changed since. */
  lastQuote = signal(/** @type {Quote | undefined} */ (undefined));

  quoteStatus = signal(/** @type {ReturnType<typeof keepQuoted>['status']} */ ('loading'));

  quoting = computed(() => this.quoteStatus.value === 'loading');

  /** The formatted total, such as "€82.00"; '' if it is unknown. */
  total = computed(() => {
    const total = this.lines.value?.length ? this.quote.value?.total : this.cart.value?.subtotal;
    return total ? price(total) : '';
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
      this.#quotes?.stop();
      const close = () => client.pending.length === 0 && client.close();
      client.addEventListener('change', close);
      close();
    });
  }

  add(/** @type {Product} */ product, /** @type {Record<string, string>} */ chosen = {}) {
    this.#click((client) => client.add(itemOf(product, chosen), { preview: detailsOf(product) }));
  }

  /** Adds a product that only the node's catalog knows. */
  addSKU(/** @type {string} */ sku) {
    this.#click((client) => client.add({ sku }));
  }

  /**
   * Changes a line's quantity by `by`. If the page sets the price, an add repeats it, because the line may be gone
   * when it arrives.
   */
  step(/** @type {Line} */ { sku, options, details }, /** @type {number} */ by) {
    this.#click((client) => (by < 0 ? client.decrement({ sku, options }, -by) : client.add({ sku, options, quantity: by, ...(setsPrice(sku) && details) }, { preview: details })));
  }

  /** Sets the quantity of a line; 0 removes it. */
  set(/** @type {Line} */ line, /** @type {number} */ quantity) {
    this.#click((client) => (quantity === 0 ? client.remove(line) : client.set(line, quantity)));
  }

  clear() {
    this.#click((client) => client.clear());
  }

  applyCode(/** @type {string} */ code) {
    this.#click((client) => client.applyCode(code));
  }

  removeCode(/** @type {string} */ code) {
    this.#click((client) => client.removeCode(code));
  }

  update(/** @type {CartPatch} */ changes) {
    this.#click((client) => client.update(changes));
  }

  /** Requests a quote although the cart has not changed. */
  requote() {
    this.#quotes?.request();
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
    this.#quotes = keepQuoted(client, () => this.#show(client));
    this.errorMessage.value = '';
    this.#show(client);
    return client;
  }

  #show(/** @type {ShopClient} */ { key, current, currentQuote, pending, retrying }) {
    batch(() => {
      this.key.value = key;
      const isRead = Boolean(current.currency); // The client also opens while its node is down.
      this.cart.value = isRead ? current : null;
      this.quote.value = currentQuote;
      if (currentQuote || current.line_items.length === 0) this.lastQuote.value = currentQuote;
      this.quoteStatus.value = this.#quotes?.status ?? 'loading';
      const quoted = new Map(currentQuote?.prices?.map(({ line_item_id, unit_price }) => [line_item_id, unit_price]));
      this.lines.value = isRead ? current.line_items.map(lineOf).map((line) => ({ ...line, price: quoted.get(line.id) ?? line.price })) : null;
      this.unsaved.value = retrying ? pending.map(({ sku = '', options }) => keyOf({ sku, options: options ?? {} })) : [];
      this.saving.value = pending.length === 0 ? '' : retrying ? 'repeating' : 'saving';
    });
  }
}
