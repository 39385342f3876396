// @ts-check
// How the tests use the shop of the demo.
import assert from 'node:assert/strict';
import { eventually } from './harness.js';

/** @import { Locator, Page } from 'playwright-core' */

export const titles = ['Europe', 'United States', 'Asia Pacific'];

export const region = (/** @type {Page} */ page, /** @type {string} */ title) => page.getByRole('region', { name: title, exact: true });

/** The quantity of a product that a region shows now. */
export const quantityOf = (/** @type {Page} */ page, /** @type {string} */ title, /** @type {string} */ product) =>
  region(page, title)
    .getByRole('textbox', { name: `Quantity of ${product}` })
    .evaluateAll((fields) => Number(/** @type {HTMLInputElement | undefined} */ (fields[0])?.value ?? 0));

/** Awaits that every region shows a quantity of a product. */
export const agree = (/** @type {Page} */ page, /** @type {string} */ product, /** @type {number} */ quantity) =>
  eventually(async () => {
    const shown = await Promise.all(titles.map((title) => quantityOf(page, title, product)));
    assert.deepEqual(shown, titles.map(() => quantity), `${product} in ${titles}`);
  });

/** Opens the shop, whose cart begins with two mugs among others. */
export async function open(/** @type {Page} */ page) {
  assert.ok((await page.request.post('/demo/heal')).ok());
  await page.goto('/');
  await agree(page, 'Enamel mug', 2);
}

/** Presses a button of a region. */
export const press = (/** @type {Page} */ page, /** @type {string} */ title, /** @type {string} */ name) => region(page, title).getByRole('button', { name }).click();

export async function cutOff(/** @type {Page} */ page, /** @type {string} */ title) {
  await page.getByRole('button', { name: `Cut off ${title}` }).click();
  await page.getByRole('button', { name: `Reconnect ${title}` }).waitFor();
}

/** Awaits that an element has a text, whatever its white space. */
export const says = (/** @type {Locator} */ element, /** @type {RegExp} */ text) => eventually(async () => assert.match((await element.innerText()).replace(/\s+/g, ' '), text));

/** Fails unless an element is wholly in the window, and not covered. */
export async function inWindow(/** @type {Locator} */ element) {
  assert.ok(await element.evaluate((element) => {
    const { left, top, right, bottom } = element.getBoundingClientRect();
    return left >= 0 && top >= 0 && right <= innerWidth && bottom <= innerHeight && element.contains(document.elementFromPoint((left + right) / 2, (top + bottom) / 2));
  }), `${element} is not in the window`);
}
