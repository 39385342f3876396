// Tests a guest cart that exists only in a region that is cut off, or that a restore has lost.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, test } from 'node:test';
import { quantities, until } from './harness.js';
import * as released from './released/cc22f60.js';
import { startShop } from './server-harness.js';
import { customer, hasProblem, installed, startCartd } from './shop-harness.js';

const core = await installed('cartd-client');
const shopClient = await installed('cartd-client/shop');
const { createCartStore } = await installed('cartd-client/store');
const cartd = await startCartd();
const shop = await startShop();
after(() => shop.stop());

const mug = { sku: 'MUG' };
const tea = { sku: 'TEA' };
const minute = 60_000;

const failure = (status, name) => Response.json({ type: `/problems/${name}`, status, detail: name }, { status });

/** Responds as a clustered node does for a cart that it has never seen. */
const unknownCart = (context) => (context ? failure(503, 'context-unavailable') : failure(404, 'cart-not-found'));

/** Passes requests on to cartd, except those for the cart whose id is `missing`. */
class Region {
  missing;
  respond = unknownCart;

  fetch = async (url, init) => {
    const merge = url.endsWith('/merge') ? JSON.parse(init.body) : {};
    const isMissing = this.missing && (url.includes(this.missing) || merge.cart_id === this.missing);
    if (!isMissing) return fetch(url, init);
    const context = merge.cart_context ?? new Headers(init.headers).get('Cart-Context');
    return this.respond(context, init.method) ?? fetch(url, init);
  };
}

async function open(t, options, entry = shopClient) {
  const cart = await entry.openCart(options);
  t.after(cart.close);
  return cart;
}

/** Puts three teas in a cart, and moves the shopper to a region that does not have the cart. */
async function cutOff(t, { entry, region = new Region(), ...more } = {}) {
  const options = { url: cartd.url, currency: 'EUR', store: new Map(), name: randomUUID(), fetch: region.fetch, ...more };
  const cart = await open(t, options, entry);
  const { id } = await cart.add({ ...tea, quantity: 3 });
  region.missing = id;
  return { cart, id, region, options };
}

/** Makes the client repeat its request, without the backoff, often enough to give up a context twice. */
async function retry(cart) {
  for (let i = 0; i < 12; i++) await cart.refresh();
}

async function heal(region, cart) {
  region.missing = undefined;
  await retry(cart);
}

/** Stops the wall clock, and returns a function that moves it by a number of ms. */
function stopClock(t) {
  let now = Date.now();
  t.mock.method(Date, 'now', () => now);
  return (ms) => {
    now += ms;
  };
}

for (const [name, command, expected] of [
  ['a read', (cart) => cart.refresh(), { TEA: 3 }],
  ['an add', (cart) => cart.add(mug), { TEA: 3, MUG: 1 }],
  ['a decrement', (cart) => cart.decrement(tea), { TEA: 2 }],
  ['an update', (cart) => cart.update({ note: 'Ring twice' }), { TEA: 3 }],
  ['a quote', (cart) => assert.rejects(cart.quote()), { TEA: 3 }],
  ['an event stream', (cart) => cart.follow(), { TEA: 3 }],
]) {
  test(`the cart outlasts a partition with ${name}`, async (t) => {
    const { cart, id, region } = await cutOff(t, { entry: core });
    const done = command(cart);
    await retry(cart);
    assert.deepEqual([cart.key.id, quantities(cart.current), cart.retrying], [id, expected, true]);
    await heal(region, cart);
    await done;
    assert.deepEqual(await cartd.readQuantities(cart.key), expected);
    assert.deepEqual([cart.retrying, cart.unreachableUntil], [false, undefined]);
  });
}

test('an add whose response was lost counts once, even if the next visit is after the deadline', async (t) => {
  const advance = stopClock(t);
  const { cart, region, options } = await cutOff(t);
  cart.add(mug);
  assert.ok((await cartd.send(cart.key, 'POST', '/operations', { operations: cart.pending })).ok);
  await retry(cart);
  cart.close();
  advance(60 * minute);
  region.missing = undefined;
  const next = await open(t, options);
  await next.refresh();
  assert.deepEqual([quantities(next.current), next.pending], [{ TEA: 3, MUG: 1 }, []]);
});

test('tabs and reloads share one deadline, after which a new cart starts', async (t) => {
  const advance = stopClock(t);
  const deadline = Date.now() + 5 * minute;
  const { cart, id, options } = await cutOff(t, { lazy: true });
  await retry(cart);
  cart.close();

  advance(5 * minute - 1);
  const tabs = [await open(t, options), await open(t, options)];
  const added = tabs[0].add(mug);
  for (const tab of tabs) {
    await retry(tab);
    assert.deepEqual([tab.key?.id, tab.unreachableUntil], [id, deadline]);
  }

  advance(1);
  await retry(tabs[1]);
  await assert.rejects(added, hasProblem('cart-not-found'));
  assert.deepEqual(quantities(await tabs[1].add(tea)), { TEA: 1 });
  for (const tab of tabs) assert.equal(tab.unreachableUntil, undefined);
});

test('a clock that is set far back ends the wait', async (t) => {
  const advance = stopClock(t);
  const { cart, id } = await cutOff(t);
  await retry(cart);
  assert.equal(cart.key.id, id);
  advance(-60 * minute);
  await retry(cart);
  assert.notEqual(cart.key.id, id);
});

test('a second outage has a deadline of its own', async (t) => {
  const advance = stopClock(t);
  const { cart, id, region } = await cutOff(t);
  await retry(cart);
  await heal(region, cart);
  advance(60 * minute);
  region.missing = id;
  await retry(cart);
  assert.equal(cart.unreachableUntil, Date.now() + 5 * minute);
});

for (const [name, read] of [['reaches the cart', () => undefined], ['fails', () => failure(503, 'cart-unavailable')]]) {
  test(`the cart stays if a read without the context ${name}, and a write gets 404`, async (t) => {
    const { cart, region } = await cutOff(t);
    region.respond = (context, method) => (method === 'GET' ? read() : unknownCart(context));
    const added = cart.add(mug);
    await retry(cart);
    await heal(region, cart);
    assert.deepEqual(quantities(await added), { TEA: 3, MUG: 1 });
  });
}

for (const [status, name, expected] of [[404, 'cart-not-found', {}], [410, 'cart-merged', {}], [410, 'cart-expired', { MUG: 1 }]]) {
  test(`${name} for a request with the context ends the wait`, async (t) => {
    const { cart, id, region } = await cutOff(t);
    cart.add(mug);
    await retry(cart);
    assert.equal(cart.key.id, id);
    region.respond = () => failure(status, name);
    await retry(cart);
    assert.deepEqual(await cartd.readQuantities(cart.key), expected);
  });
}

test("a guest whose reminder's token has expired does not wait", async (t) => {
  const advance = stopClock(t);
  const { cart, id } = await cutOff(t);
  advance(30 * 24 * 60 * minute);
  await retry(cart);
  assert.notEqual(cart.key.id, id);
});

test("the next customer does not wait for the previous customer's cart", async (t) => {
  const region = new Region();
  let credentials = customer();
  const translate = (url, init) => region.fetch(url, { ...init, headers: { ...init.headers, ...credentials } });
  const { cart } = await cutOff(t, { region, fetch: translate, credentials: () => ({ Authorization: 'opaque' }) });
  credentials = customer();
  await retry(cart);
  assert.deepEqual([quantities(cart.current), cart.retrying], [{}, false]);
});

for (const [name, queued, expected] of [['', [], { TEA: 3 }], [' and its queue', [mug], { TEA: 3, MUG: 1 }]]) {
  test(`a login waits for the guest cart${name}`, async (t) => {
    let credentials;
    const { cart, region } = await cutOff(t, { credentials: () => credentials });
    for (const item of queued) cart.add(item);
    credentials = customer();
    const loggedIn = cart.logIn();
    await retry(cart);
    await heal(region, cart);
    await loggedIn;
    assert.deepEqual(quantities(await cartd.backEnd('GET', '/me/cart?currency=EUR', undefined, credentials)), expected);
  });
}

test('a login continues without the guest cart after the deadline', async (t) => {
  const advance = stopClock(t);
  let credentials;
  const { cart, id } = await cutOff(t, { credentials: () => credentials });
  credentials = customer('ada');
  const loggedIn = cart.logIn();
  await retry(cart);
  assert.equal(cart.key.id, id);
  advance(5 * minute);
  await retry(cart);
  await loggedIn;
  assert.equal(cart.current.customer_id, 'ada');
});

for (const [name, event] of [
  ['a login', (browser) => (browser.customer = randomUUID())],
  ["the expiry of the context's cookie", (browser) => assert.ok(browser.cookies.delete('cartd_EUR_context'))],
]) {
  test(`with routes, the cart outlasts a partition and ${name}`, async (t) => {
    const region = new Region();
    const browser = shop.browser({ fetch: region.fetch });
    const send = (path, { method, body, headers }) => browser.fetch(method, path, body && JSON.parse(body), headers);
    const { cart } = await cutOff(t, { region, url: '', routes: true, fetch: send });
    event(browser);
    await retry(cart);
    await cart.hydrate(await browser.carts.snapshot());
    assert.ok(cart.unreachableUntil);
    const added = cart.add(mug);
    await retry(cart);
    await heal(region, cart);
    assert.deepEqual(quantities(await added), { TEA: 3, MUG: 1 });
  });
}

test('the store has the deadline', async (t) => {
  const { cart, options } = await cutOff(t);
  cart.close();
  const store = createCartStore({ ...options, quotes: false });
  t.after(store.close);
  await retry(store);
  assert.ok(store.get().unreachableUntil > Date.now());
});

test('the previous release sends the queue of a wait, whose deadline then no longer applies', async (t) => {
  const advance = stopClock(t);
  const { cart, id, region, options } = await cutOff(t);
  cart.add(mug);
  await retry(cart);
  cart.close();
  const older = await open(t, { ...options, fetch }, released);
  await until(() => !older.pending.length);
  assert.deepEqual(quantities(older.current), { TEA: 3, MUG: 1 });
  older.close();

  advance(60 * minute);
  const newer = await open(t, { ...options, fetch: region.fetch });
  await retry(newer);
  assert.equal(newer.key.id, id);
});
