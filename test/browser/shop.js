// @ts-check
// Helpers for testing the demo's shop.
import assert from 'node:assert/strict';
import { eventually } from './harness.js';

/** @import { Locator, Page } from 'playwright-core' */

export const titles = ['Europe', 'United States', 'Asia Pacific'];

export const region = (/** @type {Page} */ page, /** @type {string} */ title) => page.getByRole('region', { name: title, exact: true });

/** Returns the quantity of a product that a region currently shows. */
export const quantityOf = (/** @type {Page} */ page, /** @type {string} */ title, /** @type {string} */ product) =>
  region(page, title)
    .getByRole('textbox', { name: `Quantity of ${product}` })
    .evaluateAll((fields) => Number(/** @type {HTMLInputElement | undefined} */ (fields[0])?.value ?? 0));

/** Waits until every region shows the given quantity of a product. */
export const expectQuantityEverywhere = (/** @type {Page} */ page, /** @type {string} */ product, /** @type {number} */ quantity) =>
  eventually(async () => {
    const shown = await Promise.all(titles.map((title) => quantityOf(page, title, product)));
    assert.deepEqual(shown, titles.map(() => quantity), `${product} in ${titles}`);
  });

export const demoState = async (/** @type {Page} */ page) => (await page.request.get('/demo/state')).json();

/** Clears all faults and opens the shop. The initial cart includes two mugs. */
export async function open(/** @type {Page} */ page) {
  assert.ok((await page.request.post('/demo/heal')).ok());
  assert.ok((await page.request.patch('/demo/shop', { data: { sale: true, down: false } })).ok());
  for (const { name } of (await demoState(page)).nodes) {
    assert.ok((await page.request.patch(`/demo/nodes/${name}`, { data: { state: 'running' } })).ok());
  }

  // A node that an earlier test restarted can respond with 503 until it is ready.
  await eventually(async () => {
    const { nodes } = await demoState(page);
    assert.deepEqual(nodes.filter((/** @type {{ ready: boolean }} */ node) => !node.ready), []);
  }, 60_000);

  await page.goto('/');
  await expectQuantityEverywhere(page, 'Enamel mug', 2);
}

/** Clicks a button in a region's column. */
export const press = (/** @type {Page} */ page, /** @type {string} */ title, /** @type {string} */ name) => region(page, title).getByRole('button', { name }).click();

export async function cutOff(/** @type {Page} */ page, /** @type {string} */ title) {
  await page.getByRole('button', { name: `Cut off ${title}` }).click();
  await page.getByRole('button', { name: `Reconnect ${title}` }).waitFor();
}

/** Waits until an element's text matches, with white space collapsed. */
export const expectText = (/** @type {Locator} */ element, /** @type {RegExp} */ text) => eventually(async () => assert.match((await element.innerText()).replace(/\s+/g, ' '), text));

/** Fails unless an element is entirely inside the viewport and its center is not covered. */
export async function expectInViewport(/** @type {Locator} */ element) {
  assert.ok(await element.evaluate((element) => {
    const { left, top, right, bottom } = element.getBoundingClientRect();
    return left >= 0 && top >= 0 && right <= innerWidth && bottom <= innerHeight && element.contains(document.elementFromPoint((left + right) / 2, (top + bottom) / 2));
  }), `${element} is outside the viewport or covered`);
}
