// Helpers for testing examples/static, whose pages are on another origin than the node.
import assert from 'node:assert/strict';
import { before } from 'node:test';
import { eventually, server } from './harness.js';

export const node = process.env.NODE_URL;
export const shopDir = process.env.SHOP_DIR;

export const desktop = { viewport: { width: 1280, height: 900 }, reducedMotion: 'reduce' };
export const phone = { ...desktop, viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };

before(() => eventually(async () => {
  for (const url of [server, `${node}/readyz`]) assert.ok((await fetch(url)).ok, url);
}, 60_000));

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

/** Presses the payment button, and returns the fields that it posted. */
export async function goToBank(page, total) {
  const [request] = await Promise.all([page.waitForRequest(`${server}/pay`), button(page, 'Continue to payment').press('Enter')]);
  await page.getByText(`Pay ${total} to`).waitFor();
  return request.postDataJSON();
}

export async function payAtBank(page) {
  await button(page, 'Pay').click();
  await page.getByRole('heading', { name: 'Thank you' }).waitFor();
}
