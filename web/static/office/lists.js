// @ts-check
// The lists of recent orders, stuck payments and abandoned carts.
import { useMemo } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { signal } from '../vendor/signals.js';
import { counted, listed, money } from '../lib/format.js';
import { PagedTable } from './paged-table.js';
import { amount, Heading, isStuck, link, text, time } from './parts.js';
import { refresh } from './route.js';
import { toBuy } from './saved.js';
import { cartRow, shopper } from './tables.js';
import { Tasks } from './tasks.js';

/** @import { Cart, Checkout } from '../vendor/cartd-client.js' */

const Refresh = () => html`<button onClick=${() => refresh()}>Refresh</button>`;

export function RecentOrders() {
  // A filter on the time of completion also orders the list by that time.
  const filters = { completed_from: '2000-01-01T00:00:00Z', order: 'newest' };
  const row = (/** @type {Checkout} */ checkout) => ({
    Order: link('checkout', checkout.id, checkout.order_id),
    Shopper: shopper(checkout),
    Completed: time(checkout.completed_at),
    Items: checkout.total_quantity,
    Total: amount(checkout.total),
  });
  return html`
    <${Heading} title="Recent orders" about="Completed checkouts, newest first."><${Refresh} /><//>
    <${Tasks} />
    <${PagedTable} name="checkouts" filters=${filters} row=${row} empty="No orders yet." />`;
}

export function StuckPayments() {
  const filters = { state: 'expired', payment_state: 'pending' };
  const row = (/** @type {Checkout} */ checkout) => ({
    Checkout: link('checkout', checkout.id),
    Shopper: shopper(checkout),
    Started: time(checkout.payment?.started_at),
    Reference: html`<code>${text(checkout.payment?.reference)}</code>`,
    Total: amount(checkout.total),
  });
  const about = 'These checkouts expired during a payment. Each blocks its cart. Payments that the provider is processing are not listed.';
  return html`
    <${Heading} title="Stuck payments" about=${about}><${Refresh} /><//>
    <${PagedTable} name="checkouts" filters=${filters} keep=${isStuck} row=${row} empty="No payment is stuck." />`;
}

/** @type {Record<string, { minHours: number, maxHours?: number }>} */
const idlePeriods = {
  '1 to 24 hours': { minHours: 1, maxHours: 24 },
  '1 to 7 days': { minHours: 24, maxHours: 7 * 24 },
  'over 7 days': { minHours: 7 * 24 },
};
const idlePeriod = signal('1 to 24 hours');

/** Returns the filters for the carts that have been idle for a period. */
function idleFilters(/** @type {string} */ period) {
  const { minHours, maxHours } = idlePeriods[period];
  const ago = (/** @type {number} */ hours) => new Date(Date.now() - hours * 3_600_000).toISOString();
  return { state: 'active', updated_before: ago(minHours), updated_after: maxHours ? ago(maxHours) : '' };
}

/** Sums carts by currency: "3 carts worth €75.00 and $20.00". */
function describeValue(/** @type {Cart[]} */ carts) {
  /** @type {Map<string, number>} */
  const sums = new Map();
  for (const { subtotal } of carts.map(toBuy)) sums.set(subtotal.currency, (sums.get(subtotal.currency) ?? 0) + subtotal.amount);
  const amounts = [...sums].map(([currency, sum]) => money(sum, currency));
  return `${counted(carts.length, 'cart')} worth ${listed(amounts)}`;
}

export function AbandonedCarts() {
  const period = idlePeriod.value;
  const filters = useMemo(() => idleFilters(period), [period]); // A cursor is valid only with the same times.
  const choose = (/** @type {{ currentTarget: HTMLSelectElement }} */ event) => {
    idlePeriod.value = event.currentTarget.value;
  };
  const hasItems = (/** @type {Cart} */ cart) => toBuy(cart).total_quantity > 0;
  return html`
    <${Heading} title="Abandoned carts" about="Carts that still have items, longest idle first.">
      <label class="choice">
        Idle for
        <select value=${period} onChange=${choose}>${Object.keys(idlePeriods).map((name) => html`<option>${name}</option>`)}</select>
      </label>
    <//>
    <${PagedTable} key=${period} name="carts" filters=${filters} keep=${hasItems} row=${cartRow} summary=${describeValue}
      empty=${`No cart has been idle for ${period}.`} />`;
}
