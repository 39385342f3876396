// @ts-check
// Finds the carts that a view of the demo begins with, or makes them.
import { itemOf } from '../cart/replica.js';
import { candidates, take } from '../cart/shopper.js';
import { exists, newKey, Problem, send } from '../lib/api.js';
import { currency, products } from '../lib/catalogue.js';
import { baseOf, isCutOff, isUp, nearest, state } from '../lib/demo.js';
import { pause } from '../lib/wait.js';

/** @import { Region } from '../lib/demo.js' */
/** @import { CartKey } from '../vendor/cartd-client.js' */

/**
 * @typedef {'guest' | 'merging' | 'customer'} Standing
 * @typedef {{ name: string, guest: CartKey, is: Standing }} Device
 * @typedef {{ customer: string, cart?: string, devices: Device[] }} Visit a customer with a device in each region, and her cart once she has logged in
 */

/** What each device has in its cart as a guest, by SKU. @type {[name: string, units: Record<string, number>][]} */
const devices = [['laptop', { MUG: 2, PLANT: 1 }], ['phone', { MUG: 1, HEADPHONES: 1 }], ['tablet', {}], ['desktop', {}], ['TV', {}], ['watch', {}]];

const regions = () => state.value?.regions ?? [];

/** Whether any region has a cart: one that is cut off may be the only one. */
const known = (/** @type {CartKey} */ { id }) => exists(`/demo/carts/${encodeURIComponent(id)}/history`);

/** Makes a cart in a region, or else in one that others hear of. @returns {Promise<CartKey>} */
async function create(/** @type {Record<string, number>} */ units, /** @type {Region[]} */ ...wanted) {
  const nodes = [...wanted, ...regions().filter(({ name }) => !isCutOff(name)), ...regions()].map(nearest);
  const line_items = products.filter(({ sku }) => units[sku]).map((product) => itemOf(product, {}, units[product.sku]));
  const { id, token } = await (await send('POST', `${baseOf(nodes.find(isUp) ?? nodes[0])}/v1/carts`, { body: { currency, line_items } })).json();
  return { id, token };
}

/** Repeats a task for as long as that may help. @template T @param {() => Promise<T>} task */
async function patiently(task) {
  for (;;) {
    try {
      return await task();
    } catch (error) {
      if (!(error instanceof Problem) || error.retryAfter === undefined) throw error;
      await pause(error.retryAfter);
    }
  }
}

/** Finds the one cart of the shop: that of the address, or else the last one, or else a new one. */
export const findCart = () => patiently(async () => {
  for (const key of candidates()) {
    if (await known(key)) return take(key);
  }
  take(await create({ TEE: 1, MUG: 2, PLANT: 1 }));
});

const item = 'cartd-visit';

/** Keeps a visit over a reload; null forgets it. */
export const keep = (/** @type {Visit | null} */ visit) => sessionStorage.setItem(item, JSON.stringify(visit));

/** Finds the visit of this tab, or begins one, with a customer of its own. @returns {Promise<Visit>} */
export const findVisit = () => patiently(async () => {
  /** @type {Visit | null} */
  const last = JSON.parse(sessionStorage.getItem(item) ?? 'null');
  if (last?.devices.length === regions().length && (await known(last.devices[0].guest))) return last;
  const guests = await Promise.all(regions().map((region, i) => create(devices[i][1], region)));
  /** @type {Visit} */
  const visit = { customer: `mia-${newKey().slice(0, 12)}`, devices: guests.map((guest, i) => ({ name: devices[i][0], guest, is: 'guest' })) };
  keep(visit);
  return visit;
});
