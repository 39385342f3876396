// Tests payments through the shop's payment endpoint, from the browser client and from the server.
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { until } from './harness.js';
import { customer, hasProblem, installed, startCartd } from './shop-harness.js';

const { openCart } = await installed('cartd-client/shop');
const { createCartStore } = await installed('cartd-client/store');
const { createCartHandler, paymentEndpoint } = await installed('cartd-client/server');

/** The provider's payments, by checkout. */
const payments = new Map();
const lookUp = ({ reference }) => payments.get(reference);
const secret = `whsec_${randomBytes(32).toString('base64')}`;
const endpoint = paymentEndpoint({
  create({ checkout_id, amount, fields }) {
    payments.set(checkout_id, { state: 'open', reference: checkout_id, url: `https://bank.example/${amount}`, order_id: 'A-1', calls: (payments.get(checkout_id)?.calls ?? 0) + 1 });
    if (fields.fail) throw new Error('the provider is down');
    return fields.terms ? payments.get(checkout_id) : { state: 'failed', message: 'Accept the terms.' };
  },
  status: lookUp,
  cancel: () => ({ state: 'failed' }),
  refund: () => ({ state: 'failed' }),
}, { secret, onError() {} });

const server = createServer(async (incoming, outgoing) => {
  if (incoming.url === '/webhook') {
    outgoing.writeHead(204).end();
    return;
  }
  const response = await endpoint(new Request('http://shop.test', { method: 'POST', headers: incoming.headers, body: await buffer(incoming) }));
  outgoing.writeHead(response.status, Object.fromEntries(response.headers)).end(await response.text());
});
await once(server.listen(0, '127.0.0.1'), 'listening');
after(() => server.close().closeAllConnections());

const files = `${process.env.CARTD}-${randomUUID()}`;
writeFileSync(`${files}.secret`, secret, { mode: 0o600 });
writeFileSync(`${files}.csv`, 'sku,price,currency\nMUG,14.00,EUR\n');
const shopURL = `http://127.0.0.1:${server.address().port}`;
const cartd = await startCartd(`--payment-url=${shopURL}`, `--webhook-url=${shopURL}/webhook`,
  `--webhook-secret-file=${files}.secret`, `--products=${files}.csv`, '--ledger-timeout=10s');
const carts = createCartHandler({ url: cartd.url, apiKey: cartd.apiKey, currency: 'EUR', timeout: 20_000, writeTimeout: 20_000 });

const mug = { sku: 'MUG' };
const accepted = { fields: { terms: 'on' } };

/** Returns a `fetch` that sends a browser's requests to the handler's routes, with its cookies. */
function throughRoutes() {
  const cookies = new Map();
  return async (url, init) => {
    const response = await carts.handle(new Request(url, { ...init, headers: { ...init.headers, Cookie: [...cookies.values()].join('; ') } }));
    for (const cookie of response.headers.getSetCookie()) cookies.set(cookie.split('=')[0], cookie.split(';')[0]);
    return response;
  };
}

async function open(t, options) {
  const cart = await openCart({ currency: 'EUR', ...options });
  t.after(cart.close);
  return cart;
}

function openStore(t) {
  const store = createCartStore({ url: cartd.url, currency: 'EUR', quotes: false });
  t.after(store.close);
  return store;
}

const serverShopper = () => carts.for(new Request('https://shop.test'), new Headers());

for (const [name, newShopper] of [
  ['the browser client', (t) => open(t, { url: cartd.url })],
  ["the browser client behind the server's routes", (t) => open(t, { url: 'https://shop.test', routes: true, fetch: throughRoutes() })],
  ['the store', openStore],
  ['the server', serverShopper],
]) {
  test(`${name} pays and settles`, async (t) => {
    const shopper = await newShopper(t);
    await shopper.add(mug);
    const { id } = await shopper.checkout();
    const { status, message } = await shopper.payCheckout(id);
    assert.deepEqual([status, message], ['unpaid', 'Accept the terms.']);
    await assert.rejects(shopper.payCheckout(id, { fields: { fail: 'yes' } }), hasProblem('checkout-unavailable'));
    for (const result of [await shopper.payCheckout(id, accepted), await shopper.payCheckout(id, accepted), await shopper.settleCheckout(id)]) {
      assert.deepEqual([result.status, result.url], ['action-required', 'https://bank.example/14.00']);
    }
    assert.equal(payments.get(id).calls, 3, 'neither a failed nor a repeated call may create another payment');

    payments.get(id).state = 'paid';
    const settled = await shopper.settleCheckout(id);
    assert.deepEqual([settled.status, settled.checkout.order_id, settled.checkout.payment.reference], ['completed', 'A-1', undefined]);
  });
}

test('a guest who has moved to a new cart can still settle, and a stranger cannot', async (t) => {
  const cart = await open(t, { url: cartd.url });
  const { id: bought } = await cart.add(mug);
  const { id } = await cart.checkout();
  await cart.payCheckout(id, accepted);
  payments.get(id).state = 'paid';
  await cart.settleCheckout(id);
  await until(() => cart.key && cart.key.id !== bought);
  assert.equal((await cart.settleCheckout(id)).status, 'completed');

  await assert.rejects((await open(t, { url: cartd.url })).settleCheckout(id), hasProblem('checkout-not-found'));
  const stranger = serverShopper();
  await stranger.add(mug);
  assert.deepEqual([await stranger.settleCheckout(id), await stranger.payCheckout(id, accepted)], [undefined, undefined]);
});

test("the server's own payment calls leave the node's attempt alone", async () => {
  const shopper = serverShopper();
  await shopper.add(mug);
  const { id } = await shopper.checkout();
  await shopper.payCheckout(id, accepted);
  const provider = {}; // Any call to it throws.
  for (const call of [carts.cancelPayment, carts.resumePayment, carts.pay]) assert.deepEqual(await call(id, provider), { status: 'processing', checkoutId: id });
  assert.equal((await shopper.settleCheckout(id)).status, 'action-required');
});

const buyer = { email: 'ada@shop.test', shipping_address: { country: 'DE', city: 'Bonn' } };
const detailsOf = ({ email, shipping_address }) => ({ email, shipping_address });

/** Returns a `fetch` that fails for the URLs that contain `device.failing`. */
const failingFetch = (device) => async (url, init) => {
  const fails = device.failing && url.includes(device.failing);
  return fails ? Response.json({ type: '/problems/checkout-unavailable' }, { status: 503 }) : fetch(url, init);
};

/** Returns a device whose `logIn` resolves with the customer's cart. */
function serverDevice({ rendering = false, olderCookie = false } = {}) {
  const cookies = new Map();
  const jar = {
    get: (name) => cookies.get(name),
    set(name, value) {
      if (device.rendering) throw new Error('cookies are read-only');
      cookies.set(name, olderCookie ? value.replace(/,"undecided":\[.*?]/, '') : value);
    },
  };
  const device = {
    async logIn(id) {
      Object.assign(device, { id, rendering });
      await device.shopper.get();
      device.rendering = false;
      return (await device.shopper.get()).cart;
    },
  };
  device.shopper = createCartHandler({
    url: cartd.url, apiKey: cartd.apiKey, currency: 'EUR', timeout: 20_000, writeTimeout: 20_000,
    cookies: () => jar, customer: () => device.id, fetch: failingFetch(device),
  });
  return device;
}

async function browserDevice(t) {
  const device = {
    async logIn(id) {
      device.credentials = customer(id);
      await device.shopper.logIn();
      return device.shopper.current;
    },
  };
  device.shopper = await open(t, { url: cartd.url, credentials: () => device.credentials, fetch: failingFetch(device) });
  return device;
}

/** Opens a guest's checkout with the buyer's details, and returns its id. */
async function openAsBuyer({ shopper }) {
  await shopper.add(mug);
  await shopper.update(buyer);
  return (await shopper.checkout()).id;
}

for (const [name, newDevice] of [
  ['the server', () => serverDevice()],
  ['a page with read-only cookies', () => serverDevice({ rendering: true })],
  ["the server with an older release's cookie", () => serverDevice({ olderCookie: true })],
  ['the browser client', browserDevice],
]) {
  for (const [situation, state, failing] of [
    ['is paid', 'paid'],
    ['is processing', 'processing'],
    ['cannot be settled', 'paid', '/settle'],
    ['cannot be read', 'paid', '/checkouts/'],
  ]) {
    test(`a login through ${name} leaves out the guest's details if the payment ${situation}`, async (t) => {
      const customerId = randomUUID();
      const phone = serverDevice();
      await phone.logIn(customerId);
      await phone.shopper.update({ email: 'ben@shop.test' });

      const device = await newDevice(t);
      const id = await openAsBuyer(device);
      await device.shopper.payCheckout(id, accepted);
      payments.get(id).state = state;
      device.failing = failing;
      assert.deepEqual(detailsOf(await device.logIn(customerId)), { email: 'ben@shop.test', shipping_address: undefined });

      device.failing = undefined;
      payments.get(id).state = 'paid';
      const { status, checkout } = await device.shopper.settleCheckout(id);
      assert.deepEqual([status, detailsOf(checkout)], ['completed', buyer]);
    });
  }

  for (const [situation, state] of [['has not begun'], ['is still open', 'open'], ['was declined', 'failed']]) {
    test(`a login through ${name} keeps the guest's details if the payment ${situation}`, async (t) => {
      const device = await newDevice(t);
      const id = await openAsBuyer(device);
      if (state) {
        await device.shopper.payCheckout(id, accepted);
        payments.get(id).state = state;
      }
      assert.deepEqual(detailsOf(await device.logIn(randomUUID())), buyer);
    });
  }
}
