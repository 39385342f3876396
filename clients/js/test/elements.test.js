// Tests the parts of the custom elements that need no browser. test/browser has the rest.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { app, quantities, startProxy, until } from './harness.js';
import { customer, hasProblem, installed, startShop } from './shop-harness.js';

const internal = (name) => import(`${app}/node_modules/cartd-client/dist/elements/${name}.js`);
const { BrowserLogin } = await internal('browser-login');
const { choiceFor, fieldsOf, savesCodes } = await internal('fields');
const { defaultLabels, translated } = await internal('language');
const { Model } = await internal('model');
const { neighbors } = await internal('quantities');
const { asciiEmail, emailPattern, fitsPostalPattern } = await internal('validation');
const { openCart } = await installed('cartd-client/shop');
const { defaultTexts, describeMessage, parseCartForm } = await installed('cartd-client/ui');
const { cartd } = await startShop();

const root = new URL('../../../', import.meta.url);
const read = (path) => readFileSync(new URL(path, root), 'utf8');
const english = { ...Object.fromEntries(Object.entries(defaultLabels).map(([name, text]) => [`label.${name}`, text])), ...defaultTexts };

test('every language has every text, with the same placeholders', () => {
  const placeholders = (texts) => Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, text.match(/\{\w+\}/g)?.sort()]));
  assert.deepEqual(readdirSync(new URL('web/static/languages', root)).sort(), translated.map((code) => `${code}.json`));
  for (const code of translated) assert.deepEqual(placeholders(JSON.parse(read(`web/static/languages/${code}.json`))), placeholders(english));
});

test('the manual lists every text', () => {
  const rows = [...read('clients/js/docs/texts.md').matchAll(/^\| `(.+?)` \| (.+) \|$/gm)];
  assert.deepEqual(Object.fromEntries(rows.map(([, key, text]) => [key, text])), english);
});

test("a page's general text beats a translation's special case", () => {
  const message = { code: 'quantity_unavailable', max_quantity: 1 };
  const translation = { 'quantity_unavailable.one': 'translated' };
  assert.equal(describeMessage(message), 'Sorry, you can order only one of those.');
  assert.equal(describeMessage(message, { translation }), 'translated');
  assert.equal(describeMessage(message, { translation, texts: { 'quantity_unavailable.max': 'own' } }), 'own');
});

test('plus and minus lead to the nearest quantities that can be bought', () => {
  const all = Array.from({ length: 40 }, (_, i) => i + 1);
  for (const [min_quantity, quantity_step, max] of [[1, 1], [1, 6], [4, 1], [10, 4], [1, 6, 14], [6, 6, 5], [1, 1, 0]]) {
    const allowed = all.filter((n) => n >= min_quantity && n % quantity_step === 0);
    for (const quantity of all.slice(0, 30)) {
      const lower = allowed.findLast((n) => n < quantity && n <= (max ?? n)) ?? 0;
      assert.deepEqual(neighbors(quantity, { min_quantity, quantity_step }, max), [lower, allowed.find((n) => n > quantity)]);
    }
  }
});

test('fields follow the country only as far as the page allows', () => {
  const { '//': credit, ...formats } = JSON.parse(read('web/static/vendor/addresses.json'));
  const fields = (list, country, locale = 'en') => fieldsOf(list, country, formats[country], locale);
  const names = (...given) => fields(...given).map(({ name, required }) => (required ? name : `${name}?`)).join(' ');
  for (const country of ['', 'DE', 'US']) assert.equal(names(null, country), 'email name line1 line2? postal_code city region? country');
  for (const country of ['HK', 'IE']) assert.equal(names(null, country), 'email name line1 line2? postal_code? city region? country');
  assert.equal(names('postal_code', 'HK'), 'postal_code country');
  assert.equal(names('auto phone?', 'DE'), 'email country name line1 line2? postal_code city phone?');
  assert.equal(names('auto', 'HK'), 'email country name line1 line2? city? region');
  assert.equal(names('auto', 'JP'), 'email country name line1 line2? city region postal_code');
  assert.equal(names('auto', 'JP', 'ja-JP'), 'email country name postal_code region city line1 line2?');

  const region = (country, text) => choiceFor(fields('auto', country).find(({ name }) => name === 'region').choices, text);
  assert.deepEqual([region('US', 'california'), region('JP', 'Tokyo'), region('US', 'Bayern')], ['CA', '東京都', '']);
  for (const country of Object.keys(formats)) assert.match(names('auto', country), / name .*line1 /, country);
});

test('Indonesia has all 38 provinces', () => {
  const { choices } = fieldsOf('auto', 'ID', JSON.parse(read('web/static/vendor/addresses.json')).ID, 'en').find(({ name }) => name === 'region');
  assert.equal(new Set(choices.map(([value]) => value)).size, 38);
  const values = ['Central Papua', 'Highland Papua', 'South Papua', 'Southwest Papua', 'West Papua'].map((name) => choiceFor(choices, name));
  assert.deepEqual(values, ['Papua Tengah', 'Papua Pegunungan', 'Papua Selatan', 'Papua Barat Daya', 'Papua Barat']);
});

test('a postal code is doubted only if no way of writing it can be right', () => {
  const patterns = JSON.parse(read('web/static/vendor/postal-codes.json'));
  const fits = (text) => fitsPostalPattern(text.slice(3), patterns[text.slice(0, 2)]);
  const right = ['FR 75001', 'FR 75 001', 'GB sw1a1aa', 'US 94103-1234', 'NL 1234ab', 'PL 00950', 'CH CH-8002', 'LU L-1111', 'LV 1050', 'LV LV-1050',
    'JP 〒１００－０００１', 'EG ١١٥١١', 'IR ۱۱۹۳۶-۱۲۳۴۵', 'HK anything'];
  assert.deepEqual(right.filter((text) => !fits(text)), []);
  assert.deepEqual(['FR 7501', 'FR 750011', 'DE Berlin', 'US 94103-12', 'GB SW1A', 'NL 1234', 'LI 94851', 'RU Москва'].filter(fits), []);
});

test('an email needs the form that browsers require, with a domain in any script', () => {
  const pattern = new RegExp(emailPattern.source, 'v'); // as in the attribute
  const right = ['a@b', " o'neil+tea@shop-1.example ", 'ada@straße.example', 'ada@col·legi.example', 'ada@ශ්\u200dරී.example', 'ada@उदाहरण.भारत'];
  assert.deepEqual(right.filter((email) => !pattern.test(email)), []);
  const wrong = ['ada', 'ada@', '@shop.example', 'a da@shop.example', 'ada@shop,example', 'ada@shop..example', 'a@b@c', 'zoë@shop.example'];
  assert.deepEqual(wrong.filter((email) => pattern.test(email)), []);
});

test("an email's domain is converted to ASCII, and nothing else changes", () => {
  for (const email of ['Ada@Shop.Example', "o'neil+tea@shop-1.example", 'ada@xn--mller-kva.example', 'a@1.2']) assert.equal(asciiEmail(email), email);
  const typed = [' Ada@MÜLLER.example ', 'a@straße.example', 'a@ｍａｉｌ.example', 'a@１２'];
  assert.deepEqual(typed.map(asciiEmail), ['Ada@xn--mller-kva.example', 'a@xn--strae-oqa.example', 'a@mail.example', 'a@12']);
  assert.deepEqual(['a@-b.example', 'a@b-.example', 'a@b.-c', 'a@ü-', 'a@⑴.example', 'a@b\u200dc.example'].filter(asciiEmail), []);
});

test('five countries save the codes of their regions', () => {
  const formats = JSON.parse(read('web/static/vendor/addresses.json'));
  const regionsOf = (country) => fieldsOf('auto', country, formats[country], 'en').find(({ name }) => name === 'region')?.choices ?? [];
  assert.deepEqual(Object.keys(formats).filter((country) => savesCodes(regionsOf(country))), ['AU', 'BR', 'CA', 'IT', 'US']);
});

test("a form's quantity may be in Arabic or Persian digits", () => {
  const quantityOf = (quantity) => parseCartForm(new URLSearchParams({ command: 'set', sku: 'MUG', quantity })).args[1];
  assert.deepEqual(['٠١٢٣٤٥٦٧٨٩', '۰۱۲۳۴۵۶۷۸۹', '١x'].map(quantityOf), [123456789, 123456789, NaN]);
});

/** Opens a client as the elements do. The tab's `jwt` stands for its meta tag. */
async function openTab(t, url, store, jwt) {
  const tab = { jwt };
  tab.login = new BrowserLogin({ url, currency: 'EUR', jwt: () => tab.jwt }, store, () => tab.cart?.refresh());
  tab.login.check();
  tab.cart = await openCart({ url, currency: 'EUR', store, credentials: tab.login.credentials, lazy: true });
  t.after(() => tab.cart.close());
  return tab;
}

const newJWT = (id = randomUUID(), seconds = 3600) => customer(id, seconds).Authorization.split(' ')[1];

test('a tab that has missed a login neither sends nor changes what is stored', async (t) => {
  const proxy = await startProxy(t, cartd);
  const store = new Map();
  const { cart, login, jwt } = await openTab(t, proxy.url, store, newJWT());
  await cart.add({ sku: 'MUG' });
  await cart.refresh();
  store.set(`cartd ${proxy.url} login`, 'customer another');
  const before = JSON.stringify([...store, proxy.requests.length]);

  await cart.refresh();
  await assert.rejects(login.jwt(), hasProblem('login-changed'));
  assert.equal(JSON.stringify([...store, proxy.requests.length]), before);
  assert.ok(!before.includes(jwt), 'the token must not be stored');
});

test("a logout during the login keeps the next guest out of the customer's cart", async (t) => {
  const proxy = await startProxy(t, cartd);
  const tab = await openTab(t, proxy.url, new Map());
  await tab.cart.add({ sku: 'MUG' });
  const owners = new Set();
  tab.cart.addEventListener('change', () => owners.add(tab.cart.current.customer_id ?? 'guest'));
  let release;
  proxy.fault = ({ url }) => url.endsWith('/merge') && new Promise((resolve) => (release = resolve));
  tab.jwt = newJWT();
  await tab.login.jwt();
  await until(() => release);

  tab.jwt = undefined;
  await tab.login.jwt();
  const added = tab.cart.add({ sku: 'TEA' });
  release();
  assert.deepEqual(quantities(await added), { TEA: 1 });
  assert.deepEqual([...owners], ['guest']);
});

/** Returns a function that opens a tab without a client. All its tabs are in one browser. */
function newBrowser() {
  const url = randomUUID();
  const store = new Map();
  return (jwt, onChange = () => {}) => new BrowserLogin({ url, currency: 'EUR', jwt }, store, onChange);
}

test('a renewed token reaches the other tabs, but does not undo a logout', async () => {
  const open = newBrowser();
  const follower = open(() => '');
  await follower.jwt();
  let jwt = newJWT('ada');
  const tab = open(() => jwt);
  await tab.jwt();
  jwt = newJWT('ada', 4000);
  await tab.jwt();
  await until(async () => (await follower.jwt().catch(() => {})) === jwt);

  await open(() => '').jwt();
  jwt = newJWT('ada', 5000);
  tab.check();
  assert.equal(await tab.jwt(), '');
  await tab.announce();
  assert.equal(await tab.jwt(), jwt);
});

test("a tab that follows another login knows that its page is someone else's", async () => {
  const open = newBrowser();
  const ada = open(() => newJWT('ada'));
  await ada.jwt();
  assert.ok(ada.matchesPage);
  await open(() => '').jwt();
  assert.equal(await ada.jwt(), '');
  assert.ok(!ada.matchesPage);
});

test('a new token for each request causes no further requests', async () => {
  const open = newBrowser();
  let calls = 0;
  let changes = 0;
  const jwt = () => newJWT('ada', Math.min(++calls, 100)); // The bound ends a loop.
  const follower = open(() => '');
  await follower.jwt();
  const tabs = [open(jwt, () => changes++), open(jwt, () => changes++)];
  for (const tab of [...tabs, ...tabs]) await tab.credentials();
  await until(() => follower.jwt().catch(() => {}));
  assert.deepEqual({ calls, changes }, { calls: 4, changes: 2 });
});

test("going back to a guest's cached page logs nobody out", async (t) => {
  const open = newBrowser();
  const jwt = newJWT();
  const tab = open(() => jwt);
  await tab.jwt();
  t.mock.method(performance, 'getEntriesByType', () => [{ type: 'back_forward', transferSize: 0 }]);
  await assert.rejects(open(() => '').jwt(), hasProblem('login-changed'));
  assert.equal(await tab.jwt(), jwt);
});

/** Opens the model of a page without elements. */
async function openModel(t, jwt) {
  globalThis.document ??= Object.assign(new EventTarget(), { documentElement: { lang: 'en' }, querySelector: () => null });
  globalThis.addEventListener ??= () => {};
  const { url } = await startProxy(t, cartd);
  const model = new Model({ url, currency: 'EUR', jwt });
  const cart = await model.opened;
  t.after(() => cart.close());
  return { model, cart };
}

test("logIn makes the page's customer the browser's", async (t) => {
  const id = randomUUID();
  const { model, cart } = await openModel(t, () => newJWT(id));
  const announce = t.mock.method(model.login, 'announce');
  await cart.logIn();
  assert.equal(announce.mock.callCount(), 1);
  assert.equal(cart.current.customer_id, id);
});

test("the elements keep a page's own selection", async (t) => {
  const { model, cart } = await openModel(t);
  cart.select(({ sku }) => sku === 'MUG');
  await Promise.all([cart.add({ sku: 'MUG' }), cart.add({ sku: 'TEA' })]);
  await cart.quote();
  assert.deepEqual(quantities(await cart.checkout()), { MUG: 1 });
  assert.deepEqual(model.lines.map(({ sku }) => sku), ['MUG']);
});

test('an add moves back a line that another device has saved meanwhile', async (t) => {
  const { model, cart } = await openModel(t);
  model.views.add({ hasAttribute: () => true });
  const { line_items: [{ id }] } = await cart.add({ sku: 'MUG', quantity: 2 });
  await cartd.send(cart.key, 'PATCH', `/line-items/${id}`, { metadata: { saved_for_later: 'true' } });
  await cart.add({ sku: 'MUG' });
  assert.deepEqual(quantities({ line_items: model.lines }), { MUG: 2 });
});

test('the stored add clears the mark of a line that was saved and removed', async (t) => {
  const { model, cart } = await openModel(t);
  model.views.add({ hasAttribute: () => true });
  await cart.add({ sku: 'MUG', metadata: { saved_for_later: 'true' } });
  await cart.remove({ sku: 'MUG' });
  const added = cart.add({ sku: 'MUG' }, { preview: { title: 'Mug' } });
  assert.deepEqual(cart.pending.map(({ metadata }) => metadata), [{ saved_for_later: 'false' }]);
  assert.equal(model.lines[0].title, 'Mug');
  await added;
  assert.deepEqual(quantities({ line_items: model.lines }), { MUG: 1 });
});

test('an add sends no mark in a shop that does not save lines', async (t) => {
  const { cart } = await openModel(t);
  const { line_items: [{ metadata }] } = await cart.add({ sku: 'MUG' });
  assert.deepEqual(metadata, {});
});

test('products with the same name keep their own refusals', async (t) => {
  const { model, cart } = await openModel(t);
  const add = (sku, quantity) => cart.add({ sku, quantity }, { preview: { title: 'Gift' } });
  await Promise.allSettled([add('MUG', -1), add('TEA', -1)]);
  assert.equal(model.refusals.size, 2);
  await add('MUG', 1);
  assert.deepEqual([...model.refusals.values()].map(({ name }) => name), ['Gift']);
});

test('the payment button takes no more from a gift card than was shown', async (t) => {
  const { model, cart } = await openModel(t);
  await Promise.all([cart.add({ sku: 'MUG' }), cart.applyCode('GIFT')]);
  model.startQuoting();
  const post = t.mock.fn();
  const createElement = () => ({ append() {}, submit: post });
  Object.assign(document, { createElement, body: createElement() });
  const payAfter = async (details) => {
    const { total } = await cart.quote();
    void model.run(() => cart.update(details));
    await model.pay('/pay', total);
    return [model.problem?.type, post.mock.callCount()];
  };
  assert.deepEqual(await payAfter({ shipping_option: 'express' }), ['/problems/checkout-conflict', 0]);
  assert.deepEqual(await payAfter({ email: 'ada@shop.example' }), [undefined, 1]);
});
