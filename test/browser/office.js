// @ts-check
// Helpers for testing the back office page. The node's checkouts expire within seconds.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { eventually, server } from './harness.js';

/** @import { Page } from 'playwright-core' */

export const keys = { storefront: process.env.STOREFRONT_KEY ?? '', support: process.env.SUPPORT_KEY ?? '', admin: process.env.ADMIN_KEY ?? '' };

/** Sends a request as the shop's back end. It retries after 503, which a busy machine can cause. */
export function backEnd(/** @type {string} */ method, /** @type {string} */ path, /** @type {unknown} */ body = undefined, more = {}) {
  const headers = { Authorization: `Bearer ${keys.storefront}`, 'Content-Type': 'application/json', 'Idempotency-Key': randomUUID(), ...more };
  return eventually(async () => {
    const response = await fetch(server + path, { method, headers, body: JSON.stringify(body) });
    assert.notEqual(response.status, 503);
    return { status: response.status, context: response.headers.get('Cart-Context'), body: await response.json() };
  });
}

const euros = (/** @type {number} */ amount) => ({ amount, currency: 'EUR' });

/** Fills a guest's or a customer's cart with €66.00 of products, and returns its id. */
export async function fillCart(/** @type {object} */ details, customer = '') {
  const { body: cart } = customer
    ? await backEnd('GET', '/v1/me/cart?currency=EUR', undefined, { 'Cart-Customer': customer })
    : await backEnd('POST', '/v1/carts', { currency: 'EUR' });
  const operations = [
    { type: 'add', sku: 'MUG', title: 'Enamel mug', options: { color: 'blue' }, quantity: 2, unit_price: euros(1400) },
    { type: 'add', sku: 'TEAPOT', title: 'Teapot', unit_price: euros(3800) },
  ];
  await backEnd('POST', `/v1/carts/${cart.id}/operations`, { operations }, customer ? { 'Cart-Customer': customer } : {});
  assert.equal((await backEnd('PATCH', `/v1/carts/${cart.id}`, details)).body.total_quantity, 3);
  return cart.id;
}

/** Opens a checkout with a pending payment, and returns its id. It opens another if the first expires too soon. */
export async function startPayment(/** @type {string} */ cart, /** @type {string} */ reference) {
  const opening = {
    adjustments: [{ type: 'shipping', label: 'Standard shipping', amount: euros(490) }],
    holds: [{ key: 'stock:TEAPOT', quantity: 1, limit: 40 }],
    private_metadata: { risk: 'low' },
  };
  const { context } = await backEnd('GET', `/v1/carts/${cart}`);
  const id = await eventually(async () => {
    const { body: checkout } = await backEnd('POST', `/v1/carts/${cart}/checkout`, opening, { 'Cart-Context': context });
    const { body: payment } = await backEnd('POST', `/v1/checkouts/${checkout.id}/payments`);
    assert.equal(payment.state, 'pending', payment.detail);
    return checkout.id;
  }, 60_000);
  await backEnd('PATCH', `/v1/checkouts/${id}/payments/1`, { reference });
  return id;
}

export const awaitExpiry = (/** @type {string} */ checkout) =>
  eventually(async () => assert.equal((await backEnd('GET', `/v1/checkouts/${checkout}`)).body.state, 'expired'));

export async function complete(/** @type {string} */ checkout, /** @type {string} */ order) {
  assert.equal((await backEnd('POST', `/v1/checkouts/${checkout}/complete`, { order_id: order })).status, 200);
}

export const click = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole('button', { name }).click();

export async function enterKey(/** @type {Page} */ page, /** @type {string} */ key) {
  await page.getByLabel('API key').fill(key);
  await click(page, 'Sign in');
}

export async function search(/** @type {Page} */ page, /** @type {string} */ query) {
  await page.getByRole('searchbox').fill(query);
  await page.getByRole('searchbox').press('Enter');
}
