// Tests the checkout form of <cartd-cart>.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { orderInGerman } from './german.js';
import { checkAccessibility, eventually, inBrowser, server } from './harness.js';
import { expectText } from './shop.js';
import {
  button, cartOf, desktop, expectInView, expectTotal, field, fillDetails, goToBank, node, open, panel, script, shopDir, smallPhone, withDrawer, withInline,
} from './static.js';

const withAuto = withInline.replace('inline', 'inline fields="auto" billing-address');

const expectAddress = (page, address) => eventually(async () => assert.deepEqual((await cartOf(page)).shipping_address, address));

inBrowser('a customer orders in German, with a billing address and the terms', { ...smallPhone, expected: /\b410\b.*\/v1\/carts\// }, (page) =>
  orderInGerman(page, (step) => checkAccessibility(page, `german-${step}`)));

inBrowser('on a phone, the form has the screen, and the goods and the total are beside the button', smallPhone, async (page) => {
  await page.route('**/quote', async (route) => {
    const response = await route.fetch();
    const json = await response.json();
    json.quote.shipping_options.splice(1);
    await route.fulfill({ response, json });
  });
  await open(page, withDrawer);
  await button(page, 'Add to cart').click();
  await button(page, 'Check out').click();
  const values = { Email: 'phone@shop.example', 'Full name': 'Ada', Address: 'Ring 1', 'Postal code': '1010', City: 'Wien' };
  await expectInView(page.getByRole('combobox'));
  for (const name of Object.keys(values)) await expectInView(field(page, name));
  const groups = await page.locator('[part=details] [autocomplete]').evaluateAll((all) => all.map((one) => one.autocomplete.split(' ')[0]));
  assert.deepEqual([...new Set(groups)], ['shipping'], 'one autofill fills only one group');

  await page.getByRole('combobox').selectOption('HK');
  await field(page, 'Postal code (optional)').waitFor();
  await page.getByRole('combobox').selectOption('AT');
  for (const [name, value] of Object.entries(values)) await field(page, name).fill(value);
  await page.keyboard.press('Tab');
  await page.getByRole('radio', { name: 'Standard', checked: true }).waitFor();
  await expectTotal(page, '€22.90');
  await button(page, 'Continue to payment').focus();
  await expectInView(page.getByText('1 × Stoneware mug'));
  await expectInView(page.locator('[part=total]'));
  await page.unrouteAll({ behavior: 'wait' });
});

inBrowser('automatic fields follow the country, also during autofill', desktop, async (page) => {
  await open(page, withAuto);
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€14.00');
  const address = { country: 'US', name: 'Ada', line1: '1 Main St', postal_code: '94103', city: 'San Francisco' };
  await page.locator('#order').evaluate(async (form, values) => {
    for (const control of [...form.elements].filter(({ name }) => values[name])) {
      control.value = values[control.name];
      for (const type of ['input', 'change']) await control.dispatchEvent(new Event(type, { bubbles: true }));
    }
  }, { ...address, region: 'California' });
  await expectText(page.locator('[part=details]'), /City State Alabama .* ZIP code$/);
  await field(page, 'Full name').dispatchEvent('change'); // The formats may have arrived after the autofill.
  await expectAddress(page, { ...address, region: 'CA' });
  await checkAccessibility(page, 'elements-auto');

  await page.locator('[name=country]').selectOption('IT');
  await page.getByRole('combobox', { name: 'Province' }).waitFor();
  await expectAddress(page, { ...address, country: 'IT' });
  await page.locator('[name=country]').selectOption('AE');
  await page.getByRole('combobox', { name: 'Emirate' }).waitFor();
  await expectAddress(page, { country: 'AE', name: 'Ada', line1: '1 Main St' });

  await page.getByRole('checkbox').check();
  await page.locator('[name=billing_country]').selectOption('DE');
  await eventually(async () => assert.deepEqual((await cartOf(page)).billing_address, { country: 'DE' }));
  await page.getByRole('checkbox').uncheck();
  await eventually(async () => assert.equal((await cartOf(page)).billing_address, undefined));
});

const control = (page, name) => page.locator(`[name=${name}]`);
const orderButton = (page) => page.locator('[form=order]');
const expectFocusOn = (page, name) => page.locator(`[name=${name}]:focus`).waitFor();
const pendingOf = (page) => page.evaluate(async (node) => (await (await import(`${node}/cartd.js`)).cart).pending.length, node);
const terms = '<label slot="fields"><input type="checkbox" name="terms" required> Terms</label></cartd-cart>';

/** Returns the texts that describe the form's controls, by their names. */
const faultsOf = (page) => page.locator('#order [name][aria-describedby]').evaluateAll((all) =>
  Object.fromEntries(all.map((one) => [one.name, one.getRootNode().getElementById(one.getAttribute('aria-describedby')).textContent])));

const expectFaults = (page, faults) => eventually(async () => assert.deepEqual(await faultsOf(page), faults));

async function fillAll(page, values) {
  for (const [name, value] of Object.entries(values)) await control(page, name).fill(value);
  await page.keyboard.press('Tab');
}

inBrowser('the automatic form shows all errors at once, and stops once at a doubtful postal code', smallPhone, async (page) => {
  const required = 'This field is required.';
  const doubtful = 'This code looks wrong. If it is right, you can continue.';
  await open(page, withAuto.replace('inline', 'inline default-country="fr"').replace('</cartd-cart>', terms));
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€14.00');
  await control(page, 'region').waitFor({ state: 'detached' });
  await fillAll(page, { email: 'ada@', postal_code: '7501' });
  await expectFaults(page, { email: 'Enter a valid email address.', postal_code: doubtful });
  await orderButton(page).click();
  await expectFocusOn(page, 'email');
  await expectFaults(page, { email: 'Enter a valid email address.', name: required, line1: required, postal_code: doubtful, city: required });
  await page.getByText(`${required} (Terms)`).waitFor();
  await checkAccessibility(page, 'elements-errors');

  await fillAll(page, { email: 'ada@straße.example', name: 'Ada', line1: '1 rue Haute', city: 'Paris' });
  await expectFaults(page, { postal_code: doubtful });
  await page.locator('[part=shipping] [part=input-error]', { hasText: 'Choose a shipping option.' }).waitFor();
  await page.getByRole('radio', { name: 'Standard' }).check();
  await control(page, 'terms').check();
  await page.locator('[part=input-error]').waitFor({ state: 'detached' });
  await expectTotal(page, '€22.90');
  await orderButton(page).click();
  await expectFocusOn(page, 'postal_code');
  const { email, shipping_address } = await cartOf(page);
  assert.deepEqual([email, shipping_address.country, shipping_address.postal_code], ['ada@xn--strae-oqa.example', 'FR', '7501']);
  await goToBank(page, '€22.90');
});

inBrowser("a page's defaults yield to the shopper, and a region may be missing from its list", desktop, async (page) => {
  await open(page, withAuto.replace('inline', 'inline default-country="ID" default-email="ada@shop.example"'));
  // The choice of a billing address must outlast the cart's creation.
  let release;
  const chosen = new Promise((resolve) => (release = resolve));
  await page.route('**/v1/carts', (route) => chosen.then(() => route.continue()));
  await button(page, 'Add to cart').click();
  await page.getByRole('combobox', { name: 'Province' }).waitFor();
  await page.getByRole('checkbox').check();
  release();
  await expectTotal(page, '€14.00');
  assert.equal(await control(page, 'billing_country').inputValue(), 'ID');
  assert.equal((await cartOf(page)).shipping_address, undefined, 'a default must not replace the address of a later login');
  await page.getByRole('combobox', { name: 'Province' }).first().selectOption('Other');
  await field(page, 'Province (other)').pressSequentially('Papua Utara'); // It begins with a listed name.
  await page.keyboard.press('Tab');
  await expectAddress(page, { country: 'ID', region: 'Papua Utara' });
  assert.equal((await cartOf(page)).email, 'ada@shop.example');
  await fillAll(page, { email: 'bea@shop.example' });
  await eventually(async () => assert.equal(await pendingOf(page), 0));

  await page.reload();
  assert.equal(await field(page, 'Province (other)').inputValue(), 'Papua Utara');
  assert.equal(await control(page, 'email').inputValue(), 'bea@shop.example');
  await checkAccessibility(page, 'elements-other-region');
  await control(page, 'region').selectOption('Central Papua');
  await expectAddress(page, { country: 'ID', region: 'Papua Tengah' });
  await field(page, 'Province (other)').waitFor({ state: 'detached' });
});

for (const [name, body] of Object.entries({ drawer: withDrawer, 'inline cart': withInline })) {
  inBrowser(`on a phone, the ${name} keeps the button and the total in view, and opens optional fields when they are wanted`, smallPhone, async (page) => {
    const collapsed = (labels) => labels.filter((label) => label.offsetHeight < 40).map((label) => label.control.name);
    const expectCollapsed = (names) => eventually(async () => assert.deepEqual(await page.locator('#order [part~=field]').evaluateAll(collapsed), ['line2', ...names]));
    await open(page, body.replace('checkout-url', 'fields="auto company? phone? note?" countries="DE" billing-address checkout-url').replace('</cartd-cart>', terms));
    await button(page, 'Add to cart').click();
    await expectTotal(page, '€14.00');
    if (body === withDrawer) await button(page, 'Check out').click();
    await expectCollapsed(['company', 'phone', 'note']);
    await control(page, 'region').waitFor({ state: 'detached' });
    await field(page, 'Phone (optional)').evaluate((input) => { // as autofill does
      input.value = '030 1';
      input.dispatchEvent(new Event('change', { bubbles: true }));
    });
    await page.getByText('Company (optional)').click();
    await expectFocusOn(page, 'company');
    await expectCollapsed(['note']);

    await page.getByRole('checkbox', { name: 'separate billing' }).check();
    await control(page, 'billing_city').waitFor();
    await control(page, 'email').focus();
    while (!(await control(page, 'terms').evaluate((box) => box.matches(':focus')))) {
      await expectInView(page.locator('#order :focus'));
      await expectInView(orderButton(page));
      await expectInView(page.locator('[part=header] .price:visible, [part=order-bar] .price:visible'));
      await page.keyboard.press('Tab');
    }
  });
}

inBrowser('an optional email of only spaces is no obstacle', desktop, async (page) => {
  await open(page, withInline.replace('inline', 'inline fields="auto email?"'));
  await button(page, 'Add to cart').click();
  await control(page, 'email').fill('  ');
  assert.ok(await control(page, 'email').evaluate((input) => input.checkValidity()));
});

inBrowser('a typed code is applied before the order, and the shopper sees the new total', desktop, async (page) => {
  await open(page, withInline);
  await button(page, 'Add to cart').click();
  await fillDetails(page, 'code@shop.example');
  await expectTotal(page, '€18.90');
  await field(page, 'Discount code').fill('WELCOME10');
  await orderButton(page).click();
  await page.getByText('We have added your code.').waitFor();
  await expectTotal(page, '€17.50');
  await goToBank(page, '€17.50');
});

inBrowser('on a right-to-left page, Arabic and Persian digits count, and an email keeps its ß', desktop, async (page) => {
  const withQuantity = withInline.replace(/<cartd-add.*<\/cartd-add>/, '<form><input name="quantity" aria-label="Units" value="۳">$&</form>');
  await open(page, `<div dir="rtl">${withQuantity}</div>`);
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€42.00');
  await field(page, 'Quantity of Stoneware mug').fill('١٢');
  await page.keyboard.press('Enter');
  await expectTotal(page, '€168.00');

  await control(page, 'country').selectOption('SE');
  await control(page, 'email').pressSequentially('ada@straße.example');
  await fillAll(page, { postal_code: '١٢٣ ٤٥' });
  await expectAddress(page, { country: 'SE', postal_code: '123 45' });
  assert.equal((await cartOf(page)).email, 'ada@xn--strae-oqa.example');
  assert.equal(await control(page, 'postal_code').evaluate((input) => getComputedStyle(input).direction), 'ltr');
});

inBrowser("a shop's own fields are validated and posted, and replace none of cartd's", desktop, async (page) => {
  const hidden = ['csrf', 'submit', 'checkout_id', 'checkout.id', 'cart_token[]', 'JWT'].map((name) => `<input slot="fields" type="hidden" name="${name}" value="x">`);
  await open(page, withInline.replace('</cartd-cart>', `${hidden.join('')}
    <p slot="fields"><input type="radio" name="method" value="card"><input type="radio" name="method" value="bank" checked>
      <select name="wrap"><option>no<option selected>yes</select><input name="off" required disabled></p>
    <label slot="fields"><input type="checkbox" name="age" required> I am 18</label>
    <form slot="fields"><input name="newsletter" required></form><input type="hidden" name="unslotted" value="x">
    <p slot="footer"><input name="zip" required><input name="friend" value="x"></p><p slot="empty"><input name="search" required></p></cartd-cart>`));
  await button(page, 'Add to cart').click();
  await fillDetails(page, 'fields@shop.example');
  await expectTotal(page, '€18.90');
  await button(page, 'Continue to payment').click();
  await page.locator('[name=age]:focus').check();
  const { checkout_id, cart_token, ...own } = await goToBank(page, '€18.90');
  assert.deepEqual(own, { csrf: 'x', submit: 'x', method: 'bank', wrap: 'yes', age: 'on' });
});

inBrowser('with a target, the payment leaves its frame', desktop, async (page) => {
  const content = script + withInline.replace('inline', 'inline target="_top"');
  await open(page, `<iframe srcdoc='${content}' width="900" height="800"></iframe>`, { head: '' });
  const frame = page.frameLocator('iframe');
  await button(frame, 'Add to cart').click();
  await fillDetails(frame, 'frame@shop.example');
  await expectTotal(frame, '€18.90');
  await button(frame, 'Continue to payment').click();
  await page.waitForURL(`${server}/bank?*`);
});

inBrowser("a copy of the script loads its language from the node, and the page's texts win", { ...desktop, bypassCSP: true }, async (page) => {
  writeFileSync(`${shopDir}/public/copy.js`, await (await fetch(`${node}/cartd.js`)).text());
  await open(page, withAuto, { head: `<script type="module" src="/copy.js" data-url="${node}" data-currency="EUR" data-language="ja"></script>
    <script type="application/json" id="cartd-texts">{"label.cart": "かご"}</script>` });
  await button(page, 'Add to cart').click();
  await page.locator('[name=country]').selectOption('日本');
  await expectText(panel(page), /^かご .*氏名 郵便番号 都道府県 北海道 /);
  await checkAccessibility(page, 'elements-japanese');
});

inBrowser('without its data, the checkout works in English with general fields', { ...desktop, expected: /cartd-data/ }, async (page) => {
  await page.route('**/cartd-data/*', (route) => route.fulfill({ status: 404, json: {} }));
  await open(page, withAuto, { head: script.replace('data-', 'data-language="fr" data-') });
  await button(page, 'Add to cart').click();
  await field(page, 'State (optional)').waitFor();
  await page.unrouteAll();
  await button(page, 'Commander et payer').waitFor();
});
