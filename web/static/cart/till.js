// @ts-check
// Checkout. The page opens it as a shopper would, and completes it as a back end would, which --dev allows.
import { signal } from '../vendor/signals.js';
import { newKey, read, send } from '../lib/api.js';

/** @import { Checkout, CurrentCart, Problem } from '../vendor/cartd-client.js' */
/** @import { Replica } from './replica.js' */

/**
 * @typedef {Checkout & { number: number }} Order `number` counts a cart's orders from 1
 * @typedef {{ is: 'ordered' | 'ordered already', order: Order }
 *   | { is: 'changed' | 'unavailable' }
 *   | { is: 'withdrawn', lines: Checkout['line_items'] }
 *   | { is: 'unconfirmed', again: () => void }
 *   | { is: 'refused', detail: string }} Outcome
 */

/** @returns {Problem} */
const problemOf = (/** @type {any} */ error) => error.problem ?? { detail: error.message };

/** Returns the place name encoded in an order's id, if any. */
export const placeOf = (/** @type {Order} */ { order_id }) => order_id?.split('@')[1];

export class Till {
  #replica;
  #base;
  #place;
  busy = signal(false);
  outcome = signal(/** @type {Outcome | null} */ (null));

  /** @param {Replica} replica @param {() => string} base the node's base URL @param {string} [place] appended to order ids */
  constructor(replica, base, place = '') {
    this.#replica = replica;
    this.#base = base;
    this.#place = place;
  }

  /** Opens a checkout of the displayed cart and passes it to `pay`. */
  async open(/** @type {(checkout: Checkout) => unknown} */ pay) {
    this.outcome.value = null;
    this.busy.value = true;
    const client = await this.#replica.client;
    const shown = client.current;
    await client.checkout().then(pay, async (error) => (this.outcome.value = await this.#outcomeOfProblem(problemOf(error), shown)));
    this.busy.value = false;
  }

  /**
   * Places the order. The order id is unique to this click, which distinguishes concurrent payments of one checkout.
   */
  async complete(/** @type {Checkout} */ checkout, id = `${newKey()}@${this.#place}`) {
    this.busy.value = true;
    this.outcome.value = await this.#sell(checkout, id).catch(() => /** @type {Outcome} */ ({ is: 'unconfirmed', again: () => this.complete(checkout, id) }));
    this.busy.value = false;
  }

  /**
   * Completes a checkout. It throws if the outcome is unknown.
   * @returns {Promise<Outcome>}
   */
  async #sell(/** @type {Checkout} */ { id, cart_id }, /** @type {string} */ order_id) {
    const problem = await send('POST', `${this.#base()}/v1/checkouts/${id}/complete`, { body: { order_id } }).then(() => null, (error) => {
      if (!error.status || error.status >= 500) throw error;
      return problemOf(error);
    });
    (await this.#replica.client).refresh();
    const sale = problem?.sold_by ? await read(`${this.#base()}/v1/checkouts/${problem.sold_by}`) : { id, cart_id };
    const order = (await this.#orders(sale.cart_id)).find(({ id }) => id === sale.id);
    return order ? { is: order.order_id === order_id ? 'ordered' : 'ordered already', order } : { is: 'refused', detail: problem?.detail ?? '' };
  }

  /** @returns {Promise<Outcome>} */
  async #outcomeOfProblem(/** @type {Problem} */ { type, detail, cart, not_for_sale }, /** @type {CurrentCart} */ { id = '', updated_at = '' }) {
    if (type === '/problems/checkout-unavailable') return { is: 'unavailable' };
    if (type !== '/problems/checkout-conflict') return { is: 'refused', detail };
    if (cart && not_for_sale) return { is: 'withdrawn', lines: cart.line_items.filter((line) => not_for_sale.includes(line.id)) };
    const order = (await this.#orders(id).catch(() => [])).at(-1);
    return order && Date.parse(order.completed_at ?? '') > Date.parse(updated_at) ? { is: 'ordered already', order } : { is: 'changed' };
  }

  /**
   * Reads a cart's completed checkouts from the ledger.
   * @returns {Promise<Order[]>}
   */
  async #orders(/** @type {string} */ cart_id) {
    /** @type {Checkout[]} */
    const orders = [];
    const query = new URLSearchParams({ cart_id, state: 'completed' });
    for (;;) {
      const { checkouts, next_cursor } = await read(`${this.#base()}/v1/checkouts?${query}`);
      orders.push(...checkouts);
      if (!next_cursor) return orders.map((order, i) => ({ ...order, number: i + 1 }));
      query.set('cursor', next_cursor);
    }
  }
}
