// Tests opening and closing a client, and what the store holds from one page or shopper to the next.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { quantities, startProxy, until } from './harness.js';
import * as second from './released/93647b8.js';
import * as released from './released/cc22f60.js';
import * as eleventh from './released/de443c6.js';
import { customer, hasProblem, installed, startCartd } from './shop-harness.js';

const core = await installed('cartd-client');
const { openCart } = await installed('cartd-client/shop');
const cartd = await startCartd();

const [mug, tee] = [{ sku: 'MUG' }, { sku: 'TEE' }];
const offline = () => Promise.reject(new TypeError('offline'));
/** Returns options that several clients can share, as the tabs and visits of one browser do. */
const browser = () => ({ store: new Map(), name: randomUUID(), currency: 'EUR' });
const stored = (store) => JSON.stringify([...store.values()]);

async function open(t, options, release = { openCart }) {
  const cart = await release.openCart({ url: cartd.url, ...options });
  t.after(cart.close);
  cart.refused = [];
  cart.addEventListener('refused', ({ detail }) => cart.refused.push(detail.problem.type?.split('/')[2]));
  return cart;
}

async function newKey() {
  const { id, token } = await cartd.backEnd('POST', '/carts', { currency: 'EUR' }, {});
  return { id, token };
}

/** Visits a page that goes offline, issues commands that stay in the store, and closes. */
async function leaveQueue(t, options, issue, release) {
  let send = fetch;
  const cart = await open(t, { ...options, fetch: (...request) => send(...request) }, release);
  send = offline;
  issue(cart);
  await until(() => cart.retrying);
  cart.close();
}

test('a lazy client sends nothing until the first command, but finds a customer cart', async (t) => {
  const proxy = await startProxy(t, cartd);
  const cart = await open(t, { ...browser(), url: proxy.url, lazy: true });
  cart.follow();
  await cart.refresh();
  assert.deepEqual([proxy.requests, cart.key, cart.current.total_quantity, await cart.quote()], [[], undefined, 0, undefined]);
  const as = customer();
  await (await open(t, { ...browser(), lazy: true, credentials: () => as })).add(tee);
  assert.deepEqual(quantities(await cart.add(mug)), { MUG: 1 });
  assert.deepEqual(quantities((await open(t, { ...browser(), lazy: true, credentials: () => as })).current), { TEE: 1 });
});

test('closing settles every promise, and another tab sends the last command', async (t) => {
  const options = { ...browser(), credentials: () => undefined };
  const [closing, live] = [await open(t, options), await open(t, options)];
  await live.refresh();
  const before = [closing.add(mug), closing.checkout(), closing.quote(), closing.logIn()];
  const refreshed = closing.refresh();
  closing.close();
  const results = await Promise.allSettled([...before, closing.add(tee), closing.checkout(), closing.readCheckout('id'), closing.logIn()]);
  assert.deepEqual(new Set(results.map(({ reason }) => reason.problem.type)), new Set(['/problems/client-closed']));
  assert.deepEqual([results[0].reason.problem.queued, results[4].reason.problem.queued], [true, undefined]);
  await Promise.all([refreshed, closing.refresh()]);
  await until(() => live.current.total_quantity && !live.pending.length);
  assert.deepEqual(await cartd.readQuantities(live.key), { MUG: 1 });
});

test('closing does not reject a command that a node has acknowledged, or is about to', async (t) => {
  const listening = await open(t, browser());
  listening.addEventListener('change', () => listening.current.total_quantity && !listening.pending.length && listening.close());
  assert.deepEqual(quantities(await listening.add(mug)), { MUG: 1 });

  const sending = await open(t, { ...browser(), fetch: (url, init) => (url.endsWith('/operations') && sending.close(), fetch(url, init)) });
  assert.deepEqual(quantities(await sending.add(mug)), { MUG: 1 });
});

test('opening shows the stored cart without waiting for a network that hangs', async (t) => {
  const options = browser();
  const earlier = await open(t, options);
  await earlier.add(mug);
  earlier.close();
  const cart = await open(t, { ...options, fetch: () => new Promise(() => {}) });
  assert.deepEqual(quantities(cart.current), { MUG: 1 });
});

test('without a store, opening by key fails in /shop if cartd stays down', async (t) => {
  const key = await newKey();
  await assert.rejects(open(t, { key, fetch: offline }), /not responding/);
  assert.ok((await open(t, { key, fetch: offline, store: new Map() })).retrying);
  assert.ok((await open(t, { key, fetch: offline }, core)).retrying);
  let requests = 0;
  assert.equal((await open(t, { key, fetch: (...request) => (requests++ ? fetch(...request) : offline()) })).current.id, key.id);
});

test('a page that offers a new cart at every visit keeps the stored one while it has lines', async (t) => {
  const [options, key] = [browser(), await newKey()];
  const first = await open(t, { ...options, key });
  await first.add(mug);
  first.close();
  for (const entry of [core, { openCart }]) {
    const cart = await open(t, { ...options, key: await newKey() }, entry);
    assert.deepEqual([cart.key, quantities(cart.current)], [key, { MUG: 1 }]);
    cart.close();
  }
  const last = await open(t, { ...options, key });
  await last.clear();
  last.close();
  const next = await newKey();
  assert.deepEqual((await open(t, { ...options, key: next })).key, next);
});

test('with `replace`, a new key replaces the stored cart, and an unchanged key does not undo a login', async (t) => {
  const [first, second, as] = [await newKey(), await newKey(), customer()];
  const options = { ...browser(), replace: true };
  await leaveQueue(t, { ...options, key: first }, (cart) => cart.add(mug));
  const cart = await open(t, { ...options, key: second });
  assert.deepEqual([cart.key, cart.current.total_quantity], [second, 0]);
  assert.deepEqual(await until(() => cart.refused.length && cart.refused), ['cart-replaced']);
  cart.close();

  const loggedIn = await open(t, { ...options, key: second, credentials: () => as });
  await loggedIn.logIn();
  loggedIn.close();
  assert.equal((await open(t, { ...options, key: second, credentials: () => as, fetch: offline })).key.id, loggedIn.key.id);
});

for (const name of [undefined, 'fixed']) {
  test(`an offline add survives a login by the server, with a ${name ?? 'default'} name`, async (t) => {
    const [key, store, as] = [await newKey(), new Map(), customer()];
    await leaveQueue(t, { key, store, name }, (cart) => cart.add(mug));
    const { id } = await cartd.backEnd('POST', '/me/cart/merge', { cart_id: key.id, token: key.token }, as);
    const cart = await open(t, { key: { id }, store, name, credentials: () => as });
    await until(() => cart.key.id === id && cart.current.total_quantity && !cart.pending.length);
    assert.deepEqual(quantities(await cartd.backEnd('GET', `/carts/${id}`)), { MUG: 1 });
    await cart.update({ email: 'ada@shop.example' });
    cart.close();

    await open(t, { key: await newKey(), store, name, credentials: () => undefined }); // the page after the logout
    await until(() => !/ada@|MUG/.test(stored(store)));
  });
}

for (const currency of [undefined, 'EUR']) {
  test(`a logout leaves nothing of the customer, even offline, ${currency ? 'with' : 'without'} a currency`, async (t) => {
    const device = { as: customer(`ada-${currency}`), send: fetch };
    const options = { ...browser(), currency, key: await newKey(), credentials: () => device.as, fetch: (...request) => device.send(...request) };
    const cart = await open(t, options);
    await Promise.all([cart.add(mug), cart.update({ email: 'ada@shop.example' })]);
    device.send = offline;
    const unsent = cart.update({ shipping_address: { name: 'ada', country: 'DE' } });
    device.as = undefined;
    await cart.refresh();
    await assert.rejects(unsent, hasProblem('cart-not-found'));
    assert.deepEqual([cart.key, cart.current.customer_id, cart.current.email, cart.current.total_quantity], [undefined, undefined, undefined, 0]);
    assert.doesNotMatch(stored(options.store), /ada(@|-EUR|-undefined)|"ada\\?"|"MUG\\?"/); // random ids can contain "ada-" and "MUG"
  });
}

test('a stored customer cart is shown offline only to that customer', async (t) => {
  const options = browser();
  await leaveQueue(t, { ...options, credentials: () => customer('béa') }, (cart) => cart.add(mug));
  const renewed = await open(t, { ...options, fetch: offline, credentials: () => customer('béa', 7200) });
  assert.deepEqual([renewed.current.customer_id, quantities(renewed.current)], ['béa', { MUG: 1 }]);
  renewed.close();
  const next = await open(t, { ...options, fetch: offline, credentials: () => customer('cy') });
  assert.deepEqual([next.current.customer_id, quantities(next.current)], [undefined, {}]);
  assert.deepEqual(await until(() => next.refused.length && next.refused), ['cart-not-found']);
});

test("a customer cart that was opened by its key stays if cartd's id is not the token's sub", async (t) => {
  for (const [id, claims] of [['00u1', { sub: 'dora@shop.test', uid: '00u1' }], ['https://login.test/#42', { sub: 42 }]]) {
    const { key } = await open(t, { ...browser(), credentials: () => customer(id) });
    const options = { ...browser(), key };
    const online = await open(t, { ...options, fetch: (url, init) => fetch(url, { ...init, headers: { ...init.headers, ...customer(id) } }) });
    await online.add(mug);
    online.close();
    const token = `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.x`;
    const later = await open(t, { ...options, fetch: offline, credentials: () => ({ Authorization: `Bearer ${token}` }) });
    assert.deepEqual([later.current.customer_id, quantities(later.current)], [id, { MUG: 1 }]);
  }
});

for (const [name, release] of [['0.2.0', second], ['0.11.0', eleventh], ['the previous release', released]]) {
  test(`the queue that ${name} stored is sent`, async (t) => {
    const options = browser();
    await leaveQueue(t, options, (cart) => [cart.add({ ...mug, quantity: 3 }), cart.decrement(mug), cart.add(tee), cart.remove(tee)], release);
    const cart = await open(t, { ...options, lazy: true });
    await cart.refresh();
    assert.deepEqual(await cartd.readQuantities(cart.key), { MUG: 2 });
  });
}

test('a tab of the previous release sends the commands and edits of a new tab', async (t) => {
  const options = browser();
  await leaveQueue(t, options, (cart) => [cart.add(mug, { preview: { title: 'Mug' } }), cart.applyCode('SPRING')]);
  const old = await open(t, options, released);
  assert.deepEqual(quantities(await old.add(tee)), { MUG: 1, TEE: 1 });
  const cart = await open(t, options);
  await cart.refresh();
  await until(() => old.current.discount_codes.length);
  assert.deepEqual([old.refused, cart.refused, cart.pending], [[], [], []]);
});

test('an edit does not reach the next shopper if a tab of the previous release logs out', async (t) => {
  const options = browser();
  await leaveQueue(t, { ...options, credentials: () => customer('dee') }, (cart) => cart.update({ email: 'dee@shop.example' }));
  const old = await open(t, { ...options, credentials: () => undefined }, released);
  await until(() => old.refused.length);
  old.close();
  const cart = await open(t, { ...options, credentials: () => undefined });
  assert.ok(!cart.current.email);
  await cart.refresh();
  assert.deepEqual([cart.key, cart.current.email, old.refused], [old.key, null, ['cart-not-found']]);
});

const metadataOf = ({ line_items }) => Object.fromEntries(line_items.map(({ sku, metadata }) => [sku, metadata]));
const mark = (cart, metadata) => cart.updateLine(mug, { metadata });

for (const [name, issue, want] of [
  ['reaches a new line', (cart) => [mark(cart, { a: '1', b: '1' }), mark(cart, { b: null })], { MUG: { a: '1' } }],
  ['gives way to a later add', (cart) => [mark(cart, { a: '1', b: '1' }), cart.add({ ...mug, metadata: { a: '2' } })], { MUG: { a: '2', b: '1' } }],
  ['ends with its line', (cart) => [mark(cart, { a: '1' }), cart.decrement(mug)], {}],
  ['does not reach a line that was added again', (cart) => [mark(cart, { a: '1' }), cart.remove(mug), cart.add(mug)], { MUG: {} }],
]) {
  for (const [drainer, release] of [['a new tab', undefined], ['a tab of the previous release', released]]) {
    test(`a queued change to a line's metadata ${name}, if ${drainer} sends first`, async (t) => {
      const options = browser();
      await leaveQueue(t, options, (cart) => [cart.add(mug), issue(cart)]);
      const first = await open(t, options, release);
      await first.refresh();
      const cart = await open(t, options);
      assert.deepEqual(metadataOf({ line_items: cart.current.line_items.map((line) => ({ metadata: {}, ...line })) }), want);
      await cart.refresh();
      assert.deepEqual(metadataOf(await cartd.backEnd('GET', `/carts/${cart.key.id}`)), want);
      assert.deepEqual([first.refused, cart.refused, cart.pending], [[], [], []]);
    });
  }
}

test("a change to a line's metadata that the previous release queued is sent", async (t) => {
  const options = browser();
  await leaveQueue(t, options, (cart) => [cart.add(mug), mark(cart, { a: '1' })], released);
  const cart = await open(t, options);
  await cart.refresh();
  assert.deepEqual(metadataOf(await cartd.backEnd('GET', `/carts/${cart.key.id}`)), { MUG: { a: '1' } });
});

test("a queued change to a line's metadata survives a login in a tab of the previous release", async (t) => {
  const [options, as] = [browser(), customer()];
  await leaveQueue(t, options, (cart) => [cart.add(mug), mark(cart, { a: '1' })]);
  const old = await open(t, { ...options, credentials: () => as }, released);
  await old.logIn();
  const cart = await open(t, { ...options, credentials: () => as });
  await cart.refresh();
  assert.deepEqual(metadataOf(await cartd.backEnd('GET', `/carts/${old.key.id}`)), { MUG: { a: '1' } });
});

test("a change to a line's metadata waits for the first read of a cart, and is rejected without its line", async (t) => {
  const key = await newKey();
  await cartd.add(key, 'MUG', 1);
  const options = { ...browser(), key };
  const earlier = await open(t, { ...options, fetch: offline });
  mark(earlier, { a: '1' });
  await until(() => stored(options.store).includes('"update"'));
  earlier.close();
  const cart = await open(t, options);
  await assert.rejects(cart.updateLine(tee, { metadata: { a: '1' } }), hasProblem('line-item-not-found'));
  assert.deepEqual(metadataOf(cart.current), { MUG: { a: '1' } });
});
