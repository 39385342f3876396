// Tests what <cartd-cart pay> remembers while the shopper is on the provider's page.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { eventually, inBrowser, server } from './harness.js';
import { pages } from './pay-shop.js';
import { alert, atBank, setJWT, step, Visit } from './pay-visit.js';
import { expectText } from './shop.js';
import { button, desktop, expectCount, expectTotal, jwtFor, node, script } from './static.js';

const inline = { attributes: 'inline' };

/** A read of the cart can overlap a logout or an erasure. */
const losesCart = { ...desktop, expected: /\b(404|410)\b.*\/v1\// };

async function asShop(key, method, path) {
  const response = await fetch(`${node}/v1${path}`, { method, headers: { Authorization: `Bearer ${key}` } });
  assert.ok(response.ok, await response.text());
}

/** Completes the order without the browser, as a provider's webhook does. */
function payInApp(visit) {
  const payment = visit.payments.at(-1);
  payment.state = 'paid';
  return asShop(process.env.STOREFRONT_KEY, 'POST', `/checkouts/${payment.checkout_id}/settle`);
}

const startedIn = (page) => page.locator('cartd-cart:defined').evaluate(async ({ model }) => {
  await model.opened;
  return model.startedPayment.read();
});

const settled = (page) => page.waitForResponse((response) => response.url().endsWith('/settle') && response.status() === 200);

for (const [shopper, options] of [['guest', inline], ['customer', { jwt: jwtFor(randomUUID()) }]]) {
  inBrowser(`a ${shopper} who has paid in an app sees the order once, in any tab`, desktop, async (page) => {
    const visit = await atBank(page, options);
    await payInApp(visit);
    const tab = await page.context().newPage();
    await tab.goto(visit.path);
    await visit.expectThanks(tab);
    await tab.locator('cartd-cart').evaluate((cart) => cart.setAttribute('countries', 'DE'));
    await visit.expectThanks(tab);
    assert.deepEqual(await tab.evaluate('orders'), [visit.payments[0].order_id]);
    assert.equal(tab.url(), server + visit.path);
    assert.equal(await startedIn(tab), undefined);
  });
}

inBrowser('Back before paying shows the form, and a later payment replaces it', desktop, async (page) => {
  const visit = await atBank(page, inline);
  await Promise.all([settled(page), page.goBack()]);
  await expectTotal(page, '€18.90');
  await button(page, 'Continue to payment').waitFor();
  await payInApp(visit);
  await visit.expectThanks();
});

inBrowser('a continued payment that is processing is shown, despite a failed check', { ...desktop, expected: /ERR_FAILED.*settle/ }, async (page) => {
  const visit = await atBank(page);
  await visit.return();
  await button(page, 'Continue payment').click();
  await page.waitForURL(`${server}/bank?*`);
  visit.payments[0].state = 'processing';
  await page.route('**/settle', (route) => route.abort(), { times: 1 });
  await page.goto(visit.path);
  await expectText(step(page), /^Checking your payment/);
  const spinner = await step(page).locator('svg').elementHandle();
  visit.payments[0].state = 'paid';
  await visit.expectThanks();
  assert.equal(await spinner.evaluate((svg) => svg.isConnected), false, 'WebKit can leave a reused spinner rotated');
});

for (const [event, cause] of Object.entries({
  'a logout': (visit) => visit.render(inline),
  'an hour': ({ page }) => page.clock.setSystemTime(Date.now() + 3600_000),
  'a failure': (visit) => (visit.payments[0].state = 'failed'),
  'a return with its id': (visit) => visit.return({ state: 'paid' }).then(() => visit.expectThanks()),
})) {
  inBrowser(`a started payment is forgotten after ${event}`, losesCart, async (page) => {
    const visit = await atBank(page, { ...inline, jwt: jwtFor(randomUUID()) });
    await cause(visit);
    await page.goto(visit.path);
    await eventually(async () => assert.equal(await startedIn(page), undefined));
    await page.getByRole('heading', { name: 'Your cart' }).waitFor();
    assert.equal(await alert(page).count(), 0);
    assert.deepEqual(await page.evaluate('orders'), []);
  });
}

inBrowser("a started payment is forgotten on the shop's own return page", desktop, async (page) => {
  const visit = await atBank(page);
  await payInApp(visit);
  pages.set(visit.path, `<!doctype html>${script}<h1>Thank you</h1><cartd-cart></cartd-cart>`);
  await visit.return();
  await eventually(async () => assert.equal(await startedIn(page), undefined));
});

inBrowser('the check of a started payment ends after two failures, and the next page repeats it', desktop, async (page) => {
  const visit = await atBank(page, inline);
  await Promise.all([settled(page), page.goto(visit.path)]);
  await expectTotal(page, '€18.90');
  const attempts = await page.locator('cartd-cart').evaluate(async ({ model }) => {
    let attempts = 0;
    model.client.settleCheckout = () => Promise.reject(new Error(`failure ${++attempts}`));
    await model.payment.check();
    return attempts;
  });
  assert.equal(attempts, 2);
  await payInApp(visit);
  await page.reload();
  await visit.expectThanks();
});

/** Returns what the tab stores, apart from its count of shoppers for the Back button. That may have only the present cart's id. */
async function storageOf(page) {
  const entries = await page.evaluate(() => Object.entries(sessionStorage));
  const count = /^{("last":{"id":"[\w-]+","isGuest":(true|false),"handledSales":\d+},)?"turn":\d+}$/;
  return entries.filter(([name, value]) => !(name.endsWith(' history') && count.test(value))).map(([, value]) => value).join();
}

const control = (page, name) => page.locator(`[name=${name}]`);
const expectValue = (locator, value) => eventually(async () => assert.equal(await locator.inputValue(), value));

async function decline(visit) {
  await visit.goToBank();
  await visit.return({ state: 'failed' });
  await expectText(alert(visit.page), /did not go through/);
  await visit.showForm();
}

inBrowser("the shop's fields survive a declined card, except secrets and consent", desktop, async (page) => {
  const secrets = ['type="password"', 'type="hidden"', 'style="display:none"',
    ...['OFF', 'billing cc-number', 'one-time-code', 'new-password'].map((tokens) => `autocomplete="${tokens}"`)];
  const children = `<p slot="fields">
    <input type="checkbox" name="gift" onchange="setTimeout(() => this.after(Object.assign(document.createElement('textarea'), { name: 'greeting' })))">
    <input type="checkbox" name="news" checked><input type="checkbox" name="terms" required><input name="guest"><input name="guest">
    <input type="radio" name="method" value="card" checked><input type="radio" name="method" value="bank">
    <select name="day" onchange="setTimeout(() => (hour.innerHTML ||= '<option>9<option>14'))"><option>Monday<option>Friday<option>Sunday</select>
    <select name="hour" id="hour"></select><select name="extras" multiple><option selected>a<option>b<option>c</select>
    ${secrets.map((attribute) => `<input name="secret" ${attribute}>`).join('')}</p>`;
  const visit = await new Visit(page, { children }).fill();
  for (const name of ['gift', 'news', 'terms', 'method']) await control(page, name).last().click();
  await control(page, 'greeting').fill('Happy birthday');
  await control(page, 'guest').last().fill('Bea');
  await control(page, 'day').selectOption('Friday');
  await control(page, 'hour').selectOption('14');
  await control(page, 'extras').selectOption(['b', 'c']);
  await control(page, 'secret').evaluateAll((all) => all.forEach((input) => (input.value = 'secret')));
  await decline(visit);
  await expectValue(control(page, 'day'), 'Friday');
  assert.doesNotMatch(await storageOf(page), /secret|terms/);

  await control(page, 'day').selectOption('Sunday');
  await page.reload();
  await button(page, 'Items in your cart: 1').click();
  await visit.showForm();
  await expectValue(control(page, 'greeting'), 'Happy birthday');
  await control(page, 'terms').click();
  await visit.goToBank();
  const [first, second] = visit.payments;
  assert.deepEqual(second.fields, { ...first.fields, day: 'Sunday', secret: secrets.map(() => '').join(', ') });
  await visit.return({ state: 'paid' });
  await visit.expectThanks();
  assert.equal(await storageOf(page), '');
});

/** The checkbox adds and removes a line, and follows the cart. */
const withGiftWrap = {
  children: `<p slot="fields"><input type="checkbox" name="wrap"><input name="greeting"><textarea name="hint"></textarea>
    <select name="day"><option>Monday<option>Friday</select></p>`,
  more: `<script type="module">
    const cart = await (await import('${node}/cartd.js')).cart;
    const box = document.querySelector('[name=wrap]');
    const line = () => cart.current.line_items.find(({ sku }) => sku === 'WRAP');
    const show = () => (box.checked = !!line());
    box.onchange = () => (box.checked ? line() || cart.add({ sku: 'WRAP' }) : cart.remove(line().id));
    cart.addEventListener('change', show);
    show();
  </script>`,
};

async function addWrap(page) {
  await control(page, 'wrap').check();
  await expectTotal(page, '€21.90');
}

async function removeWrap(page) {
  await button(page, 'Remove Gift wrap').last().click();
  await expectTotal(page, '€18.90');
}

async function addMug(page) {
  await button(page, 'Increase quantity of Stoneware mug').click();
  await expectTotal(page, '€35.90');
}

/** Leaves only the fields that release 0.7.0 stores. */
const storeWithoutLines = (page) => page.evaluate(() => {
  const key = Object.keys(sessionStorage).find((name) => name.endsWith(' fields'));
  const { cart, checkout, values } = JSON.parse(sessionStorage[key]);
  sessionStorage[key] = JSON.stringify({ cart, checkout, values });
});

for (const [name, { beforePayment, afterPayment, inCart, restoresAll }] of Object.entries({
  'only text is restored after a line was removed': { beforePayment: addWrap, inCart: removeWrap, restoresAll: false },
  'only text is restored after a later line was removed': { afterPayment: addWrap, inCart: removeWrap, restoresAll: false },
  'all fields are restored after the cart has grown': { afterPayment: addWrap, inCart: addMug, restoresAll: true },
  'all fields are restored if they were stored without lines': { beforePayment: addWrap, afterPayment: storeWithoutLines, inCart: removeWrap, restoresAll: true },
})) {
  inBrowser(name, desktop, async (page) => {
    const visit = await new Visit(page, withGiftWrap).fill();
    await control(page, 'greeting').fill('For Bea');
    await control(page, 'hint').fill('Ring twice');
    await control(page, 'day').selectOption('Friday');
    await beforePayment?.(page);
    await decline(visit);
    await afterPayment?.(page);

    await page.goto(visit.path);
    await button(page, 'Items in your cart: 2').click();
    await inCart(page);
    await visit.showForm();

    await expectValue(control(page, 'greeting'), 'For Bea');
    await expectValue(control(page, 'hint'), 'Ring twice');
    assert.equal(await control(page, 'wrap').isChecked(), restoresAll);
    assert.equal(await control(page, 'day').inputValue(), restoresAll ? 'Friday' : 'Monday');
  });
}

const withGreeting = { ...inline, children: '<input slot="fields" name="greeting" value="Hello">' };

for (const [event, cause] of Object.entries({
  'a logout': ({ page }) => setJWT(page, ''),
  'an erasure': (_, customer) => asShop(process.env.ADMIN_KEY, 'DELETE', `/customers/${customer}`),
  'an order in another tab': async (visit) => {
    await visit.goToBank();
    await payInApp(visit);
    const tab = await visit.page.context().newPage();
    await tab.goto(visit.path);
    await visit.expectThanks(tab);
    await expectCount(tab, 0);
    await button(tab, 'Add to cart').click();
    await expectTotal(tab, '€18.90');
    await visit.page.goto(visit.path);
  },
})) {
  inBrowser(`the shop's fields are forgotten after ${event}`, losesCart, async (page) => {
    const customer = randomUUID();
    const visit = await new Visit(page, { ...withGreeting, jwt: jwtFor(customer) }).fill();
    await control(page, 'greeting').fill('For Bea');
    await decline(visit);
    await expectValue(control(page, 'greeting'), 'For Bea');
    await cause(visit, customer);
    await eventually(async () => assert.equal(await storageOf(page), ''));
    await expectValue(control(page, 'greeting'), 'Hello');
  });
}

inBrowser('a blocked sessionStorage does not stop the payment', desktop, async (page) => {
  await page.addInitScript(() => Object.defineProperty(globalThis, 'sessionStorage', {
    get() {
      throw new DOMException('blocked', 'SecurityError');
    },
  }));
  const visit = await atBank(page, withGreeting);
  await visit.return({ state: 'paid' });
  await visit.expectThanks();
});
