// @ts-check
// The race for the last unit of the limited product. Each region's shopper has a separate cart, because checkouts of one
// cart would exclude each other even without a limit.
import { signal } from '../vendor/signals.js';
import { itemOf } from '../cart/replica.js';
import { read, send } from '../lib/api.js';
import { currency, productOf } from '../lib/catalog.js';
import { baseOf, isCutOff, isUp, nearest, restock } from '../lib/demo.js';
import { until } from '../lib/wait.js';
import { Column } from './column.js';
import { charge } from './purchase.js';

/** @import { Product } from '../lib/catalog.js' */
/** @import { Region } from '../lib/demo.js' */
/** @import { Checkout } from '../vendor/cartd-client.js' */

export const prize = /** @type {Product} */ (productOf('PRINT'));

/** How long a shopper waits for a total, in ms. Without a total, the till reports why no checkout opens. */
const quoteTimeout = 15_000;

/** One region's shopper. */
export class Racer {
  /** The shopper's cart and till; null until the cart is created. */
  column = signal(/** @type {Column | null} */ (null));
  busy = signal(false);
  /** Why the cart could not be created or opened, or ''. The till reports all later errors. */
  errorMessage = signal('');

  constructor(/** @type {Region} */ region) {
    this.region = region;
  }

  /** Tries to buy one unit, with a new cart. */
  async buy() {
    this.busy.value = true;
    this.errorMessage.value = '';
    this.close();
    try {
      this.column.value = await this.#createCart();
      const { replica, till } = this.column.value;
      await replica.client;
      await until(() => !replica.quoting.value, quoteTimeout);
      await till.open((checkout) => till.pay(checkout, charge));
    } catch (/** @type {any} */ error) {
      this.errorMessage.value = error.message;
    }
    this.busy.value = false;
    updateLosers();
  }

  /** Asks again why the unit is unavailable, if another payment was the reason. It does not pay. */
  recheck() {
    const till = this.column.value?.till;
    const outcome = till?.outcome.value;
    const lostToPayment = outcome?.is === 'limited' && outcome.reasons.some(({ payments_pending }) => payments_pending);
    if (lostToPayment) void till?.open(() => {});
  }

  /** Forgets the cart and its outcome. */
  close() {
    this.column.value?.replica.close();
    this.column.value = null;
  }

  async #createCart() {
    const body = { currency, line_items: [itemOf(prize)] };
    const response = await send('POST', `${baseOf(nearest(this.region))}/v1/carts`, { body });
    const { id, token } = await response.json();
    return new Column(this.region, { id, token });
  }
}

/** The shoppers of the latest race. */
export const racers = signal(/** @type {Racer[]} */ ([]));

/** Tells the losers that the unit is sold, once the race is over. */
function updateLosers() {
  const all = racers.value;
  const sold = all.some(({ column }) => column.value?.till.outcome.value?.is === 'ordered');
  if (!sold || all.some(({ busy }) => busy.value)) return;
  for (const racer of all) racer.recheck();
}

/**
 * Ends the payments for the prize that a cut or a closed page has left pending, as a shop's staff would. Otherwise the losers of
 * all later races would be told to wait for them.
 */
async function endLeftoverPayments(/** @type {Region[]} */ regions) {
  const node = regions.filter(({ name }) => !isCutOff(name)).map(nearest).find(isUp);
  if (!node) return;

  const base = `${baseOf(node)}/v1/checkouts`;
  const query = new URLSearchParams({ payment_state: 'pending' });
  for (;;) {
    /** @type {{ checkouts: Checkout[], next_cursor: string | null }} */
    const { checkouts, next_cursor } = await read(`${base}?${query}`);
    const ofPrize = checkouts.filter(({ line_items }) => line_items.some(({ sku }) => sku === prize.sku));
    for (const { id, payment } of ofPrize) await send('POST', `${base}/${id}/payments/${payment?.attempt}/fail`);
    if (!next_cursor) return;
    query.set('cursor', next_cursor);
  }
}

export const restocking = signal(false);

/** Restocks, and then buys in all regions at once. It rejects only if restocking fails. */
export async function race(/** @type {Region[]} */ regions) {
  for (const racer of racers.value) racer.close();
  racers.value = [];
  restocking.value = true;
  await endLeftoverPayments(regions).catch(() => {}); // The restock allows for them anyway.
  await restock().finally(() => (restocking.value = false));
  racers.value = regions.map((region) => new Racer(region));
  await Promise.all(racers.value.map((racer) => racer.buy()));
}
