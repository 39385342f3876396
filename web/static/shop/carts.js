// @ts-check
// Finds or creates the initial carts of the demo's views.
import { itemOf } from '../cart/replica.js';
import { candidates, take } from '../cart/shopper.js';
import { exists, newKey, Problem, send } from '../lib/api.js';
import { currency, productOf } from '../lib/catalog.js';
import { baseOf, isCutOff, isUp, nearest, state } from '../lib/demo.js';
import { pauseAtLeast } from '../lib/wait.js';

/** @import { Product } from '../lib/catalog.js' */
/** @import { Region } from '../lib/demo.js' */
/** @import { CartKey } from '../vendor/cartd-client.js' */

/**
 * @typedef {'guest' | 'merging' | 'customer'} Standing
 * @typedef {{ name: string, guest: CartKey, is: Standing }} Device
 * @typedef {{ customer: string, cart?: string, devices: Device[] }} Visit a customer with one device per region; `cart` is set at login
 */

/**
 * The initial guest cart of each device, as quantities by SKU.
 * @type {[name: string, units: Record<string, number>][]}
 */
const devices = [['laptop', { MUG: 2, PLANT: 1 }], ['phone', { MUG: 1, HEADPHONES: 1 }], ['tablet', {}], ['desktop', {}], ['TV', {}], ['watch', {}]];

const regions = () => state.value?.regions ?? [];

/** Reports whether any region has a cart. It may exist only in a region that is cut off. */
const known = (/** @type {CartKey} */ { id }) => exists(`/demo/carts/${encodeURIComponent(id)}/history`);

/**
 * Creates a cart in a wanted region, falling back to one that is not cut off.
 * @returns {Promise<CartKey>}
 */
async function create(/** @type {Record<string, number>} */ units, /** @type {Region[]} */ ...wanted) {
  const nodes = [...wanted, ...regions().filter(({ name }) => !isCutOff(name)), ...regions()].map(nearest);
  const line_items = Object.entries(units).map(([sku, quantity]) => itemOf(/** @type {Product} */ (productOf(sku)), {}, quantity));
  const { id, token } = await (await send('POST', `${baseOf(nodes.find(isUp) ?? nodes[0])}/v1/carts`, { body: { currency, line_items } })).json();
  return { id, token };
}

/**
 * Runs a task, retrying after every retryable error.
 * @template T @param {() => Promise<T>} task
 */
async function withRetries(task) {
  for (;;) {
    try {
      return await task();
    } catch (error) {
      if (!(error instanceof Problem) || error.retryAfter === undefined) throw error;
      await pauseAtLeast(error.retryAfter);
    }
  }
}

/** Selects the shop's cart: the one in the URL, else the last one used, else a new one. */
export const findCart = () => withRetries(async () => {
  for (const key of candidates()) {
    if (await known(key)) return take(key);
  }
  take(await create({ TEE: 1, MUG: 2, PLANT: 1 }));
});

const item = 'cartd-visit';

/** Saves a visit across reloads. Null deletes it. */
export const keep = (/** @type {Visit | null} */ visit) => sessionStorage.setItem(item, JSON.stringify(visit));

/**
 * Returns this tab's visit, or starts one with a new customer.
 * @returns {Promise<Visit>}
 */
export const findVisit = () => withRetries(async () => {
  /** @type {Visit | null} */
  const last = JSON.parse(sessionStorage.getItem(item) ?? 'null');
  if (last?.devices.length === regions().length && (await known(last.devices[0].guest))) return last;
  const guests = await Promise.all(regions().map((region, i) => create(devices[i][1], region)));
  /** @type {Visit} */
  const visit = { customer: `mia-${newKey().slice(0, 12)}`, devices: guests.map((guest, i) => ({ name: devices[i][0], guest, is: 'guest' })) };
  keep(visit);
  return visit;
});
