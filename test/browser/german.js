// The main path through examples/static, for every browser.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { server } from './harness.js';
import { button, expectTotal, field, orderOf, query } from './static.js';

/** Replaces a field's text by typing. In Firefox, Playwright's `fill` sets it by script, so leaving the field fires no `change`. */
async function type(/** @type {import('playwright-core').Locator} */ input, /** @type {string} */ text) {
  await input.selectText();
  await input.pressSequentially(text);
}

async function fillAddress(group, { country, name, line1, postal_code, city }) {
  await group.getByRole('combobox', { name: 'Land' }).selectOption(country);
  const values = { 'Vor- und Nachname': name, 'Straße und Hausnummer': line1, Postleitzahl: postal_code, Ort: city };
  for (const [label, value] of Object.entries(values)) await type(field(group, label), value);
  await field(group, 'Ort').press('Tab');
}

/**
 * Fills a cart as a guest, logs in, pays, and checks the saved order.
 * @param {import('playwright-core').Page} page
 * @param {(step: string) => Promise<void>} [look] called at each step
 */
export async function orderInGerman(page, look) {
  const customer = randomUUID();
  const email = `${customer}@shop.example`;
  const shipping = { country: 'DE', name: 'Jörg Weiß', line1: 'Unter den Linden 1', postal_code: '10117', city: 'Berlin' };
  const billing = { country: 'CH', name: 'Weiß AG', line1: 'Seestrasse 2', postal_code: '8002', city: 'Zürich' };

  await page.goto(server);
  await page.getByRole('link', { name: 'Deutsch' }).click();
  await button(page, 'In den Warenkorb').first().click();
  await expectTotal(page, '14,00');
  await look?.('cart');
  await button(page, 'Schließen').click();
  await page.getByRole('link', { name: 'Anmelden' }).click();
  await field(page, 'Ihr Name').fill(customer);
  await look?.('login');
  await button(page, 'Anmelden').click();

  await button(page, 'Artikel im Warenkorb: 1').click();
  await expectTotal(page, '14,00');
  await button(page, 'Zur Kasse').click();
  await type(field(page, 'E-Mail'), email);
  await fillAddress(page.getByRole('group', { name: 'Ihre Angaben' }), shipping);
  await page.getByRole('checkbox', { name: 'Abweichende Rechnungsadresse' }).check();
  await fillAddress(page.getByRole('group', { name: 'Rechnungsadresse' }), billing);
  await page.getByRole('radio', { name: 'Standard, 3 bis 5 Tage' }).check();
  await expectTotal(page, '18,90');
  await button(page, 'Zahlungspflichtig bestellen').click();
  await page.locator('[name=terms]:focus').press('Space');
  await look?.('order');
  await button(page, 'Zahlungspflichtig bestellen').click();
  await button(page, 'Bezahlen').click();
  await page.getByRole('heading', { name: 'Vielen Dank' }).waitFor();

  const order = await orderOf(email);
  assert.deepEqual([order.customer_id, order.total.amount, order.shipping_address, order.billing_address], [customer, 1890, shipping, billing]);
  const saved = query(`SELECT number, version, status FROM orders JOIN accepted_terms USING (checkout_id) JOIN payments USING (checkout_id)
    WHERE checkout_id = '${order.id}'`);
  assert.deepEqual(saved, [`${order.order_id}|v1|paid`]);
}
