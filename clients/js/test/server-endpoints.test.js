// Tests the endpoints' checks. The other tests of the server entry have a real cartd call them.
import assert from 'node:assert/strict';
import { createHmac, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { buildSync } from 'esbuild';
import { app } from './harness.js';
import { sdk } from './server-harness.js';

const [key, otherKey] = [randomBytes(32), randomBytes(32)];
const secretOf = (bytes) => `whsec_${bytes.toString('base64')}`;
const secret = secretOf(key);
const lookup = { type: 'catalog.lookup', currency: 'EUR', items: [{ sku: 'THÉ', options: {} }] };

function signed(message, { by = key, age = 0, sent = JSON.stringify(message) } = {}) {
  const time = Math.floor(Date.now() / 1000) - age;
  const signature = createHmac('sha256', by).update(`msg_1.${time}.${JSON.stringify(message)}`).digest('base64');
  return new Request('https://shop.test', { method: 'POST', headers: { 'webhook-id': 'msg_1', 'webhook-timestamp': time, 'webhook-signature': `v1,${signature}` }, body: sent });
}

test('only a fresh request of the right type with a valid signature reaches the function', async () => {
  const seen = [];
  const endpoint = sdk.catalogEndpoint((request) => (seen.push(request), { items: [] }), { secret });
  for (const [request, status] of [
    [new Request('https://shop.test'), 405],
    [new Request('https://shop.test', { method: 'POST', body: JSON.stringify(lookup) }), 401],
    [signed(lookup, { by: otherKey }), 401],
    [signed(lookup, { age: 600 }), 401],
    [signed(lookup, { sent: JSON.stringify({ ...lookup, currency: 'USD' }) }), 401],
    [signed(lookup, { sent: 'x'.repeat(17 << 20) }), 413],
    [signed({ type: 'cart.quote' }), 400],
    [signed(lookup), 200],
  ]) {
    assert.equal((await endpoint(request)).status, status);
  }
  assert.deepEqual(seen, [lookup]);
});

test("the secret may be cartd's file during a rotation, or come from the environment", async (t) => {
  t.after(() => delete process.env.CARTD_WEBHOOK_SECRET);
  const errors = [];
  const endpoint = sdk.catalogEndpoint(() => ({ items: [] }), { onError: (error) => errors.push(error) });
  assert.equal((await endpoint(signed(lookup))).status, 500);
  assert.match(errors[0].message, /CARTD_WEBHOOK_SECRET/);
  process.env.CARTD_WEBHOOK_SECRET = `# old\r\n${secretOf(otherKey)}\r\n${secret.replace(/=+$/, '')} # new\n`;
  for (const by of [key, otherKey]) assert.equal((await endpoint(signed(lookup, { by }))).status, 200);
});

test('the payment endpoint passes its four actions on, and responds to any other with an empty object', async () => {
  const actions = ['create', 'status', 'cancel', 'refund'];
  const handlers = Object.fromEntries([...actions, 'check'].map((name) => [name, async ({ action }) => ({ state: 'failed', message: `${name} ${action}` })]));
  const endpoint = sdk.paymentEndpoint(handlers, { secret });
  const respond = async (action) => (await endpoint(signed({ type: 'payment', action }))).json();
  for (const action of actions) assert.deepEqual(await respond(action), { state: 'failed', message: `${action} ${action}` });
  for (const action of ['check', 'capture', 'constructor']) assert.deepEqual(await respond(action), {});
  assert.equal((await endpoint(signed({ type: 'payment', action: 'refund' }, { by: otherKey }))).status, 401);
  assert.equal((await endpoint(signed(lookup))).status, 400);
});

test('a webhook is acknowledged unless its handler throws', async () => {
  const seen = [];
  const endpoint = sdk.webhookEndpoint({
    'checkout.completed': (...args) => seen.push(args),
    'checkout.expired': () => Promise.reject(new Error('password=hunter2')),
  }, { secret, onError: () => {} });
  const send = (type) => endpoint(signed({ type, timestamp: 'now', data: { id: 'c' } }));
  for (const type of ['checkout.completed', 'checkout.opened', 'later.release']) assert.equal((await send(type)).status, 204);
  assert.deepEqual(seen, [[{ id: 'c' }, { id: 'msg_1', type: 'checkout.completed', timestamp: 'now' }]]);
  const failed = await send('checkout.expired');
  assert.equal(failed.status, 500);
  assert.doesNotMatch(await failed.text(), /hunter2/);
  assert.equal((await endpoint(signed(lookup))).status, 400);
});

test("the entry runs with only the web's globals, as on an edge runtime", async () => {
  const { outputFiles } = buildSync({ stdin: { contents: "export * from 'cartd-client/server'", resolveDir: app }, bundle: true, platform: 'browser', globalName: 'sdk', write: false });
  const web = { Request, Response, Headers, URL, Blob, TextEncoder, TextDecoder, Uint8Array, AbortController, ReadableStream, crypto, performance, setTimeout, clearTimeout, console };
  const edge = runInNewContext(`${outputFiles[0].text}; sdk`, web);
  assert.equal((await edge.catalogEndpoint(() => ({ items: [] }), { secret })(signed(lookup))).status, 200);
  const { routes } = edge.createCartHandler({ url: 'http://cartd.test', apiKey: 'key', currency: 'EUR', fetch: async () => Response.json({ id: 'a', token: 'b' }) });
  const response = await routes.POST(new Request('https://shop.test/v1/carts', { method: 'POST' }));
  const cookies = response.headers.getSetCookie().map((cookie) => cookie.split('=')[0]);
  assert.deepEqual([response.status, cookies], [201, ['cartd_EUR', 'cartd_EUR_new_EUR_a']]);
});
