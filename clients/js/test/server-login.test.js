// Tests what a login and a logout do with a guest's lines, email and addresses.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, describe, test } from 'node:test';
import { quantities } from './harness.js';
import { longTimeouts, startShop } from './server-harness.js';

const shop = await startShop(...longTimeouts);
after(() => shop.stop());

const [mug, tea] = [{ sku: 'MUG' }, { sku: 'TEA' }];
const contents = async ({ carts }) => quantities((await carts.get()).cart);

const connected = (_, send) => send();
const down = () => Response.json({ type: '/problems/cart-unavailable' }, { status: 503, headers: { 'Retry-After': '60' } });

/** Returns a browser whose guest has added a mug and has then logged in. No request has merged the cart yet. */
async function justLoggedIn(options) {
  const browser = shop.browser(options);
  await browser.carts.add(mug);
  browser.customer = randomUUID();
  return browser;
}

async function logOutDuringOutage(browser) {
  browser.intercept = down;
  await browser.carts.logOut();
  browser.intercept = connected;
}

describe('a logout', () => {
  test('merges a guest cart that no request has merged', async () => {
    const browser = await justLoggedIn();
    await browser.carts.logOut();
    assert.equal(browser.cookies.size, 0);
    const phone = Object.assign(shop.browser(), { customer: browser.customer });
    assert.deepEqual(await contents(phone), { MUG: 1 });
  });

  test('during an outage keeps the lines for that customer only', async () => {
    const browser = await justLoggedIn();
    const { carts, cookies, customer } = browser;
    browser.customer = undefined;
    const { id } = await browser.checkout();
    const { token } = JSON.parse(cookies.get('cartd_EUR')).guest;
    browser.customer = customer;
    await logOutDuringOutage(browser);
    for (const value of cookies.values()) assert.ok(!`${value}${Buffer.from(value, 'base64')}`.includes(token));

    for (const next of [undefined, randomUUID()]) {
      browser.customer = next;
      assert.deepEqual((await carts.get())?.cart.line_items ?? [], []);
      assert.equal(await carts.readCheckout(id), undefined);
      await carts.add(tea);
      await carts.logOut();
    }

    browser.customer = undefined;
    await carts.add(tea);
    browser.customer = customer;
    await logOutDuringOutage(browser);
    for (const rendering of [true, true, false]) {
      browser.rendering = rendering;
      assert.deepEqual(await contents(browser), { MUG: 1, TEA: 1 });
    }
    assert.ok(!cookies.has('cartd_EUR_sealed'));
  });

  test('ends in time if cartd hangs, and the next login reports the lines', async () => {
    const browser = await justLoggedIn({ timeout: 200 });
    browser.intercept = ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    await browser.carts.logOut();
    browser.intercept = connected;
    assert.deepEqual((await browser.carts.logIn())?.line_items.map(({ came }) => came), [1]);
  });

  for (const isDown of [false, true]) {
    test(`keeps concurrent first carts and other currencies while cartd is ${isDown ? 'down' : 'up'}`, async () => {
      const euro = shop.browser({ cookie: { name: 'cart' } });
      const dollar = Object.assign(shop.browser({ cookie: { name: 'cart' }, currency: 'USD' }), { cookies: euro.cookies });
      euro.receive(await euro.send((shopper) => shopper.add(mug)), await euro.send((shopper) => shopper.add(tea)));
      await dollar.carts.add(tea);
      euro.customer = dollar.customer = randomUUID();
      await (isDown ? logOutDuringOutage(euro) : euro.carts.logOut());
      assert.deepEqual([await contents(euro), await contents(dollar)], [{ MUG: 1, TEA: 1 }, { TEA: 1 }]);
    });
  }

  test('deletes the cookies before it waits for cartd', async () => {
    const browser = await justLoggedIn();
    const cookieCounts = new Set();
    browser.intercept = (_, send) => {
      cookieCounts.add(browser.cookies.size);
      return send();
    };
    await browser.carts.logOut();
    assert.deepEqual([...cookieCounts], [0]);
  });

  test('drops the oldest unmerged carts before their cookie gets too large', async () => {
    const browser = shop.browser();
    for (let i = 0; i < 15; i++) {
      browser.customer = undefined;
      await browser.carts.add(mug);
      browser.customer = randomUUID();
      await logOutDuringOutage(browser);
    }
    assert.deepEqual(await contents(browser), { MUG: 1 });
    assert.ok(encodeURIComponent(browser.cookies.get('cartd_EUR_sealed')).length < 4000);
  });

  test('makes no request without a guest cart or without a customer', async () => {
    const [merged, guest] = [await justLoggedIn(), await justLoggedIn()];
    await merged.carts.get();
    guest.customer = undefined;
    for (const browser of [merged, guest, shop.browser()]) {
      browser.requests = [];
      await browser.carts.logOut();
      assert.deepEqual([browser.requests, [...browser.cookies]], [[], []]);
    }
  });
});

test('a damaged cookie of unmerged carts is ignored', async () => {
  const browser = await justLoggedIn();
  browser.cookies.set('cartd_EUR_sealed', `{..AAAA.${'A'.repeat(80)}`);
  assert.deepEqual(await contents(browser), { MUG: 1 });
});
