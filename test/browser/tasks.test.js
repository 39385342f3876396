// @ts-check
// Tests how the back office shows undelivered orders, open refunds and slow payments.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { after } from 'node:test';
import { checkAccessibility, eventually, inBrowser, server } from './harness.js';
import { awaitExpiry, backEnd, click, complete, enterKey, fillCart, keys, search, startPayment } from './office.js';
import { expectText, region } from './shop.js';

/** @import { Page } from 'playwright-core' */

const desktop = { viewport: { width: 1280, height: 1200 }, expected: /Failed to load resource.*\/v1\// };

/** @type {Record<string, number>} the status of the page with which the shop answers an order's webhook */
const orderStatuses = { 'A-1001': 403, 'A-1002': 410, 'A-1003': 202 };

/** @type {Set<string>} the references of the payments that have succeeded; the others are processing */
const paid = new Set();

const shop = createServer(async (request, response) => {
  const { type, data, action, fields, reference = fields?.reference } = /** @type {any} */ (await json(request));
  if (type !== 'payment') {
    response.writeHead(orderStatuses[data.order_id] ?? 204).end('<html></html>');
    return;
  }
  const refunding = action === 'refund' && reference === 'cs_accepted';
  response.end(JSON.stringify({ state: paid.has(reference) && !refunding ? 'paid' : 'processing', reference }));
});
const { hostname, port } = new URL(process.env.SHOP_URL ?? '');
shop.listen(Number(port), hostname);
after(() => shop.close().closeAllConnections());

/** Opens a checkout whose managed payment is processing, and returns its id. It opens another if the first expires too soon. */
async function startDebit(/** @type {string} */ reference) {
  const cart = await fillCart({});
  const { context } = await backEnd('GET', `/v1/carts/${cart}`);
  return eventually(async () => {
    const { body: { id } } = await backEnd('POST', `/v1/carts/${cart}/checkout`, {}, { 'Cart-Context': context });
    assert.equal((await backEnd('POST', `/v1/checkouts/${id}/pay`, { fields: { reference } })).body.status, 'processing');
    return id;
  }, 60_000);
}

/** Lets a payment succeed after the back end has taken the given steps on its checkout. */
async function payLate(/** @type {string} */ reference, /** @type {string[]} */ ...steps) {
  const path = `/v1/checkouts/${await startDebit(reference)}`;
  for (const step of steps) assert.equal((await backEnd('POST', `${path}/${step}`, {})).status, 200);
  paid.add(reference);
  // A failed refund returns 503, which backEnd would retry.
  await fetch(`${server}${path}/settle`, { method: 'POST', headers: { Authorization: `Bearer ${keys.storefront}` } });
}

async function signIn(/** @type {Page} */ page, fragment = '') {
  await page.goto(`/back-office${fragment}`);
  await enterKey(page, keys.support);
}

inBrowser('the first page shows undelivered orders and open refunds', desktop, async (page) => {
  for (const order of Object.keys(orderStatuses)) await complete(await startPayment(await fillCart({}), `pi_${order}`), order);
  await payLate('cs_owed', 'cancel');
  await payLate('cs_accepted', 'cancel');
  await payLate('cs_withheld', 'payments/1/fail', 'complete');
  await eventually(async () => {
    const { body } = await backEnd('GET', '/v1/tasks', undefined, { Authorization: `Bearer ${keys.support}` });
    assert.deepEqual(body.counts, { order_undelivered: 3, refund_owed: 1, refund_processing: 1, refund_withheld: 1 });
  }, 60_000);

  await signIn(page);
  const tasks = region(page, 'Needs attention');
  const group = (/** @type {string} */ hasText) => tasks.locator('details', { hasText });
  await expectText(group('3 paid orders not received'), /A-1001.*status 403.*A-1002.*status 410.*A-1003.*web page/);
  await expectText(group('1 refund withheld'), /cs_withheld/);
  await expectText(group('1 refund owed'), /cs_owed/);
  await checkAccessibility(page, 'office-tasks');
  await tasks.getByText('1 refund in progress').click();
  await expectText(group('1 refund in progress'), /do not repeat them.*cs_accepted/);
  await page.setViewportSize({ width: 390, height: 1200 });
  await checkAccessibility(page, 'office-tasks-phone');
  await tasks.getByRole('link', { name: 'A-1001' }).click();
  await page.getByRole('heading', { name: 'Order A-1001' }).waitFor();
});

inBrowser('the first page says if it cannot list the tasks', desktop, async (page) => {
  let status = 500;
  await page.route('**/v1/tasks?*', (route) => route.fulfill({ status, json: {} }));
  await signIn(page);
  await expectText(page.getByRole('alert'), /Cannot check for undelivered orders/);
  status = 404;
  await click(page, 'Try again');
  await page.getByText('this node is not upgraded yet').waitFor();
});

inBrowser('a debit in progress is not stuck', desktop, async (page) => {
  await awaitExpiry(await startDebit('cs_debit'));
  await signIn(page, '#stuck');
  await page.getByText('No payment is stuck.').waitFor();
  await search(page, 'cs_debit');
  await page.getByRole('row', { name: 'Processing' }).getByRole('link').click();
  await page.getByText('The provider is processing this payment.').waitFor();
  await expectText(region(page, 'Payments'), /cs_debit.*Processing/);
  await checkAccessibility(page, 'office-debit');
  await click(page, 'End it anyway');
  await expectText(page.getByRole('dialog'), /First look up the payment/);
});
