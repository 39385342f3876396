// @ts-check
// Tests the page of `cartd serve --dev`, on which a shopper can log in and pay.
import assert from 'node:assert/strict';
import { eventually, checkAccessibility, inBrowser } from './harness.js';
import { expectText } from './shop.js';

/** @import { Page } from 'playwright-core' */

const cart = (/** @type {Page} */ page) => page.getByRole('region', { name: 'Your cart' });
const press = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole('button', { name }).click();

async function secondTab(/** @type {Page} */ page) {
  const tab = await page.context().newPage();
  await tab.goto('/');
  return tab;
}

inBrowser('a login merges the guest cart into the customer cart in all tabs', {}, async (page) => {
  const logIn = async () => {
    await page.getByRole('textbox', { name: 'Your name' }).fill('Zoë');
    await press(page, 'Log in');
    await expectText(cart(page), /Logged in as Zoë/);
  };
  await page.goto('/');
  for (const product of ['Enamel mug', 'Enamel mug', 'Rubber plant']) await press(page, `Add ${product}`);
  await logIn();
  await press(page, 'Log out');
  await expectText(cart(page), /Nothing in it yet/);

  await press(page, 'Add Enamel mug');
  const second = await secondTab(page);
  await expectText(cart(second), /Total €14\.00/);
  await logIn();
  await expectText(cart(page), /Enamel mug blue 3 1 from this visit and 2 from before Rubber plant 1 1 from before/);
  await expectText(cart(second), /Logged in as Zoë.*Total €71\.00/);
  await checkAccessibility(page, 'welcome');
  await press(page, 'Set the older things aside');
  await expectText(cart(second), /Total €14\.00/);
  await page.reload();
  await press(page, 'Put back');
  await expectText(cart(second), /Total €71\.00/);
});

inBrowser('an open tab logs an erased customer out', { expected: /\b410\b/ }, async (page) => {
  await page.goto('/');
  await press(page, 'Log in');
  await expectText(cart(page), /Logged in as Mia/);
  assert.ok((await page.request.delete('/v1/customers/Mia')).ok());
  await page.getByRole('button', { name: 'Log in' }).waitFor();
  await page.waitForURL(/cart=/); // Only a guest cart's id appears in the URL.
  assert.deepEqual((await (await page.request.get('/v1/carts?customer_id=Mia')).json()).carts, []);
});

inBrowser('concurrent payments in two tabs place one order, and later adds stay in the cart', { expected: /\b409\b.*\/complete\)/ }, async (page) => {
  await page.goto('/');
  await press(page, 'Add Teapot');
  const tabs = [page, await secondTab(page)];
  for (const tab of tabs) await press(tab, 'Buy €38.00');
  for (const tab of tabs) await tab.getByRole('dialog').waitFor();
  await checkAccessibility(page, 'payment');
  const id = new URL(page.url()).searchParams.get('cart');
  await page.request.post(`/v1/carts/${id}/line-items`, { data: { sku: 'MUG', unit_price: { amount: 1400, currency: 'EUR' } } });
  await Promise.all(tabs.map((tab) => press(tab, 'Pay €38.00')));
  const outcomes = await Promise.all(tabs.map((tab) => cart(tab).getByRole('heading', { level: 3 }).textContent()));
  assert.deepEqual(outcomes.sort(), ['Already bought as order 1 €38.00', 'Order 1 €38.00']);
  for (const tab of tabs) await expectText(cart(tab), /Enamel mug.*Total €14\.00/);
  const { checkouts } = await (await page.request.get(`/v1/checkouts?cart_id=${id}`)).json();
  assert.deepEqual(checkouts.map((/** @type {any} */ { state }) => state), ['completed']);
});

inBrowser('leaving the payment dialog keeps the cart', {}, async (page) => {
  await page.goto('/');
  await press(page, 'Add Teapot');
  for (const back of [() => page.goBack(), () => page.reload().then(() => press(page, 'Back to the cart'))]) {
    await press(page, 'Buy €38.00');
    await page.getByRole('dialog').waitFor();
    await back();
    await eventually(async () => assert.equal(await page.getByRole('dialog').count(), 0));
    await expectText(cart(page), /Teapot.*Total €38\.00/);
  }
});
