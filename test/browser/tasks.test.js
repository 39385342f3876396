// @ts-check
// Tests how the back office shows undelivered orders, open refunds, slow payments and a failing payment endpoint.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { after } from 'node:test';
import { checkAccessibility, eventually, inBrowser, server } from './harness.js';
import { awaitExpiry, backEnd, click, complete, enterKey, fillCart, keys, search, startPayment } from './office.js';
import { expectText, region } from './shop.js';

/** @import { Page } from 'playwright-core' */

const phoneViewport = { width: 390, height: 1200 };
const desktop = { viewport: { width: 1280, height: 1200 }, expected: /Failed to load resource.*\/v1\// };

/** @type {Record<string, number>} the status of the page with which the shop answers an order's webhook */
const orderStatuses = { 'A-1001': 403, 'A-1002': 410, 'A-1003': 202, 'A-1004': 500 };

/** @type {Set<string>} the references of the payments that have succeeded; the others are processing */
const paid = new Set();

const shop = createServer(async (request, response) => {
  const { type, data, action, fields, reference = fields?.reference } = /** @type {any} */ (await json(request));
  if (type !== 'payment') {
    response.writeHead(orderStatuses[data.order_id] ?? 204).end('<html></html>');
    return;
  }
  if (reference === 'cs_broken') {
    response.writeHead(500).end();
    return;
  }
  if (reference === 'cs_left') {
    response.end(JSON.stringify({ state: 'open', reference, url: 'https://bank.example/pay' }));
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

async function signIn(/** @type {Page} */ page, fragment = '', key = keys.support) {
  await page.goto(`/back-office${fragment}`);
  await enterKey(page, key);
}

inBrowser('the first page shows undelivered orders and open refunds', desktop, async (page) => {
  for (const order of ['A-1001', 'A-1002', 'A-1003']) await complete(await startPayment(await fillCart({}), `pi_${order}`), order);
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
  await page.setViewportSize(phoneViewport);
  await checkAccessibility(page, 'office-tasks-phone');
  await tasks.getByRole('link', { name: 'A-1001' }).click();
  await page.getByRole('heading', { name: 'Order A-1001' }).waitFor();
});

inBrowser('the first page says if it cannot list the tasks', desktop, async (page) => {
  await page.route('**/v1/tasks?*', (route) => route.fulfill({ status: 500, json: {} }));
  await signIn(page);
  await expectText(page.getByRole('alert'), /Cannot check for undelivered orders/);

  await page.unroute('**/v1/tasks?*');
  await click(page, 'Try again');
  await page.getByRole('alert').waitFor({ state: 'detached' });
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

inBrowser('an order’s page and its erasure say that the shop has not received it', desktop, async (page) => {
  const undelivered = await startPayment(await fillCart({ email: 'ada@example.com' }), 'pi_undelivered');
  const delivered = await startPayment(await fillCart({}), 'pi_delivered');
  await complete(undelivered, 'A-1004');
  await complete(delivered, 'A-1005');
  const dialog = page.getByRole('dialog');

  await signIn(page, `#checkout/${undelivered}`, keys.admin);
  await expectText(page.getByRole('note'), /The shop has not received this paid order/);
  await checkAccessibility(page, 'office-undelivered');
  await click(page, 'Erase…');
  await expectText(dialog, /has not received this paid order.*arrives without the email and addresses/);
  await checkAccessibility(page, 'office-undelivered-erase');
  await page.setViewportSize(phoneViewport);
  await checkAccessibility(page, 'office-undelivered-erase-phone');
  await click(page, 'Close');

  await page.route('**/v1/tasks?*', (route) => route.fulfill({ status: 400, json: {} }));
  await click(page, 'Erase…');
  await expectText(dialog.getByRole('alert'), /Cannot check whether the shop has received the order/);
  await page.unrouteAll();

  await eventually(async () => {
    const { body } = await backEnd('GET', `/v1/tasks?checkout_id=${delivered}`, undefined, { Authorization: `Bearer ${keys.support}` });
    assert.deepEqual(body.tasks, []);
  });
  await page.goto(`/back-office#checkout/${delivered}`);
  await page.getByRole('heading', { name: 'Order A-1005' }).waitFor();
  await click(page, 'Erase…');
  await dialog.getByLabel('cannot be undone').waitFor();
  assert.equal(await page.getByText('has not received').count(), 0);
});

inBrowser('the erasure of a checkout warns of its pending payment', desktop, async (page) => {
  await signIn(page, `#checkout/${await startDebit('cs_pending')}`, keys.admin);
  await click(page, 'Erase…');
  await expectText(page.getByRole('dialog'), /A payment is still pending/);
});

inBrowser('a payment that is being refunded does not read as failed', desktop, async (page) => {
  await payLate('cs_late', 'payments/1/fail', 'cancel');

  await signIn(page);
  await search(page, 'cs_late');
  await region(page, 'Checkouts').getByRole('link').click();
  await expectText(region(page, 'Payments'), /cs_late.*Refund owed/);
  await expectText(page.getByRole('note'), /Payment attempt 1 succeeded/);
  await checkAccessibility(page, 'office-refund');
});

inBrowser('a cart’s page says that the payment endpoint fails', desktop, async (page) => {
  const ordering = region(page, 'Ordering');
  const cart = await fillCart({});
  const { context } = await backEnd('GET', `/v1/carts/${cart}`);
  await eventually(async () => { // The checkout may expire too soon.
    const { body: { id } } = await backEnd('POST', `/v1/carts/${cart}/checkout`, {}, { 'Cart-Context': context });
    const headers = { Authorization: `Bearer ${keys.storefront}`, 'Content-Type': 'application/json' };
    const response = await fetch(`${server}/v1/checkouts/${id}/pay`, { method: 'POST', headers, body: '{"fields":{"reference":"cs_broken"}}' });
    assert.match(await response.text(), /payment endpoint failed/);
  }, 60_000);

  await signIn(page, `#cart/${cart}`);
  await expectText(ordering, /payment endpoint failed.*status 500/);
  assert.doesNotMatch(await ordering.innerText(), /Nothing stands in the way/);
  await checkAccessibility(page, 'office-payment-endpoint');
  await region(page, 'Checkouts').getByRole('link').first().click();
  await expectText(region(page, 'Payments'), /Not created.*payment endpoint failed or refused/);
  await page.setViewportSize(phoneViewport);
  await checkAccessibility(page, 'office-not-created-phone');

  // After a recovery, as at another node, only the cart's own attempt remains.
  await startDebit('cs_recovered');
  await page.goBack();
  await expectText(ordering, /^Ordering The latest attempt to pay for this cart created no payment/);
  await page.goto(`/back-office#cart/${await fillCart({})}`);
  await expectText(ordering, /Nothing stands in the way/);
});

inBrowser('a managed payment that the shopper has left is no obstacle', desktop, async (page) => {
  const cart = await fillCart({});
  const { context } = await backEnd('GET', `/v1/carts/${cart}`);
  await eventually(async () => {
    const { body: { id } } = await backEnd('POST', `/v1/carts/${cart}/checkout`, {}, { 'Cart-Context': context });
    assert.equal((await backEnd('POST', `/v1/checkouts/${id}/pay`, { fields: { reference: 'cs_left' } })).body.status, 'action-required');
  }, 60_000);

  await signIn(page, `#cart/${cart}`);
  await expectText(region(page, 'Ordering'), /Nothing stands in the way of an order\. A payment is \w+, but the shopper’s next one replaces it/);
  await checkAccessibility(page, 'office-replaceable');
});
