// Tests tabs, IndexedDB and event streams in Chromium, against a real cartd.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Cartd, launchBrowser, problem, startProxy, until } from './harness.js';

const browser = await launchBrowser();
const cartd = await new Cartd().start();
after(() => Promise.all([browser.close(), cartd.kill()]));

/**
 * Creates a browser profile and a proxy. The returned `open` opens a new tab, or reloads `page`, and exposes the client
 * in it as the global `cart`.
 */
async function profile(t) {
  const proxy = await startProxy(t, cartd);
  const context = await browser.newContext();
  const errors = [];
  context.on('weberror', (error) => errors.push(error.error()));
  t.after(async () => {
    await context.close();
    assert.deepEqual(errors, []);
  });
  const open = async ({ page, url = '', module = 'cartd-client' } = {}) => {
    page ??= await context.newPage();
    await page.goto(proxy.url);
    await page.evaluate(async ([url, module]) => {
      globalThis.cart = await (await import(module)).openCart({ url, currency: 'EUR' });
    }, [url, module]);
    return page;
  };
  return { proxy, context, open };
}

const keyOf = (page) => page.evaluate(() => cart.key);
const settlesAt = (page, units) => until(() => page.evaluate((units) => !cart.pending.length && cart.current.total_quantity === units, units));

test('50 commands count once despite an offline first visit, reloads, truncated responses and a crash', async (t) => {
  const { proxy, open } = await profile(t);
  proxy.fault = () => 'drop';
  const page = await open();
  await page.evaluate(() => new Promise((stored) => {
    cart.addEventListener('change', stored);
    for (let i = 0; i < 10; i++) {
      cart.add({ sku: 'MUG', quantity: 3 });
      cart.decrement({ sku: 'MUG' });
      cart.remove({ sku: 'CAP' });
      cart.set({ sku: 'CAP' }, i);
      cart.add({ sku: 'TEE' });
    }
  }));
  await open({ page });
  assert.deepEqual(await page.evaluate(() => [cart.pending.length, cart.current.total_quantity]), [50, 39]);

  proxy.fault = ({ operations }) => operations && 'cut';
  await until(() => proxy.batches().filter(({ status }) => status === 200).length >= 2);
  await cartd.kill();
  await open({ page });
  assert.equal(await page.evaluate(() => cart.pending.length), 50);
  proxy.fault = undefined;
  await cartd.start();
  await settlesAt(page, 39);
  assert.deepEqual(await cartd.readQuantities(await keyOf(page)), { MUG: 20, CAP: 9, TEE: 10 });
});

for (const secure of [true, false]) {
  test(`two tabs share one cart and one queue, ${secure ? 'with' : 'without'} Web Locks and randomUUID`, async (t) => {
    const { proxy, context, open } = await profile(t);
    if (!secure) await context.addInitScript(() => delete Navigator.prototype.locks && delete Crypto.prototype.randomUUID);
    const tabs = await Promise.all([open(), open()]);
    const statuses = await Promise.all(tabs.map((tab) => tab.evaluate(async () => {
      for (let i = 0; i < 10; i++) await Promise.all([cart.add({ sku: 'MUG' }), cart.add({ sku: 'TEE' })]);
      return cart.add({ sku: '' }).catch(({ problem }) => problem.status);
    })));
    assert.deepEqual(statuses, [422, 422]);
    for (const tab of tabs) await settlesAt(tab, 40);
    assert.deepEqual(await cartd.readQuantities(await keyOf(tabs[0])), { MUG: 20, TEE: 20 });
    if (secure) assert.equal(proxy.batches().filter(({ status }) => status === 200).flatMap(({ operations }) => operations).length, 40, 'only one tab should send at a time');
  });
}

test('a tab takes over the queue when another tab dies holding the lock', async (t) => {
  const { proxy, open } = await profile(t);
  const dying = await open();
  proxy.fault = () => proxy.batches().length === 1 && new Promise(() => {});
  await dying.evaluate(() => void cart.add({ sku: 'MUG' }));
  await until(() => proxy.batches().length);
  const survivor = await open();
  await dying.close();
  await settlesAt(survivor, 1);
});

test('a tab waits only once for the lock of a suspended tab', async (t) => {
  const { open } = await profile(t);
  const suspended = await open();
  await suspended.evaluate(() => new Promise((held) => {
    cart.close();
    navigator.locks.request('cartd  EUR', () => new Promise(() => held())).catch(() => (globalThis.lostLock = true));
  }));
  const active = await open();
  await active.evaluate(() => cart.add({ sku: 'MUG' }));
  await until(() => suspended.evaluate(() => globalThis.lostLock));
  assert.deepEqual(await cartd.readQuantities(await keyOf(active)), { MUG: 1 });
});

test('a cross-origin page follows the cart and removes only the units that events showed', async (t) => {
  const page = await (await profile(t)).open({ url: cartd.url });
  await page.evaluate(() => void (globalThis.unfollow = cart.follow()));
  const key = await keyOf(page);
  await cartd.add(key, 'MUG', 2);
  await settlesAt(page, 2);
  await page.evaluate(() => unfollow());
  await cartd.add(key, 'MUG', 10);
  await page.evaluate(() => cart.remove({ sku: 'MUG' }));
  assert.deepEqual(await cartd.readQuantities(key), { MUG: 10 });
});

test('the client polls while streams are rejected, then reconnects with a new ticket', async (t) => {
  const { proxy, open } = await profile(t);
  const page = await open();
  const key = await keyOf(page);
  const streams = () => proxy.requests.filter(({ url }) => url.includes('ticket='));
  proxy.fault = ({ url }) => url.includes('ticket=') && problem(429, 'rate-limited');
  await cartd.add(key, 'MUG', 1);
  await page.evaluate(() => void cart.follow());
  await settlesAt(page, 1);
  proxy.fault = undefined;
  await page.evaluate(() => dispatchEvent(new Event('online')));
  const stream = await until(() => streams().find(({ status }) => status === 200));
  assert.notEqual(stream.url, streams()[0].url);
  await cartd.add(key, 'MUG', 1);
  await settlesAt(page, 2);
});

test('tabs of this and the previous release share one cart and one queue', async (t) => {
  const { open } = await profile(t);
  const tabs = [await open({ module: '/released.js' }), await open()];
  await Promise.all(tabs.map((tab) => tab.evaluate(async () => {
    for (let i = 0; i < 5; i++) await Promise.all([cart.add({ sku: 'MUG', quantity: 2 }, { preview: { title: 'Mug' } }), cart.applyCode(`C${i}`), cart.decrement({ sku: 'MUG' })]);
  })));
  for (const tab of tabs) await until(() => tab.evaluate(() => cart.current.total_quantity === 10 && cart.current.discount_codes.length === 5));
  assert.deepEqual(await cartd.readQuantities(await keyOf(tabs[0])), { MUG: 10 });
});

for (const how of ['throws', 'fails to open']) {
  test(`the cart is kept in memory if IndexedDB ${how}, as when site data is blocked`, async (t) => {
    const { context, open } = await profile(t);
    await context.addInitScript((how) => {
      function deny() {
        throw new DOMException('Access is denied.', 'SecurityError');
      }
      const failLater = () => {
        const request = { error: new DOMException('Access is denied.', 'UnknownError') };
        setTimeout(() => request.onerror());
        return request;
      };
      IDBFactory.prototype.open = how === 'throws' ? deny : failLater;
      if (navigator.locks) navigator.locks.request = async () => deny();
      globalThis.BroadcastChannel = deny;
    }, how);
    const page = await open();
    assert.equal(await page.evaluate(async () => (await cart.add({ sku: 'MUG' })).total_quantity), 1);
  });
}
