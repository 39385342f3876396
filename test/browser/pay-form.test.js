// Tests the form of <cartd-cart pay> with quote endpoints of several kinds.
import assert from 'node:assert/strict';
import { checkAccessibility, eventually, inBrowser } from './harness.js';
import { endpoints } from './pay-shop.js';
import { alert, orderButton, thanks, Visit } from './pay-visit.js';
import { expectText } from './shop.js';
import { button, cartOf, desktop, expectInView, expectTotal, holdBackQuotes, node, panel, script, smallPhone } from './static.js';

const control = (page, name) => page.locator(`[name=${name}]`);
const update = (page, changes) => page.evaluate(async ([node, changes]) => (await (await import(`${node}/cartd.js`)).cart).update(changes), [node, changes]);
const saved = (page) => page.locator('cartd-cart').evaluate(({ model }) => model.client.refresh());

const standard = { id: 'standard', label: 'Standard', amount: 490 };
const express = { id: 'express', label: 'Express', amount: 1290 };

/** Returns an endpoint that lists options once it has a postal code, and charges the chosen one or else `fallback`. */
const shipping = (shipping_options, fallback) => (cart) => {
  if (!cart.shipping_address?.postal_code) return { adjustments: [] };
  const chosen = shipping_options.filter(({ id }) => id === (cart.shipping_option ?? fallback));
  return { shipping_options, adjustments: chosen.map(({ label, amount }) => ({ type: 'shipping', label, amount })) };
};

const taxByPostalCode = (cart) => ({ adjustments: cart.shipping_address?.postal_code ? [{ type: 'tax', label: 'Tax', amount: 100 }] : [] });

const address = 'email name line1 city postal_code';

/** Fills in the form, and leaves the postal code unsaved. */
async function typePostalCodeLast(page, fields = address) {
  const visit = await new Visit(page, { fields, attributes: 'countries="DE"' }).fill();
  for (const name of ['name', 'line1', 'city']) await control(page, name).fill('Ada');
  await control(page, 'city').blur();
  await saved(page);
  await expectTotal(page, '€14.00');
  await control(page, 'postal_code').fill('10115');
  return visit;
}

async function expectOrderAt(visit, total) {
  await expectTotal(visit.page, total);
  assert.deepEqual(visit.payments, []);
  await visit.goToBank();
  await visit.return({ state: 'paid' });
  await expectText(thanks(visit.page), new RegExp(`Total ${total}`));
}

for (const [name, fields] of Object.entries({ automatic: 'auto', plain: address })) {
  inBrowser(`the ${name} form stops at shipping options that the last field has brought up`, smallPhone, async (page) => {
    endpoints.quote = shipping([standard, express]);
    const visit = await typePostalCodeLast(page, fields);
    await page.keyboard.press('Enter');
    await expectInView(page.locator('[name=shipping_option]:focus'));
    if (fields === 'auto') await expectInView(page.getByText('Choose a shipping option.'));
    await checkAccessibility(page, `shipping-${name}`);
    await page.keyboard.press('Space');
    await expectOrderAt(visit, '€18.90');
  });
}

for (const [name, quote] of Object.entries({
  'an option that is free and alone': shipping([{ ...standard, amount: 0 }]),
  'a default option': shipping([{ ...standard, amount: 0 }, express], 'standard'),
})) {
  inBrowser(`${name} needs no second press`, desktop, async (page) => {
    endpoints.quote = quote;
    await typePostalCodeLast(page);
    await page.keyboard.press('Enter');
    await page.waitForURL('**/bank?*');
  });
}

inBrowser('a total that changes while the order button is down is not ordered', { ...desktop, expected: /\b409\b.*checkout/ }, async (page) => {
  endpoints.quote = taxByPostalCode;
  const visit = await typePostalCodeLast(page);
  await orderButton(page).hover();
  await page.mouse.down();
  await expectTotal(page, '€15.00');
  await orderButton(page).hover();
  await page.mouse.up();
  await expectText(alert(page), /The total is €15\.00/);
  await expectOrderAt(visit, '€15.00');
});

/** Types five fields while the page's time stands still between them, and returns the carts that the shop was asked to quote. */
async function typeWithoutPause(page, quote) {
  const quoted = [];
  endpoints.quote = (cart) => {
    quoted.push(cart);
    return quote(cart);
  };
  await page.clock.install();
  const visit = await new Visit(page, { fields: `${address} note?` }).fill();
  await update(page, { shipping_address: { country: 'DE' } });
  await expectTotal(page, '€14.00');
  await page.clock.pauseAt(Date.now() + 60_000);
  quoted.length = 0;
  for (const [name, value] of Object.entries({ email: visit.email, name: 'Ada', line1: 'Ring 1', city: 'Bonn', postal_code: '53111' })) {
    await control(page, name).fill(value);
    await page.keyboard.press('Tab');
    await saved(page);
    await page.clock.runFor(900);
  }
  return { visit, quoted };
}

inBrowser('typed fields are saved at once and quoted together, and an unchanged total needs one press', desktop, async (page) => {
  const { visit, quoted } = await typeWithoutPause(page, () => ({ adjustments: [] }));
  assert.deepEqual(await page.locator('cartd-cart').evaluate(({ model }) => model.client.pending), []);
  assert.deepEqual((await cartOf(page)).shipping_address, { country: 'DE', name: 'Ada', line1: 'Ring 1', city: 'Bonn', postal_code: '53111' });
  await page.clock.runFor(100);
  await expectTotal(page, '€14.00');
  assert.equal(quoted.length, 1);
  await visit.goToBank();
});

inBrowser('the order button does not wait for the pause', desktop, async (page) => {
  await typeWithoutPause(page, () => ({ adjustments: [] }));
  await page.keyboard.press('Enter');
  await page.waitForURL('**/bank?*');
});

inBrowser('a total that the pause has delayed is ordered only after the shopper has had time to see it', desktop, async (page) => {
  const { visit } = await typeWithoutPause(page, taxByPostalCode);
  await page.clock.runFor(100);
  await expectTotal(page, '€15.00');
  await orderButton(page).click();
  await page.getByText('Your total is ready.').waitFor();
  await page.clock.runFor(1000);
  await page.clock.resume();
  await expectOrderAt(visit, '€15.00');
});

inBrowser('a delayed total that Tab to the order button releases is not ordered at once', desktop, async (page) => {
  const { visit } = await typeWithoutPause(page, taxByPostalCode);
  await control(page, 'country').press('Tab');
  await expectTotal(page, '€15.00');
  await page.keyboard.press('Enter');
  await page.getByText('Your total is ready.').waitFor();
  await page.clock.runFor(1000);
  await page.clock.resume();
  await expectOrderAt(visit, '€15.00');
});

inBrowser('lines, codes, the country, shipping and the last field are quoted during the pause', desktop, async (page) => {
  const { quoted } = await typeWithoutPause(page, () => ({ adjustments: [] }));
  const cart = page.locator('cartd-cart');
  for (const change of [
    () => cart.evaluate(({ model }) => model.client.add({ sku: 'MUG' })),
    () => cart.evaluate(({ model }) => model.client.applyCode('SPRING')),
    () => update(page, { shipping_address: { country: 'AT' } }),
    () => update(page, { shipping_option: 'express' }),
    () => control(page, 'note').fill('Ring twice').then(() => orderButton(page).focus()),
  ]) {
    const before = quoted.length;
    await change();
    await eventually(async () => assert.ok(quoted.length > before, `${change}`));
    await expectTotal(page, '€28.00');
  }
});

inBrowser('a list of codes has "Other" only for a value that the cart already has', desktop, async (page) => {
  await new Visit(page, { fields: 'auto', attributes: 'countries="US"' }).fill();
  const other = page.getByRole('option', { name: 'Other', exact: true });
  await page.getByRole('combobox', { name: 'State', exact: true }).waitFor();
  assert.equal(await other.count(), 0);
  await update(page, { shipping_address: { country: 'US', region: 'Calif.' } });
  assert.equal(await control(page, 'region_other').inputValue(), 'Calif.');
  assert.equal(await other.count(), 1);
  await control(page, 'region').selectOption('CA');
  await other.waitFor({ state: 'detached' });
});

inBrowser('a typed domain is saved in ASCII and shown as typed, and an unedited one stays', desktop, async (page) => {
  const visit = await new Visit(page).fill();
  const email = control(page, 'email');
  for (const [typed, valid] of [['Ada@straße.example', true], ['ada@-mail.example', false], ['ada@⑴.example', false]]) {
    await email.fill(typed);
    await email.blur();
    await saved(page);
    await expectTotal(page, '€18.90');
    assert.deepEqual(await email.evaluate((input) => [input.value, input.validity.valid]), [typed, valid]);
    assert.equal((await cartOf(page)).email, 'Ada@xn--strae-oqa.example');
  }
  visit.email = 'ada@müller.example';
  await update(page, { email: visit.email });
  await page.reload();
  await button(page, 'Items in your cart: 1').click();
  await visit.showForm();
  await visit.goToBank();
  assert.equal(visit.payments.length, 1);
});

inBrowser("a shop's error looks like a hint until the form is open", smallPhone, async (page) => {
  endpoints.quote = () => ({ messages: [{ code: 'no_address', severity: 'error', detail: 'Enter your address.' }] });
  const visit = new Visit(page, { more: '<style>:root { --cartd-error: red }</style>' });
  const isRed = () => page.locator('[part~=error]').evaluate((box) => getComputedStyle(box).color === 'rgb(255, 0, 0)');
  await page.goto(visit.path);
  await button(page, 'Add to cart').click();
  assert.equal(await isRed(), false);
  await checkAccessibility(page, 'hint');
  await visit.showForm();
  await orderButton(page).waitFor();
  assert.equal(await isRed(), true);
});

inBrowser("the browser's messages stand in for those that a page's translation lacks", smallPhone, async (page) => {
  endpoints.quote = () => ({ shipping_options: [standard, express] });
  const errorsWith = async (lang, texts) => {
    const head = `${script}<script type="application/json" id="cartd-texts">${JSON.stringify(texts)}</script>`;
    const children = '<input slot="fields" type="checkbox" name="terms" required>';
    await new Visit(page, { html: `lang="${lang}"`, head, children, fields: 'auto', attributes: 'countries="SE"' }).fill();
    await control(page, 'email').fill('ada');
    await page.keyboard.press('Enter');
    await page.locator('#shipping-fault').waitFor();
    return [...new Set(await page.locator('[part=input-error]').allTextContents())];
  };
  const [email, ...others] = await errorsWith('sv', { 'label.name': 'Namn' });
  const messageOf = (name) => control(page, name).first().evaluate((input) => input.validationMessage);
  assert.match(email, /@/);
  assert.deepEqual(others, await Promise.all(['name', 'shipping_option', 'terms'].map(messageOf)));
  assert.equal((await errorsWith('sv', { 'label.required': 'Krävs.' }))[1], 'Krävs.');
  assert.equal((await errorsWith('en', { 'label.name': 'Name' }))[1], 'This field is required.');
  assert.equal((await errorsWith('sv', {}))[1], 'This field is required.');
});

for (const [name, value] of Object.entries({ email: 'bea@shop.example', phone: '030 123456' })) {
  inBrowser(`a quote that is held back after an edit of the ${name} needs no second press`, desktop, async (page) => {
    endpoints.quote = taxByPostalCode;
    await typePostalCodeLast(page, `${address} phone?`);
    await control(page, 'postal_code').blur();
    await expectTotal(page, '€15.00');
    await holdBackQuotes(page);
    await control(page, name).fill(value);
    await page.keyboard.press('Enter');
    await page.waitForURL('**/bank?*');
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  });
}

// The tests with a failing endpoint come last, because the node may then pause its calls.
inBrowser('a missing quote for the last field does not skip the shipping options', smallPhone, async (page) => {
  endpoints.quote = shipping([standard, express]);
  const visit = await typePostalCodeLast(page);
  endpoints.quote = () => new Error();
  await page.keyboard.press('Enter');
  await expectText(panel(page), /We are calculating your total.* Continue to payment/);
  assert.equal(await alert(page).count(), 0);
  endpoints.quote = shipping([standard, express]);
  await page.getByRole('radio', { name: 'Standard' }).waitFor();
  assert.deepEqual(visit.payments, []);
});

inBrowser('while the quote endpoint fails, the cart has its subtotal and its form, and the total follows', smallPhone, async (page) => {
  endpoints.quote = () => new Error();
  await page.goto(new Visit(page).path);
  await button(page, 'Add to cart').click();
  await expectText(panel(page), /Stoneware mug.* You will see your total before you pay\. Subtotal €14\.00 Total …/);
  await button(page, 'Check out').click();
  await expectText(panel(page), /Email .*We are calculating your total/);
  await checkAccessibility(page, 'endpoint-fails');
  delete endpoints.quote;
  await expectTotal(page, '€18.90');
});
