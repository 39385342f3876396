// Tests `createCartHandler` and its routes against a real cartd.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { after, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { app, problem, quantities } from './harness.js';
import { problemOf, sdk, startShop } from './server-harness.js';

const shop = await startShop('--ucp-url=https://cart.shop.test', '--ucp-cart-url=https://shop.test/cart#cartd={code}', '--ucp-currency=EUR');
after(() => shop.stop());

const [mug, tea] = [{ sku: 'MUG' }, { sku: 'TEA' }];
const addMug = { operations: [{ type: 'add', ...mug }] };
const contents = async ({ carts }) => quantities((await carts.get()).cart);
const respond = ({ status, headers, body }) => new Response(body, { status, headers });
const hang = ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
const refuse = () => Promise.reject(new TypeError('fetch failed'));

async function expectProblem(pending, status, name) {
  const response = await pending;
  const body = await response.json();
  assert.deepEqual([response.status, body.type], [status, `/problems/${name}`]);
  return body;
}

/** Returns a browser whose guest has a mug, with the path of that cart. */
async function guest(options) {
  const browser = shop.browser(options);
  const { cart } = await browser.carts.add(mug);
  return Object.assign(browser, { id: cart.id, path: `/v1/carts/${cart.id}` });
}

describe('commands', () => {
  test('a visitor has no cart, no cookie and no request before the first command', async () => {
    const { carts, cookies, requests } = shop.browser();
    assert.equal(await carts.get(), undefined);
    assert.equal(await carts.quote(), undefined);
    assert.deepEqual(await carts.snapshot({ quote: true }), { currency: 'EUR', customer: null, cart: null, context: '' });
    assert.deepEqual([cookies.size, requests], [0, []]);
  });

  test('each command changes the cart, under the Shopper scheme', async () => {
    const { carts, requests } = shop.browser();
    const { cart } = await carts.add({ sku: 'MUG', quantity: 2 });
    await carts.add({ ...cart.line_items[0], quantity: 1 });
    await carts.set(tea, 5);
    await carts.decrement(tea, 2);
    await carts.applyCode('A/B ü?');
    await carts.applyCode('OLD');
    await carts.removeCode('OLD');
    await carts.update({ note: 'Ring twice', shipping_address: { country: 'DE' } });
    const snapshot = await carts.snapshot({ quote: true });
    assert.deepEqual(quantities(snapshot.cart), { MUG: 3, TEA: 3 });
    assert.deepEqual([snapshot.cart.discount_codes, snapshot.cart.note, snapshot.quote.total.amount], [['A/B ü?'], 'Ring twice', 6500]);
    assert.deepEqual(quantities((await carts.remove(mug)).cart), { TEA: 3 });
    assert.deepEqual(quantities((await carts.clear()).cart), {});
    assert.ok(requests.every(({ headers }) => headers.get('Authorization').startsWith('Shopper ')));
  });

  test('concurrent first commands create one cart', async () => {
    const browser = shop.browser();
    await Promise.all([browser.carts.add(mug), browser.carts.add(tea)]);
    assert.deepEqual(await contents(browser), { MUG: 1, TEA: 1 });
  });

  test('a removal with the context of the page keeps units that were added since', async () => {
    const browser = await guest();
    const { context } = await browser.carts.get();
    await browser.carts.add(mug);
    await browser.carts.remove(mug, { context });
    assert.deepEqual(await contents(browser), { MUG: 1 });
  });

  test('bad input is rejected and changes nothing', async () => {
    const browser = await guest();
    const { carts } = browser;
    await assert.rejects(carts.add({ sku: 'RARE', quantity: 3 }), ({ problem, unavailable }) => problem.max_quantity === 2 && !unavailable);
    for (const call of [() => carts.add({ ...mug, quantity: NaN }), () => carts.removeCode('..'), () => carts.applyCode(''), () => carts.checkout({ expectedTotal: NaN })]) {
      await assert.rejects(call, problemOf('validation-failed'));
    }
    await assert.rejects(carts.remove(mug, { context: 'a\nb' }), problemOf('malformed-request'));
    await assert.rejects(carts.checkout({ expectedTotal: 1 }), problemOf('checkout-conflict'));
    assert.equal(await carts.readCheckout('../carts'), undefined);
    assert.deepEqual(await contents(browser), { MUG: 1 });
  });
});

describe('cookies', () => {
  test('`for` sets httpOnly cookies on a response, and reads them from a request', async () => {
    const { carts } = shop.browser({ cookies: undefined });
    const headers = new Headers();
    await carts.for(new Request('https://shop.test'), headers).add(mug);
    for (const cookie of headers.getSetCookie()) assert.match(cookie, /^cartd_EUR.*; Path=\/; HttpOnly; Secure; SameSite=Lax$/);
    const Cookie = headers.getSetCookie().map((cookie) => cookie.split(';')[0]).join('; ');
    assert.deepEqual(await contents({ carts: carts.for(new Request('https://shop.test', { headers: { Cookie } })) }), { MUG: 1 });
    await assert.rejects(carts.get(), /use carts.for/);
  });

  test('values are escaped as in earlier releases', async () => {
    const headers = new Headers();
    const { jarOf } = await import(new URL('jar.js', pathToFileURL(createRequire(`${app}/`).resolve('cartd-client/server'))));
    jarOf(new Request('https://shop.test'), headers).set('name', 'a+b/c=', { path: '/', maxAge: 1 });
    assert.deepEqual(headers.getSetCookie(), ['name=a%2Bb%2Fc%3D; Max-Age=1; Path=/']);
  });

  test('a first command fails clearly while cookies are read-only', async () => {
    const browser = Object.assign(shop.browser(), { rendering: true });
    await assert.rejects(browser.carts.add(mug), /not while rendering/);
  });

  test("a damaged cookie, or one with another cart's id, is no cart", async () => {
    const [browser, other] = [await guest(), await guest()];
    const forged = browser.cookies.get('cartd_EUR').replace(browser.id, other.id);
    for (const value of [forged, '{', 'null', '{"guest":{"id":"../checkouts","token":"x"}}', '{"guest":7}']) {
      browser.cookies.set('cartd_EUR', value);
      assert.equal(await browser.carts.get(), undefined);
    }
    assert.notEqual((await browser.carts.add(tea)).cart.id, other.id);
  });

  test('a read sends the context of the last write, and continues without one that is lost', async () => {
    const browser = await guest();
    const lost = problem(503, 'context-unavailable');
    browser.intercept = ({ headers }, send) => (headers.has('Cart-Context') ? respond(lost) : send());
    assert.deepEqual(await contents(browser), { MUG: 1 });
    assert.deepEqual(browser.requests.slice(-2).map(({ headers }) => headers.has('Cart-Context')), [true, false]);

    // A region that has not received the cart yet must not replace it.
    browser.intercept = ({ headers }) => respond(headers.has('Cart-Context') ? lost : problem(404, 'cart-not-found'));
    await assert.rejects(browser.carts.add(tea), problemOf('context-unavailable'));
  });

  test('a guest gets a new cart after buying everything, and can still read the checkout', async () => {
    const browser = await guest();
    await browser.carts.update({ email: 'ada@shop.test' });
    const { id } = await browser.checkout();
    await shop.asShop('POST', `/checkouts/${id}/complete`, {});
    assert.equal(await browser.carts.get(), undefined);
    await expectProblem(browser.fetch('POST', `${browser.path}/operations`, addMug), 410, 'cart-expired');
    assert.equal((await browser.carts.add(tea)).cart.email, null);
    await expectProblem(browser.fetch('GET', browser.path), 410, 'cart-expired');
    assert.equal((await browser.carts.readCheckout(id)).state, 'completed');
    assert.equal(await (await guest()).carts.readCheckout(id), undefined);
    await browser.carts.logOut();
    assert.equal(await browser.carts.readCheckout(id), undefined);
  });
});

describe('customers', () => {
  test('a login merges once, also while cookies are read-only', async () => {
    const [phone, laptop] = [await guest(), await guest()];
    phone.customer = laptop.customer = `Zoë 王 ${randomUUID()}`;
    assert.deepEqual((await phone.carts.logIn()).line_items.map(({ came }) => came), [1]);
    laptop.rendering = true;
    for (let i = 0; i < 2; i++) assert.deepEqual(await contents(laptop), { MUG: 2 });
    assert.equal((await phone.carts.get()).cart.customer_id, phone.customer);
  });

  test("the browser's next user sees nothing of the customer, even without logOut", async () => {
    for (const rendering of [false, true]) {
      const browser = Object.assign(await guest(), { customer: randomUUID(), rendering });
      const { cart } = await browser.carts.get();
      browser.customer = undefined;
      assert.equal(await browser.carts.get(), undefined);
      await expectProblem(browser.fetch('GET', `/v1/carts/${cart.id}`), 404, 'cart-not-found');
      browser.customer = randomUUID();
      assert.deepEqual(await contents(browser), {});
      for (const id of [cart.id, browser.id]) await expectProblem(browser.fetch('POST', `/v1/carts/${id}/operations`, addMug), 404, 'cart-not-found');
    }
  });

  test("a bought cart's email does not reach the next customer", async () => {
    const browser = await guest();
    await browser.carts.update({ email: 'ada@shop.test' });
    await shop.asShop('POST', `/checkouts/${(await browser.checkout()).id}/complete`, {});
    browser.customer = randomUUID();
    assert.equal((await browser.carts.get()).cart.email, null);
  });

  test('an id that a header would change is an error', async () => {
    for (const customer of ['ada ', 'a\nb', {}, 1.5]) await assert.rejects(Object.assign(shop.browser(), { customer }).carts.get(), /customer id/);
  });

  for (const shopper of ['new guest', 'guest', 'customer']) {
    test(`a reminder link gives a ${shopper} a copy, which its sender cannot read`, async () => {
      const sender = await guest();
      await sender.carts.add({ ...mug, metadata: { wrap: 'red' } });
      await sender.carts.applyCode('WELCOME10');
      await sender.carts.update({ email: 'sender@shop.test' });
      const { code, expiresAt } = await sender.carts.createReminder(sender.id);
      assert.ok(expiresAt > new Date());
      assert.equal((await sender.carts.restore(code)).cart.id, sender.id);

      const recipient = Object.assign(shop.browser(), shopper === 'customer' && { customer: randomUUID() });
      const own = shopper === 'new guest' ? {} : quantities((await recipient.carts.add(tea)).cart);
      for (const wrong of ['', 'a.b', `${sender.id}.${'A'.repeat(43)}`]) assert.equal(await recipient.carts.restore(wrong), undefined);
      for (let i = 0; i < 2; i++) {
        const { cart } = await recipient.carts.restore(code);
        assert.deepEqual([quantities(cart), cart.discount_codes, cart.email], [{ ...own, MUG: 2 }, ['WELCOME10'], null]);
        assert.deepEqual(cart.line_items.find(({ sku }) => sku === 'MUG').metadata, { wrap: 'red' });
      }

      await recipient.carts.update({ email: 'ada@shop.test' });
      const { cart } = await sender.carts.get();
      assert.deepEqual([quantities(cart), cart.email], [{ MUG: 2 }, 'sender@shop.test']);
    });
  }

  test('an invalid or empty reminder link creates no cart', async () => {
    const sender = await guest();
    const { code } = await sender.carts.createReminder(sender.id);
    await sender.carts.clear();
    const recipient = shop.browser();
    for (const unusable of [code, `${sender.id}.${'A'.repeat(43)}`, undefined]) assert.equal(await recipient.carts.restore(unusable), undefined);
    assert.equal(await recipient.carts.get(), undefined);
  });

  test("a reminder link reports a node of an earlier release as unavailable, and keeps the shopper's cart", async () => {
    const [sender, recipient] = [await guest(), await guest()];
    const { code } = await sender.carts.createReminder(sender.id);
    const unknownRoute = () => Response.json({ type: '/problems/not-found', status: 404 }, { status: 404 });
    recipient.intercept = (request, send) => (request.url.endsWith('/restore') ? unknownRoute() : send());
    await assert.rejects(recipient.carts.restore(code), (error) => error.unavailable);

    recipient.intercept = (_, send) => send();
    const { cart, report } = await recipient.carts.restore(code);
    assert.deepEqual([cart.id, report.status], [recipient.id, 'restored']);
  });
});

describe("an agent's link", () => {
  /** Returns the code of a new cart with two mugs and a tea. */
  async function agentCode() {
    const line_items = [{ item: { id: 'MUG' }, quantity: 2 }, { item: { id: 'TEA' }, quantity: 1 }];
    const headers = { 'Content-Type': 'application/json', 'UCP-Agent': 'profile="https://agent.test/profile"' };
    const response = await fetch(`${shop.url}/ucp/2026-08-25/carts`, { method: 'POST', headers, body: JSON.stringify({ line_items }) });
    return (await response.json()).continue_url.split('#cartd=')[1];
  }

  test('gives the cart to the first guest without lines, and copies it for the next', async () => {
    const code = await agentCode();
    const [id] = code.split('.');
    const [first, second] = [shop.browser(), shop.browser()];
    for (const wrong of ['', 'a.b', `${id}.${'A'.repeat(43)}`]) assert.equal(await first.carts.handOff(wrong), undefined);
    for (let i = 0; i < 2; i++) assert.equal((await first.carts.handOff(code)).cart.id, id);
    await first.carts.update({ email: 'ada@shop.test' });
    const { cart } = await second.carts.handOff(code);
    assert.notEqual(cart.id, id);
    assert.deepEqual([quantities(cart), cart.email], [{ MUG: 2, TEA: 1 }, null]);
  });

  test('raises the lines of a guest who has some and of a customer, and leaves the claim', async () => {
    const code = await agentCode();
    for (const browser of [shop.browser(), Object.assign(shop.browser(), { customer: randomUUID() })]) {
      await browser.carts.add({ sku: 'TEA', quantity: 3 });
      for (let i = 0; i < 2; i++) assert.deepEqual(quantities((await browser.carts.handOff(code)).cart), { MUG: 2, TEA: 3 });
    }
    assert.equal((await shop.browser().carts.handOff(code)).cart.id, code.split('.')[0]);
  });
});

describe('failures', () => {
  test('a write whose responses are lost counts once', async () => {
    const browser = await guest();
    const faults = [refuse, () => new Response('{"cart":'), () => new Response('<h1>Bad gateway</h1>', { status: 502 }), () => respond(problem(503, 'not-durable'))];
    browser.intercept = async ({ method }, send) => {
      const response = await send();
      return method === 'POST' && faults.length ? faults.shift()() : response;
    };
    assert.deepEqual(quantities((await browser.carts.add(mug)).cart), { MUG: 2 });
    assert.equal(faults.length, 0);
  });

  test('a node that hangs costs one wait, and is then avoided', async () => {
    const browser = shop.browser({ url: `http://hung.test, ${shop.url}/`, writeTimeout: 4000 });
    browser.intercept = (request, send) => (request.url.startsWith(shop.url) ? send() : hang(request));
    await browser.carts.update({ note: 'x' });
    await browser.carts.get();
    assert.equal(browser.requests.filter(({ url }) => !url.startsWith(shop.url)).length, 1);
  });

  test('calls throw while cartd is down, and the snapshot says so', async () => {
    const { cookies } = await guest();
    for (const intercept of [hang, refuse, () => respond(problem(429, 'rate-limited', { 'Retry-After': '60' }))]) {
      const browser = Object.assign(shop.browser({ timeout: 50, writeTimeout: 50 }), { cookies, intercept });
      for (const call of ['get', 'quote', 'clear']) await assert.rejects(browser.carts[call](), (error) => error instanceof sdk.CartdError && error.unavailable);
      assert.deepEqual(await browser.carts.snapshot(), { currency: 'EUR', customer: null, cart: null, context: '', unavailable: true });
      assert.equal(browser.errors.length, 1);
      assert.match(`${(await browser.fetch('GET', '/session')).status}`, /503|429/);
    }
  });

  test('wrong settings are explained', async () => {
    assert.throws(() => shop.browser({ currency: 'euro' }), /ISO 4217/);
    await assert.rejects(shop.browser({ url: undefined }).carts.add(mug), /`url` must/);
    await assert.rejects(shop.browser({ apiKey: 'cartd_a\nhash storefront' }).carts.add(mug), /`apiKey` must/);
  });
});

describe('routes', () => {
  test('the browser creates and changes its cart without seeing a token', async () => {
    const browser = shop.browser();
    assert.equal((await (await browser.fetch('GET', '/session')).json()).cart, null);
    const created = await browser.fetch('POST', '/v1/carts', { currency: 'USD' });
    const { id, token, currency } = await created.json();
    assert.deepEqual([created.status, token, currency], [201, undefined, 'EUR']);
    assert.match(created.headers.get('Cache-Control'), /no-store/);
    const again = await browser.fetch('POST', '/v1/carts');
    assert.deepEqual([again.status, (await again.json()).id], [200, id]);

    const Context = (await browser.fetch('POST', `/v1/carts/${id}/operations`, addMug)).headers.get('Cart-Context');
    const opened = await (await browser.fetch('POST', `/v1/carts/${id}/checkout`, { expected_total: { amount: 1900, currency } }, { 'Cart-Context': Context })).json();
    assert.equal((await (await browser.fetch('POST', `/v1/checkouts/${opened.id}/cancel`)).json()).state, 'cancelled');
    const ETag = (await browser.fetch('GET', `/v1/carts/${id}`)).headers.get('ETag');
    assert.equal((await browser.fetch('GET', `/v1/carts/${id}`, undefined, { 'If-None-Match': ETag })).status, 304);
  });

  test("a shopper gets only a shopper's rights", async () => {
    const [browser, other] = [await guest(), Object.assign(await guest(), { customer: randomUUID() })];
    const [own, foreign] = [await browser.checkout(), await other.checkout()];
    await expectProblem(browser.fetch('POST', `${browser.path}/line-items`, { ...mug, unit_price: { amount: 1, currency: 'EUR' } }), 422, 'validation-failed');
    await expectProblem(browser.fetch('GET', `/v1/carts/${foreign.cart_id}`, undefined, { 'Cart-Customer': other.customer }), 404, 'cart-not-found');
    await expectProblem(browser.fetch('GET', `/v1/checkouts/${foreign.id}`, undefined, { 'Cart-Customer': other.customer }), 404, 'checkout-not-found');
    for (const route of [
      `POST /v1/checkouts/${own.id}/complete`, `POST /v1/checkouts/${own.id}/payments`, `POST ${browser.path}/tokens`, `GET ${browser.path}/explanation`,
      `DELETE ${browser.path}/discount-codes/%2e%2e`, `DELETE ${browser.path}`, 'GET /v1/carts', 'GET /v1/checkouts', `GET /v1/customers/${other.customer}`,
    ]) {
      await expectProblem(browser.fetch(...route.split(' ')), 404, 'not-found');
    }
    await expectProblem(browser.fetch('PATCH', browser.path, { note: 'x'.repeat(70_000) }), 413, 'body-too-large');
  });

  test('a truncated body is reported as one that can be sent again', async () => {
    const browser = await guest();
    const body = new ReadableStream({ pull: (stream) => stream.error(new Error('aborted')) });
    const request = new Request(`https://shop.test/api/cart${browser.path}/operations`, { method: 'POST', body, duplex: 'half' });
    const { body_incomplete } = await expectProblem(browser.carts.routes.POST(request), 400, 'malformed-request');
    assert.equal(body_incomplete, true);
  });

  test('writes from other sites are rejected', async () => {
    const browser = await guest();
    const write = (headers) => browser.fetch('POST', `${browser.path}/operations`, addMug, headers);
    for (const headers of [{ 'Sec-Fetch-Site': 'cross-site' }, { 'Sec-Fetch-Site': 'same-site' }, { Origin: 'https://shop.test.other.test' }, { Origin: 'null' }]) {
      await expectProblem(write(headers), 403, 'forbidden');
    }
    for (const headers of [{ 'Sec-Fetch-Site': 'same-origin' }, { Origin: 'https://shop.test' }, { Origin: 'http://www.test', 'X-Forwarded-Host': 'www.test' }]) {
      assert.equal((await write(headers)).status, 200);
    }
    assert.deepEqual(await contents(browser), { MUG: 4 });
  });

  test('after a login, a write to the guest cart is sent on to the customer cart', async () => {
    const browser = Object.assign(await guest(), { customer: randomUUID() });
    for (let i = 0; i < 2; i++) {
      const { merged_into } = await expectProblem(browser.fetch('POST', `${browser.path}/operations`, addMug), 410, 'cart-merged');
      assert.equal(merged_into, (await browser.carts.get()).cart.id);
    }
    assert.deepEqual(await contents(browser), { MUG: 1 });
  });

  test('a rejected API key is a 503, so that the browser keeps its commands', async () => {
    const { cookies, path } = await guest();
    const browser = Object.assign(shop.browser({ apiKey: 'cartd_wrong' }), { cookies });
    await expectProblem(browser.fetch('POST', `${path}/operations`, addMug), 503, 'cart-unavailable');
    assert.equal(browser.errors[0].problem.status, 401);
  });

  test('events arrive, and the stream to cartd ends with the one to the browser', async () => {
    const browser = await guest();
    const response = await browser.fetch('GET', `${browser.path}/events`);
    const { signal } = browser.requests.at(-1);
    const reader = response.body.getReader();
    let received = '';
    for (const type of ['cart.snapshot', 'cart.updated']) {
      while (!received.includes(`event: ${type}`)) received += Buffer.from((await reader.read()).value);
      await browser.carts.add(tea);
    }
    await reader.cancel();
    assert.ok(signal.aborted);
  });
});
