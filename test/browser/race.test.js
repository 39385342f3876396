// @ts-check
// Tests the sample shop's limited product in `cartd demo`. The tests share one demo, and so one ledger.
import assert from 'node:assert/strict';
import { checkAccessibility, inBrowser } from './harness.js';
import { cutOff, expectText, open, press, region, titles } from './shop.js';

/** @import { Page } from 'playwright-core' */

const [eu, us] = titles;
const refusals = /\b(409|503)\b.*\/(checkout|payments|complete)\)/;
const lost = /Not available Signed print: sold out\./;

/** Returns the ledger's count of sold prints. */
async function sold(/** @type {Page} */ page) {
  const response = await page.request.get('/demo/nodes/us-1/v1/holds?key=sku:SAMPLE-PRINT');
  return /** @type {number} */ ((await response.json()).sold);
}

/** Runs the page's first race, checks that it sells exactly one unit, and returns the regions that lost. */
async function race(/** @type {Page} */ page) {
  const before = await sold(page);
  await page.getByRole('button', { name: 'Buy in three regions at once' }).click();
  await page.getByText('3 shoppers, 1 order').waitFor();
  assert.equal(await sold(page), before + 1);
  const texts = await Promise.all(titles.map((title) => region(page, title).innerText()));
  const losers = titles.filter((_, i) => !texts[i].includes('Order 1'));
  assert.equal(losers.length, 2);
  return losers;
}

inBrowser('exactly one region sells the last unit, in every race', { viewport: { width: 1440, height: 900 }, expected: refusals }, async (page) => {
  await open(page);
  await page.getByRole('link', { name: 'Race' }).click();
  const losers = await race(page);
  for (const title of losers) await expectText(region(page, title), lost);
  await press(page, losers[0], 'Try again');
  await expectText(region(page, losers[0]), /Signed print: sold out\. Nothing was charged\./);
  await checkAccessibility(page, 'race');

  await page.setViewportSize({ width: 390, height: 844 });
  await page.reload();
  await cutOff(page, eu);
  assert.ok((await race(page)).includes(eu), 'a region that is cut off must not sell');
  await expectText(region(page, eu), /Cut off from the ledger.*Not sold from here/);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, 'the page should not scroll horizontally');
  await checkAccessibility(page, 'race-phone');
});

inBrowser('the till explains a limit, and a restock allows for an abandoned payment', { expected: refusals }, async (page) => {
  await open(page);
  assert.ok((await page.request.patch('/demo/shop', { data: { restock: true } })).ok());
  await press(page, us, 'Clear');
  await region(page, us).getByRole('button', { name: 'All', exact: true }).click();
  for (const name of ['Add Signed print', 'One more Signed print', 'Buy €102.90']) await press(page, us, name);
  await expectText(region(page, us), /Not available Signed print: only 1 left\./);

  // Another shopper starts to pay after this checkout has opened, and never finishes.
  await page.route('**/payments', async (route) => {
    const api = '/demo/nodes/eu-1/v1';
    const cart = await page.request.post(`${api}/carts`, { data: { currency: 'EUR', line_items: [{ sku: 'SAMPLE-PRINT' }] } });
    const checkout = await page.request.post(`${api}/carts/${(await cart.json()).id}/checkout`, {
      headers: { 'Cart-Context': cart.headers()['cart-context'] },
      data: { expected_total: { amount: 5390, currency: 'EUR' } },
    });
    await page.request.post(`${api}/checkouts/${(await checkout.json()).id}/payments`);
    await route.continue();
  }, { times: 1 });
  for (const name of ['One less Signed print', 'Buy €53.90']) await press(page, us, name);
  await expectText(region(page, us), /Signed print: another shopper was paying for it\. Try again in a few minutes\. Nothing was charged\./);
  await checkAccessibility(page, 'limited');

  await page.goto('/race');
  await race(page);
});

inBrowser('a payment that a cut has left pending does not keep later losers waiting', { expected: refusals }, async (page) => {
  await open(page);
  await page.getByRole('link', { name: 'Race' }).click();
  await page.route('**/complete', (route) => route.fulfill({ status: 503, json: {} }));
  await page.getByRole('button', { name: 'Buy in three regions at once' }).click();
  await page.getByText('3 shoppers, 0 orders').waitFor();
  await page.unrouteAll();

  for (const title of await race(page)) await expectText(region(page, title), lost);
});
