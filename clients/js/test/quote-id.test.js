// Tests how the browser and server clients send a quote's id when they open a checkout.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problem, quantities, startProxy } from './harness.js';
import { customer, euros, hasProblem, installed, startShop } from './shop-harness.js';

const { openCart } = await installed('cartd-client/shop');
const { createCartHandler } = await installed('cartd-client/server');
const { cartd } = await startShop();

const total = euros(1000);
const berlin = { country: 'DE', city: 'Berlin' };
const hamburg = { country: 'DE', city: 'Hamburg' };

/** Returns the bodies of the openings that passed a proxy. */
const openings = (proxy) => proxy.requests.filter(({ url }) => url.endsWith('/checkout')).map(({ body }) => body);

/** Returns a browser client that shows a quote for a mug to Berlin. */
async function browserClient(t, options) {
  const proxy = await startProxy(t, cartd);
  const cart = await openCart({ url: proxy.url, currency: 'EUR', lazy: true, ...options });
  t.after(cart.close);
  await Promise.all([cart.add({ sku: 'MUG' }), cart.update({ shipping_address: berlin })]);
  const quote = await cart.quote();
  return { proxy, cart, quote, checkout: (quote_id, expected_total) => cart.checkout({ quote_id, expected_total }) };
}

/** Returns a server's shopper who has a quote for a mug to Berlin. */
async function serverClient(t) {
  const proxy = await startProxy(t, cartd);
  const handler = createCartHandler({ url: proxy.url, apiKey: cartd.apiKey, currency: 'EUR', timeout: 20_000, writeTimeout: 20_000 });
  const shopper = handler.for(new Request('https://shop.test'), new Headers());
  await shopper.add({ sku: 'MUG' });
  await shopper.update({ shipping_address: berlin });
  const { context, quote } = await shopper.quote();
  return { proxy, shopper, quote, checkout: (quoteId, expectedTotal) => shopper.checkout({ context, quoteId, expectedTotal }) };
}

for (const [name, start] of Object.entries({ browser: browserClient, server: serverClient })) {
  for (const [status, type] of [[400, 'malformed-request'], [503, 'upgrade-pending']]) {
    test(`the ${name} client keeps the id after ${type}`, async (t) => {
      const { proxy, checkout } = await start(t);
      proxy.fault = ({ body }) => body.quote_id && problem(status, type);
      await assert.rejects(checkout('id', total), hasProblem(type));
      assert.deepEqual(openings(proxy), [{ quote_id: 'id', expected_total: total }]);
    });
  }

  test(`the ${name} client sends no empty id`, async (t) => {
    const { proxy, checkout } = await start(t);
    await checkout('', total);
    await checkout(null, total);
    assert.deepEqual(openings(proxy), [{ expected_total: total }, { expected_total: total }]);
  });
}

test('an id that a node ignores is unconfirmed', async (t) => {
  const proxy = await startProxy(t, cartd);
  const cart = await openCart({ url: proxy.url, currency: 'EUR', lazy: true });
  t.after(cart.close);
  await cart.add({ sku: 'MUG' });
  proxy.fault = ({ body }) => body.quote_id && { status: 201, body: JSON.stringify({ id: 'old', subtotal: total }) };
  await assert.rejects(cart.checkout({ quote_id: 'id' }), hasProblem('total-unconfirmed'));
});

test("the server client's checkout is for the quoted address", async (t) => {
  const { shopper, quote, checkout } = await serverClient(t);
  assert.deepEqual((await checkout(quote.id)).shipping_address, berlin);
  await shopper.update({ shipping_address: hamburg });
  await assert.rejects(checkout(quote.id, quote.total), hasProblem('checkout-conflict'));
});

const unseenChanges = { email: 'eve@shop.example', shipping_address: hamburg, billing_address: hamburg, shipping_option: 'pickup' };

for (const [field, value] of Object.entries(unseenChanges)) {
  test(`the browser client opens no checkout until it has shown another device's ${field}`, async (t) => {
    const { cart } = await browserClient(t);
    await cartd.send(cart.key, 'PATCH', '', { [field]: value });
    cart.update({ note: 'Ring twice' }); // The id still describes what the page shows.
    await assert.rejects(cart.checkout(), hasProblem('checkout-conflict'));
    assert.deepEqual([cart.current[field], cart.currentQuote.total], [value, total]);
    assert.deepEqual((await cart.checkout())[field], value);
  });
}

test('an address that the page shows causes no conflict with an older quote', async (t) => {
  const { cart } = await browserClient(t);
  cart.update({ shipping_address: hamburg });
  assert.deepEqual((await cart.checkout()).shipping_address, hamburg);
  await cart.update({ email: 'ada@shop.example' });
  assert.equal((await cart.checkout()).email, 'ada@shop.example');

  await cart.quote();
  await cartd.send(cart.key, 'PATCH', '', { shipping_address: berlin });
  await cart.refresh();
  assert.deepEqual((await cart.checkout()).shipping_address, berlin);
});

test("a total of the page's own causes no conflict with an older quote", async (t) => {
  const { cart } = await browserClient(t);
  await cart.applyCode('SPRING');
  assert.deepEqual((await cart.checkout({ expected_total: euros(900) })).total, euros(900));
});

test('lines that another device added cause no conflict', async (t) => {
  const { proxy, cart, quote } = await browserClient(t);
  await cartd.add(cart.key, 'TEE', 1);
  assert.deepEqual(quantities(await cart.checkout()), { MUG: 1 });
  assert.deepEqual(openings(proxy), [{ quote_id: quote.id, expected_total: total }]);
  assert.ok(quote.id);
});

test('a login just before the checkout causes no conflict', async (t) => {
  let credentials;
  const { cart } = await browserClient(t, { credentials: () => credentials });
  credentials = customer();
  cart.refresh();
  const checkout = await cart.checkout();
  assert.ok(checkout.customer_id);
  assert.deepEqual(checkout.shipping_address, berlin);
});

test('a gift card pays no more than was shown, even if the id is dropped', async (t) => {
  const { cart } = await browserClient(t);
  await cart.applyCode('GIFT');
  await cart.quote();
  await cart.update({ shipping_address: hamburg });
  assert.deepEqual((await cart.checkout()).total, euros(0));
  await cart.update({ shipping_option: 'express' });
  await assert.rejects(cart.checkout(), hasProblem('checkout-conflict'));
  assert.deepEqual(cart.currentQuote.adjustments.at(-1).amount, euros(-1500));
  assert.deepEqual((await cart.checkout()).total, euros(0));
});
