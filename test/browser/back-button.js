// The steps that check the shop's own controls after the Back button, for any browser.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { jwtFor, script, writePage } from './static.js';

const form = `<cartd-add sku="MUG" quiet></cartd-add><cartd-count></cartd-count>
  <cartd-cart inline pay fields="email"><p slot="fields"><input name="greeting" aria-label="Greeting">
  <input type="checkbox" name="consent" required aria-label="Consent"></p></cartd-cart>`;

/**
 * @typedef {object} Driver
 * @property {(path: string) => Promise<unknown>} go follows a link
 * @property {() => Promise<unknown>} back
 * @property {() => Promise<unknown>} add adds a product, and waits for its total
 * @property {() => Promise<unknown>} fill types "For Bea", and gives the consent
 * @property {(step: (argument?: any) => unknown) => Promise<any>} evaluate
 */

const started = () => customElements.whenDefined('cartd-cart').then(() => document.querySelector('cartd-cart').model.opened).then(() => {});

/** Keeps the page out of the back/forward cache, so that the browser fills in the controls instead. */
function preventCaching() {
  addEventListener('unload', () => {});
  navigator.locks?.request('page', () => new Promise(() => {}));
}

const valuesOf = () => [document.querySelector('[name=greeting]').value, document.querySelector('[name=consent]').checked];

/**
 * Checks that Back keeps a customer's input, unless the customer has logged out.
 * @param {Driver} tab
 * @param {string} extension of the page. The example serves `html` with no-store, for which only Chromium restores input.
 */
export async function checkBackButton(tab, extension = 'htm') {
  const asCustomer = `<meta name="cartd-jwt" content="${jwtFor(randomUUID())}">${script}`;
  const [cartPage, termsPage] = [writePage(form, { head: asCustomer, extension }), writePage(form, { head: asCustomer })];
  const leaveFor = async (/** @type {string} */ path) => {
    await tab.evaluate(preventCaching);
    await tab.go(path);
    await tab.evaluate(started);
  };

  await tab.go(cartPage);
  await tab.add();
  await tab.fill();

  await leaveFor(termsPage);
  await tab.back();
  await tab.add();
  assert.deepEqual(await tab.evaluate(valuesOf), ['For Bea', true], 'the same customer has lost the input');

  await leaveFor(writePage(form));
  writePage(form, { name: cartPage }); // The shop's server now renders it for a guest.
  await tab.back();
  await tab.add();
  assert.deepEqual(await tab.evaluate(valuesOf), ['', false], "a guest has the customer's input");

  await tab.fill();
  await leaveFor(writePage(form));
  await tab.back();
  await tab.add();
  assert.deepEqual(await tab.evaluate(valuesOf), ['For Bea', true], 'the guest has lost the own input');
}

/** @returns {Driver} */
export const playwrightDriver = (/** @type {import('playwright-core').Page} */ page, /** @type {string} */ server) => ({
  go: (path) => page.goto(server + path),
  back: () => page.goBack(),
  evaluate: (step) => page.evaluate(step),
  async add() {
    await page.locator('cartd-add button').click();
    await page.locator('[aria-busy=false] [part=total]', { hasText: /\d/ }).waitFor();
  },
  async fill() {
    await page.locator('[name=greeting]').pressSequentially('For Bea');
    await page.locator('[name=consent]').click();
  },
});
