// Tests the queue in Node, against a real cartd.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createRequire } from 'node:module';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { Cartd, app, problem, startProxy, quantities, until } from './harness.js';

const { openCart } = await import(createRequire(`${app}/`).resolve('cartd-client'));
const cartd = await new Cartd().start();
after(() => cartd.kill());

const mug = { sku: 'MUG' };
const tee = { sku: 'TEE' };
const times = (n, make) => Array.from({ length: n }, (_, i) => make(i));
const outcomes = async (promises) => (await Promise.allSettled(promises)).map(({ reason }) => (reason ? reason.problem.type?.split('/')[2] : 'ok'));

async function open(t, { proxy, ...options } = {}) {
  proxy ??= await startProxy(t, cartd);
  const cart = await openCart({ url: proxy.url, currency: 'EUR', ...options });
  t.after(cart.close);
  const refused = [];
  cart.addEventListener('refused', ({ detail }) => refused.push(detail));
  return { cart, proxy, refused };
}

/** Blocks the next request. Once that request arrives, resolves with a function that releases it. */
const hold = (proxy) =>
  new Promise((held) => {
    proxy.fault = () => {
      proxy.fault = undefined;
      return new Promise(held);
    };
  });

test('a program that uses the client exits without closing it', async () => {
  const program = `import { openCart } from 'cartd-client';
    const cart = await openCart({ url: '${cartd.url}/', currency: 'EUR' });
    console.log(String((await cart.add({ sku: 'MUG', quantity: 2 })).total_quantity));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], { cwd: app });
  assert.equal(stdout, '2\n');
});

test('commands apply optimistically and are sent in batches of 100', async (t) => {
  const { cart, proxy } = await open(t);
  const promises = [
    cart.add({ sku: 'OLD' }), cart.clear(), cart.add({ sku: 'CAP', options: { a: '1', b: '2' } }), cart.remove({ sku: 'CAP', options: { b: '2', a: '1', c: null } }),
    cart.set(tee, 5), ...times(240, (i) => (i % 2 ? cart.decrement(mug) : cart.add({ ...mug, quantity: 2 }))),
  ];
  assert.deepEqual([quantities(cart.current), cart.current.total_quantity, cart.pending.length], [{ TEE: 5, MUG: 120 }, 125, 245]);
  await Promise.all(promises);
  assert.deepEqual(cart.current, await (await cartd.send(cart.key)).json());
  assert.deepEqual(quantities(cart.current), { TEE: 5, MUG: 120 });
  assert.deepEqual(proxy.batches().map(({ operations }) => operations.length), [100, 100, 45]);
  assert.equal(new Set(proxy.batches().map(({ context }) => context)).size, 3);
});

test('the same commands are retried until a node responds', async (t) => {
  const { cart, proxy } = await open(t);
  const faults = [problem(429, 'rate-limited', { 'Retry-After': 1 }), problem(503, 'not-durable'), problem(500, 'internal-error'), 'drop', 'cut', { status: 200, body: '<h1>Log in' }, { status: 404 }];
  for (const fault of faults) {
    proxy.requests = [];
    proxy.fault = () => proxy.requests.length === 1 && fault;
    await cart.add(mug);
    const [first, second] = proxy.requests;
    assert.deepEqual(second.operations, first.operations);
    if (fault.status === 429) assert.ok(second.at - first.at > 990, 'retried before Retry-After had passed');
  }
  assert.deepEqual(await cartd.readQuantities(cart.key), { MUG: faults.length });
});

for (const [name, fault] of [['a truncated body', 'short'], ['a proxy error', { status: 400, body: '<h1>Bad Request' }]]) {
  test(`a 400 for ${name} loses no command`, async (t) => {
    const { cart, proxy } = await open(t);
    proxy.fault = () => proxy.batches().length <= 2 && fault;
    assert.deepEqual(quantities(await cart.add(mug)), { MUG: 1 });
  });
}

test('rejected commands are reported and the others are sent', async (t) => {
  const { cart, refused } = await open(t);
  const cases = [
    [mug, 'ok'],
    [{ sku: '', quantity: -1 }, 'validation-failed'],
    [{ ...mug, quantity: 9999 }, 'quantity-limit'],
    [{}, 'validation-failed'],
    [{ ...mug, colour: 'red' }, 'malformed-request'],
    [{ ...mug, quantity: NaN }, 'validation-failed'],
    [{ sku: 'x'.repeat(70_000) }, 'body-too-large'],
    [tee, 'ok'],
  ];
  assert.deepEqual(await outcomes([...cases.map(([item]) => cart.add(item)), cart.remove(tee)]), [...cases.map(([, outcome]) => outcome), 'ok']);
  assert.equal(refused.length, 6);
  assert.equal(refused.find(({ problem }) => problem.type === '/problems/quantity-limit').command.quantity, 9999);
  assert.deepEqual(await cartd.readQuantities(cart.key), { MUG: 1 });
});

test('an oversized batch is split', async (t) => {
  const { cart, proxy } = await open(t);
  await Promise.all(times(100, () => cart.add({ ...mug, metadata: { a: 'a'.repeat(500), b: 'b'.repeat(500) } })));
  assert.deepEqual(proxy.batches().map(({ status }) => status), [413, 200, 200]);
  assert.deepEqual(await cartd.readQuantities(cart.key), { MUG: 100 });
});

for (const [name, command, left] of [
  ['remove', (cart) => cart.remove(mug), 10], ['clear', (cart) => cart.clear(), 10], ['set', (cart) => cart.set(mug, 1), 11], ['decrement', (cart) => cart.decrement(mug, 7), 10],
]) {
  test(`${name} affects only the units that the shopper saw, even if a later response has more`, async (t) => {
    const { cart, proxy } = await open(t);
    await cart.add(mug);
    cart.add({ ...mug, quantity: 2 });
    const release = await hold(proxy);
    const done = command(cart);
    await cartd.add(cart.key, 'MUG', 10);
    release();
    assert.deepEqual(quantities(await done), { MUG: left });
  });
}

test('a stale tab removes only the units that it showed', async (t) => {
  const shared = new Map();
  const store = { get: () => shared.get(''), set: (_, state) => shared.set('', state) };
  const { cart, proxy } = await open(t, { store, name: 'one' });
  await cart.add(mug);
  const { cart: staleTab } = await open(t, { proxy, store, name: 'another' });
  await new Promise(setImmediate); // Let the second client's sender become idle.
  await cart.add({ ...mug, quantity: 10 });
  assert.deepEqual(quantities(staleTab.current), { MUG: 1 });
  assert.deepEqual(quantities(await staleTab.remove(mug)), { MUG: 10 });
});

test('a removal behind over 100 commands expires only if another device changed its line', async (t) => {
  for (const [other, outcome, left] of [['TEE', 'ok', { TEE: 10 }], ['MUG', 'command-expired', { MUG: 159 }]]) {
    const { cart } = await open(t);
    await cartd.add(cart.key, other, 10);
    times(150, () => cart.add(mug));
    assert.deepEqual(await outcomes([cart.decrement(mug), cart.remove(mug)]), ['ok', outcome]);
    assert.deepEqual(await cartd.readQuantities(cart.key), left);
  }
});

for (const [hours, left] of [[47, { MUG: 1, TEE: 1 }], [49, { TEE: 1 }], [-49, { TEE: 1 }]]) {
  test(`a stored command aged ${hours} hours ${left.MUG ? 'is sent' : 'expires'}`, async (t) => {
    const store = new Map();
    const { cart: earlier, proxy } = await open(t, { store });
    earlier.add(mug);
    const release = await hold(proxy);
    earlier.close();
    release('drop');
    const later = Date.now() + hours * 3600_000;
    t.mock.method(Date, 'now', () => later);
    const { cart, refused } = await open(t, { proxy, store });
    assert.deepEqual(quantities(await cart.add(tee)), left);
    assert.deepEqual(refused.map(({ problem }) => problem.type), left.MUG ? [] : ['/problems/command-expired']);
  });
}

test('the queue of an expired cart moves to a new cart', async (t) => {
  const { cart, proxy } = await open(t);
  const { id } = await cart.add(tee);
  proxy.fault = ({ url }) => url.includes(id) && problem(410, 'cart-expired');
  await Promise.all([cart.add(mug), cart.remove(tee)]);
  assert.notEqual(cart.key.id, id);
  assert.deepEqual(await cartd.readQuantities(cart.key), { MUG: 1 });
});

test('the queue of an erased cart is rejected and a new cart is created', async (t) => {
  const { cart, proxy } = await open(t);
  const { key } = cart;
  await cartd.send(key, 'DELETE');
  assert.deepEqual(await outcomes([cart.add(mug)]), ['cart-not-found']);
  assert.deepEqual(quantities(await cart.add(tee)), { TEE: 1 });
  assert.deepEqual(await outcomes([openCart({ url: proxy.url, key }), openCart({ url: proxy.url, currency: 'euro' })]), ['cart-not-found', 'validation-failed']);
});

for (const [status, name] of [[503, 'context-unavailable'], [400, 'malformed-request']]) {
  test(`a context that keeps failing with ${name} is dropped, with the removals that need it`, async (t) => {
    const { cart, proxy } = await open(t);
    await cart.add(mug);
    await cartd.add(cart.key, 'MUG', 10);
    proxy.requests = [];
    proxy.fault = ({ context }) => context === proxy.requests[0].context && problem(status, name, { 'Retry-After': 0.001 });
    assert.deepEqual(await outcomes([cart.add(tee), cart.remove(mug)]), ['ok', name]);
    assert.deepEqual(quantities(cart.current), { MUG: 11, TEE: 1 });
    assert.deepEqual(quantities(await cart.remove(mug)), { TEE: 1 });
  });
}

test('an event neither duplicates nor reverts a command', async (t) => {
  const { cart, proxy } = await open(t);
  const event = async () => {
    const response = await cartd.send(cart.key);
    return { cart: await response.json(), context: response.headers.get('Cart-Context') };
  };
  const late = await event();
  const shown = new Set();
  cart.addEventListener('change', () => shown.add(cart.current.total_quantity));
  proxy.fault = () => 'cut';
  const added = cart.add(mug);
  await until(() => cart.retrying);
  cart.refresh(await event());
  proxy.fault = undefined;
  await added;
  cart.refresh(late);
  await new Promise((resolve) => cart.addEventListener('change', resolve));
  assert.deepEqual([...shown], [1]);
});

test('the older cart of a slow quote does not hide an event that arrived just before it', async (t) => {
  const { cart } = await open(t);
  await cart.add(mug);
  const snapshot = async (response) => ({ cart: await response.json(), context: response.headers.get('Cart-Context') });
  const quoted = await snapshot(await cartd.send(cart.key));
  const event = await snapshot(await cartd.add(cart.key, 'TEE', 1));
  await Promise.all([cart.refresh(event), cart.refresh(quoted)]);
  assert.deepEqual(quantities(cart.current), { MUG: 1, TEE: 1 });
});

test('a command that cannot be stored is reported and not sent', async (t) => {
  const store = new Map();
  const { cart, refused } = await open(t, { store });
  t.mock.method(store, 'set', () => Promise.reject(new Error('full')), { times: 1 });
  await assert.rejects(cart.add(mug), /full/);
  assert.equal(refused.length, 1);
  assert.deepEqual(quantities(await cart.add(tee)), { TEE: 1 });
});
