// Tests payments through the shop's payment endpoint, from the browser client and from the server.
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { until } from './harness.js';
import { hasProblem, installed, startCartd } from './shop-harness.js';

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
