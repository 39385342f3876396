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
