// @ts-check
// Tests the page of `cartd serve --dev` with a developer's own --catalog-url and --quote-url.
import assert from 'node:assert/strict';
import { checkAccessibility, eventually, inBrowser } from './harness.js';
import { expectText } from './shop.js';

inBrowser('the page sells its own products and those of the catalog, at the total of the quote endpoint', {}, async (page) => {
  const cart = page.getByRole('region', { name: 'Your cart' });
  const press = (/** @type {string} */ name) => page.getByRole('button', { name }).click();
  await page.goto('/');
  await press('Add Teapot');
  await page.getByRole('textbox', { name: 'A product from your catalog' }).fill('SAMPLE-HONEY');
  await press('Add by SKU');
  await expectText(cart, /Teapot €38\.00.*Honey, 250 g €7\.90.*Total €50\.80/);

  // A price from the page would become a back end's own, and stop following the catalog.
  const raised = page.waitForRequest('**/operations');
  await press('One more Honey');
  assert.doesNotMatch((await raised).postData() ?? '', /unit_price/);
  await press('One less Honey');

  await cart.getByText('Full address').click();
  await cart.getByRole('textbox', { name: 'City' }).fill('Lyon');
  await cart.getByRole('textbox', { name: 'Country code' }).fill('fr');
  await press('Save the address');
  await expectText(cart, /Includes VAT 20% €9\.13 Total €54\.80/);
  await checkAccessibility(page, 'endpoints');
  await press('Buy €54.80');
  await press('Pay €54.80');
  await expectText(cart, /Order 1 €54\.80/);
});

inBrowser('the page shows the prices and the subtotal of a quote', {}, async (page) => {
  await page.route('**/quote', async (route) => {
    const response = await route.fetch();
    const json = await response.json();
    const unit_price = { amount: 3000, currency: 'EUR' };
    Object.assign(json.quote, { subtotal: unit_price, prices: [{ line_item_id: json.line_items[0].id, unit_price }] });
    await route.fulfill({ response, json });
  });
  await page.goto('/');
  await page.getByRole('button', { name: 'Add Teapot' }).click();
  await expectText(page.getByRole('region', { name: 'Your cart' }), /Teapot €30\.00.*Subtotal €30\.00/);
  await page.unrouteAll({ behavior: 'wait' });
});

inBrowser('a shipping option with a suffix is selected if the shop charges for it', {}, async (page) => {
  const cart = page.getByRole('region', { name: 'Your cart' });
  const select = page.getByRole('combobox', { name: 'Shipping option' });
  await page.goto('/');
  await page.getByRole('button', { name: 'Add Teapot' }).click();
  await expectText(cart, /Total €42\.90/);
  const path = `/v1/carts/${new URL(page.url()).searchParams.get('cart')}`;

  // The sample shop charges the standard rate for any option that it does not list.
  await page.request.patch(path, { data: { shipping_option: 'express:4711' }, failOnStatusCode: true });
  await expectText(cart, /shipping option is not available/);
  assert.equal(await select.inputValue(), '');
  await page.request.patch(path, { data: { shipping_option: 'standard:4711' }, failOnStatusCode: true });
  await eventually(async () => assert.equal(await select.inputValue(), 'standard'));
});

inBrowser('without a test bank, the custom elements post their checkout to the page', {}, async (page) => {
  const press = (/** @type {string} */ name) => page.getByRole('button', { name }).click();
  await page.goto('/elements');
  await page.getByRole('textbox', { name: 'A product from your catalog' }).fill('SAMPLE-HONEY');
  await press('Add to cart');
  await press('Check out');
  await page.locator('[name=country]').selectOption('DE');
  const details = { email: 'ada@shop.example', name: 'Ada', line1: 'Ring 1', postal_code: '10117', city: 'Berlin' };
  for (const [name, value] of Object.entries(details)) await page.locator(`[name=${name}]`).fill(value);
  await page.getByRole('radio').first().check();
  await page.locator('[part=sums][aria-busy=false]').waitFor();
  await press('Continue to payment');
  await press('Complete the checkout');
  await page.getByText('The order is placed.').waitFor();
  await page.getByRole('button', { name: 'Items in your cart: 0' }).waitFor();
});
