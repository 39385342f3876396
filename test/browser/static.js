// Helpers for testing examples/static, whose pages are on another origin than the node.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHmac, randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { before } from 'node:test';
import { eventually, server } from './harness.js';

export const node = process.env.NODE_URL;
export const shopDir = process.env.SHOP_DIR;

export const desktop = { viewport: { width: 1280, height: 900 }, reducedMotion: 'reduce' };
export const phone = { ...desktop, viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
export const smallPhone = { ...phone, viewport: { width: 375, height: 667 } };

before(() => eventually(async () => {
  for (const url of [server, `${node}/readyz`]) assert.ok((await fetch(url)).ok, url);
}, 60_000));

export const script = `<script type="module" src="${node}/cartd.js" data-currency="EUR"></script>`;
export const withDrawer = '<cartd-add sku="MUG">Add to cart</cartd-add> <cartd-count></cartd-count> <cartd-cart checkout-url="/pay"></cartd-cart>';
export const withInline = withDrawer.replace('checkout-url', 'inline checkout-url');

/** Writes a page without any CSS, which the example's back end serves, and returns its path. */
export function writePage(body, { head = script, lang = 'en', extension = 'html', name = `/${randomUUID()}.${extension}` } = {}) {
  writeFileSync(`${shopDir}/public${name}`, `<!doctype html><html lang="${lang}"><meta charset="utf-8"><meta name="color-scheme" content="light dark">
    <meta name="viewport" content="width=device-width"><title>Shop</title><link rel="icon" href="/images/mug.svg">${head}<main><h1>Shop</h1>${body}</main>`);
  return name;
}

export const open = (page, body, options) => page.goto(writePage(body, options));

export const query = (sql) => execFileSync('sqlite3', ['-cmd', '.timeout 30000', `${shopDir}/data/shop.db`, sql], { encoding: 'utf8' }).split('\n').filter(Boolean);

export const orderOf = (email) => eventually(async () => {
  const orders = query('SELECT checkout FROM orders').map((row) => JSON.parse(row)).filter((order) => order.email === email);
  assert.equal(orders.length, 1);
  return orders[0];
}, 60_000);

/** Returns a new token for a customer, which is valid for `seconds`. */
export function jwtFor(sub, seconds = 3600) {
  const claims = { iss: process.env.CARTD_JWT_ISSUER, aud: 'cartd', sub, jti: randomUUID(), exp: Math.floor(Date.now() / 1000) + seconds };
  const signed = [{ alg: 'HS256' }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${signed}.${createHmac('sha256', process.env.CARTD_JWT_SECRET).update(signed).digest('base64url')}`;
}

/** Waits until the center of an element in a shadow root is on screen and not covered. */
export const expectInView = (locator) => eventually(async () => assert.ok(await locator.evaluate((element) => {
  const { x, y, width, height } = element.getBoundingClientRect();
  return element.contains(element.getRootNode().elementFromPoint(x + width / 2, y + height / 2));
}), `${locator} is out of view`));

export const button = (scope, name) => scope.getByRole('button', { name, exact: true });
export const field = (page, name) => page.getByRole('textbox', { name, exact: true });
export const panel = (page) => page.locator('[part=panel]');

export const cartOf = (page) => page.evaluate(async (node) => {
  const { cart } = await import(`${node}/cartd.js`);
  return (await cart).current;
}, node);

/** Waits for a total that belongs to the current cart. */
export const expectTotal = (page, total) => page.locator('[aria-busy=false] [part=total]', { hasText: total }).waitFor();

export const expectCount = (page, count) => page.getByText(`Items in your cart: ${count}`, { exact: true }).waitFor();

export async function fillDetails(page, email) {
  const values = { Email: email, 'Full name': 'Ada Lovelace', Address: 'Unter den Linden 1', 'Postal code': '10117', City: 'Berlin' };
  for (const [name, value] of Object.entries(values)) await field(page, name).fill(value);
  const country = page.getByRole('combobox', { name: 'Country' });
  await country.focus();
  await country.selectOption('Germany');
  await page.getByRole('radio', { name: 'Standard' }).press('Space');
}

/** Accepts the terms, if the page has any. */
export async function acceptTerms(page) {
  for (const box of await page.locator('[name=terms]:not(:checked)').all()) await box.press('Space');
}

/** Presses the payment button, and returns the fields that it posted. */
export async function goToBank(page, total) {
  await acceptTerms(page);
  const [request] = await Promise.all([page.waitForRequest(`${server}/pay`), button(page, 'Continue to payment').press('Enter')]);
  await page.getByText(`Pay ${total} to`).waitFor();
  return request.postDataJSON();
}

export async function payAtBank(page) {
  await button(page, 'Pay').click();
  await page.getByRole('heading', { name: 'Thank you' }).waitFor();
}

export const add = (page, title) => button(page.getByRole('article').filter({ hasText: title }), 'Add to cart').click();

export const paymentsOf = ({ checkout_id }) => query(`SELECT status, amount FROM payments WHERE checkout_id = '${checkout_id}' ORDER BY attempt`);

export const secret = (name) => new RegExp(`^${name}='?([^'\n]+)`, 'm').exec(readFileSync(`${shopDir}/data/backend.env`, 'utf8'))[1];

/** Sends a webhook as cartd would have `age` seconds ago, and returns the status. */
export async function sendWebhook(event, { age = 0, key = secret('CARTD_WEBHOOK_SECRET').replace('whsec_', '') } = {}) {
  const body = JSON.stringify(event);
  const timestamp = Math.floor(Date.now() / 1000) - age;
  const signature = createHmac('sha256', Buffer.from(key, 'base64')).update(`1.${timestamp}.${body}`).digest('base64');
  const headers = { 'webhook-id': '1', 'webhook-timestamp': timestamp, 'webhook-signature': `v1,old v1,${signature}` };
  return (await fetch(`${server}/cartd/webhook`, { method: 'POST', headers, body })).status;
}

/** Fills a cart with one product, up to the payment button. */
export async function prepare(page, title, email, total) {
  await page.goto(server);
  await add(page, title);
  await button(page, 'Check out').click();
  await fillDetails(page, email);
  await acceptTerms(page);
  await expectTotal(page, total);
}

const unavailable = { code: 'pricing_unavailable', severity: 'error', detail: 'retry later' };

/** Takes the shop's part out of each quote, until `busy` of the result is cleared. */
export async function holdBackQuotes(page) {
  const shop = { busy: true };
  await page.route('**/quote', async (route) => {
    if (!shop.busy) return route.continue();
    const response = await route.fetch();
    const cart = await response.json();
    const quote = { subtotal: cart.quote.subtotal, total: null, adjustments: [], shipping_options: [], messages: [unavailable] };
    await route.fulfill({ response, json: { ...cart, quote } });
  });
  return shop;
}
