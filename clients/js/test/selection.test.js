// Tests purchases of some lines, and a quote's own prices, in the browser client, the store and the server handler.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, describe, test } from 'node:test';
import { quantities, until } from './harness.js';
import { longTimeouts, startShop } from './server-harness.js';
import { euros, hasProblem, installed } from './shop-harness.js';

const { keepQuoted, openCart } = await installed('cartd-client/shop');
const { createCartStore } = await installed('cartd-client/store');
const { notSavedForLater, savedForLater } = await installed('cartd-client/ui');
const shop = await startShop(...longTimeouts);
after(() => shop.stop());

const [mug, tea] = [{ sku: 'MUG' }, { sku: 'TEA' }];
const complete = ({ id }) => shop.asShop('POST', `/checkouts/${id}/complete`, {});
const idOf = (cart, { sku }) => cart.line_items.find((line) => line.sku === sku).id;

const berlin = { name: 'Ada', city: 'Berlin', country: 'DE' };
const buyer = { email: 'ada@shop.example', shipping_address: berlin, billing_address: berlin, note: 'Ring twice' };
const nextOrder = { shipping_address: { name: 'Bea', city: 'Bonn', country: 'DE' }, note: 'A gift' };
const detailsOf = (cart) => Object.fromEntries(Object.entries(cart).filter(([name, value]) => name in buyer && value));

/** Sends a request as a node that ignores the selection would see it. */
const withoutSelection = (url, init) => fetch(url, { ...init, body: init.body && JSON.stringify({ ...JSON.parse(init.body), line_item_ids: undefined }) });

describe('the browser client', () => {
  async function open(t, options) {
    const cart = await openCart({ url: shop.url, currency: 'EUR', lazy: true, ...options });
    t.after(cart.close);
    await Promise.all([cart.add(mug), cart.add(tea)]);
    return { cart, onlyTea: { line_item_ids: [idOf(cart.current, tea)] } };
  }

  async function buy(cart, lines) {
    await cart.quote(lines);
    const checkout = await cart.checkout(lines);
    await complete(checkout);
    await cart.readCheckout(checkout.id);
    await cart.refresh();
    return checkout;
  }

  test('buys one line, and keeps the quote of the whole cart meanwhile', async (t) => {
    const { cart, onlyTea } = await open(t);
    const [whole, part] = await Promise.all([cart.quote(), cart.quote(onlyTea)]);
    assert.deepEqual([whole.total, part.total, cart.currentQuote], [euros(2500), euros(1100), whole]);
    assert.deepEqual(quantities(await cart.checkout(onlyTea)), { TEA: 1 });
    assert.deepEqual(quantities(await cart.checkout()), { MUG: 1, TEA: 1 });
  });

  test('never takes an empty or ignored selection for all lines', async (t) => {
    const expected_total = euros(2500);
    const { cart: none } = await open(t, { select: () => false });
    await assert.rejects(none.quote(), hasProblem('validation-failed'));
    await assert.rejects(none.checkout({ expected_total }), hasProblem('validation-failed'));

    const { cart, onlyTea } = await open(t, { fetch: withoutSelection });
    await assert.rejects(cart.quote(onlyTea), hasProblem('upgrade-pending'));
    await assert.rejects(cart.checkout({ ...onlyTea, expected_total }), hasProblem('upgrade-pending'));
  });

  test('sends no quote if the selection becomes empty while the quote waits', async (t) => {
    const requested = [];
    const recording = (url, init) => {
      requested.push(url);
      return fetch(url, init);
    };
    const { cart } = await open(t, { fetch: recording });

    const quote = cart.quote();
    cart.select(() => false);
    assert.equal(await quote, undefined);
    assert.deepEqual(requested.filter((url) => url.endsWith('/quote')), []);
  });

  test('quotes lines that are selected again, after their quote found none', async (t) => {
    const { cart } = await open(t);
    const quoting = keepQuoted(cart);
    t.after(quoting.stop);
    const request = quoting.request();
    cart.select(() => false);
    await request;

    cart.select(undefined);
    assert.equal(quoting.status, 'loading');
    await until(() => cart.currentQuote);
  });

  test('does not open a checkout for lines other than those of the quote on the page', async (t) => {
    const { cart } = await open(t, { select: notSavedForLater });
    await cart.quote();
    await cart.updateLine(mug, savedForLater(true));
    await assert.rejects(cart.checkout(), hasProblem('checkout-conflict'));
    assert.deepEqual(cart.currentQuote.total, euros(1100));
    assert.deepEqual(quantities(await cart.checkout()), { TEA: 1 });
  });

  test('moves a guest to a new cart only if the purchase emptied the old one', async (t) => {
    const { cart, onlyTea } = await open(t);
    const first = await buy(cart, onlyTea);
    assert.deepEqual(quantities(cart.current), { MUG: 1 });
    await cart.clear();
    await cart.readCheckout(first.id);
    await cart.refresh();
    assert.equal((await cart.add(tea)).id, first.cart_id);
    await buy(cart, onlyTea);
    await until(() => !cart.key);
    assert.equal((await cart.readCheckout(first.id)).state, 'completed');
  });

  for (const when of ['before', 'after']) {
    test(`keeps the next order's details, which were entered ${when} a sale that it had not seen`, async (t) => {
      const { cart, onlyTea } = await open(t);
      await cart.update(buyer);
      await cart.quote(onlyTea);
      const checkout = await cart.checkout(onlyTea);
      if (when === 'before') await cart.update(nextOrder);
      await complete(checkout);
      if (when === 'after') await cart.update(nextOrder);

      await cart.refresh();
      await until(() => cart.handledSales && !cart.pending.length);
      assert.deepEqual(detailsOf(await shop.asShop('GET', `/carts/${checkout.cart_id}`)), nextOrder);
    });
  }
});

describe('the store', () => {
  test("shows the selected lines at the quote's prices", async (t) => {
    const store = createCartStore({ url: shop.url, currency: 'EUR', select: notSavedForLater });
    t.after(store.close);
    let state;
    store.subscribe((next) => (state = next));
    assert.equal(state.quoteStatus, 'empty');

    store.add(tea);
    store.submit(new URLSearchParams('command=add&sku=MUG&quantity=2'));
    store.update({ billing_address: { country: 'DE', tax_id: 'DE123456789' } });
    await store.updateLine(tea, savedForLater(true));
    await until(() => state.total?.amount === 700);
    assert.deepEqual(state.lines.map(({ list_price, unit_price }) => [list_price, unit_price]), [[euros(1400), euros(100)]]);
    assert.deepEqual([state.subtotal, state.cart.subtotal], [euros(200), euros(3400)]);
    const checkout = await store.checkout();
    assert.deepEqual([checkout.subtotal, checkout.billing_address.tax_id], [euros(200), 'DE123456789']);
    assert.deepEqual((await store.requestQuote({ line_item_ids: [idOf(state.cart, tea)] })).total, euros(600));

    store.select(() => false);
    await until(() => state.quoteStatus === 'empty');
    assert.equal(state.total, undefined);
    store.select(undefined);
    await until(() => state.total?.amount === 800);

    const { problem } = await store.submit(new URLSearchParams('command=updateLine&sku=RARE&metadata.a=b'));
    assert.deepEqual([problem.type, state.error], ['/problems/line-item-not-found', problem]);
  });

  test('renders a snapshot on the server without opening a client', async () => {
    const { carts } = shop.browser();
    await carts.add(mug);
    const store = createCartStore({ url: '/cart', initial: await carts.snapshot({ quote: true }) });
    const states = [];
    store.subscribe(({ total, ready }) => states.push([total, ready]));
    store.hydrate(await carts.snapshot());
    await carts.get();
    assert.deepEqual(states, [[euros(1900), false]]);
  });
});

describe('the server handler', () => {
  async function guest(options) {
    const browser = shop.browser({ select: notSavedForLater, ...options });
    await browser.carts.add(mug);
    await browser.carts.add(tea);
    return Object.assign(browser, await browser.carts.updateLine(mug, savedForLater(true)));
  }

  const throughRoutes = async (browser) => {
    const opening = { line_item_ids: [idOf(browser.cart, tea)], expected_total: euros(1100) };
    return (await browser.fetch('POST', `/v1/carts/${browser.cart.id}/checkout`, opening, { 'Cart-Context': browser.context })).json();
  };

  for (const [name, open] of [['a form', (browser) => browser.checkout()], ['the routes', throughRoutes]]) {
    test(`keeps a guest's cart after a partial purchase through ${name}`, async () => {
      const browser = await guest();
      const { carts } = browser;
      assert.deepEqual((await carts.snapshot({ quote: true })).quote.total, euros(1100));
      await complete(await open(browser));
      const { cart, quote } = await carts.snapshot({ quote: true });
      assert.deepEqual([quantities(cart), quote], [{ MUG: 1 }, undefined]);
      await carts.clear();
      assert.equal((await carts.add({ ...mug, ...savedForLater(false) })).cart.id, browser.cart.id);
      assert.deepEqual((await carts.quote()).quote.total, euros(1900));

      await complete(await carts.checkout({ lineItemIds: [idOf(cart, mug)], expectedTotal: 1900 }));
      assert.equal(await carts.get(), undefined);
    });
  }

  for (const rendering of [false, true]) {
    test(`deletes the buyer's details once after a partial purchase${rendering ? ', while cookies are read-only' : ''}`, async () => {
      const browser = await guest();
      const { carts } = browser;
      await carts.update({ email: 'ada@shop.example', note: 'Ring twice' });
      const checkout = await browser.checkout();
      await shop.asShop('PATCH', `/carts/${checkout.cart_id}`, { metadata: { visits: '2' } });
      assert.equal((await carts.get()).cart.email, 'ada@shop.example', 'an open checkout is no sale');

      await complete(checkout);
      browser.rendering = rendering;
      const { cart } = await carts.get();
      assert.deepEqual([cart.email, cart.note, quantities(cart)], [null, null, { MUG: 1 }]);
      await shop.asShop('PATCH', `/carts/${cart.id}`, { email: 'next@shop.example' });
      assert.equal((await carts.get()).cart.email, 'next@shop.example');
      await shop.asShop('PATCH', `/carts/${cart.id}`, { email: 'ada@shop.example' });
      assert.equal((await carts.get()).cart.email, 'ada@shop.example');
    });
  }

  test("keeps the next order's details, which were entered before a late sale", async () => {
    const browser = await guest();
    await browser.carts.update(buyer);
    const checkout = await browser.checkout();
    await browser.carts.update(nextOrder);
    await complete(checkout);
    assert.deepEqual(detailsOf((await browser.carts.get()).cart), nextOrder);
  });

  for (const isSold of [false, true]) {
    test(`${isSold ? 'hides' : 'shows'} the details while a checkout that is ${isSold ? 'sold' : 'open'} cannot be read`, async () => {
      const browser = await guest();
      await browser.carts.update(buyer);
      const checkout = await browser.checkout();
      if (isSold) await complete(checkout);

      const down = () => Response.json({ type: '/problems/checkout-unavailable', status: 503 }, { status: 503 });
      browser.intercept = (request, send) => (request.url.includes('/checkouts/') ? down() : send());
      const { carts } = browser;
      for (const call of [() => carts.add(tea), carts.get, carts.quote, carts.snapshot]) {
        assert.deepEqual(detailsOf((await call()).cart), isSold ? {} : buyer);
      }

      if (isSold) await assert.rejects(carts.checkout({ expectedTotal: 1 }), (error) => error.unavailable);

      browser.intercept = (_, send) => send();
      await carts.get();
      assert.deepEqual(detailsOf(await shop.asShop('GET', `/carts/${checkout.cart_id}`)), isSold ? {} : buyer);
    });
  }

  test('keeps a cart that has opened a reminder link, so that bought lines do not return', async () => {
    const [sender, { carts }] = [await guest(), shop.browser()];
    const { code } = await sender.carts.createReminder((await sender.carts.get()).cart.id);
    await carts.restore(code);
    await carts.update(buyer);
    await complete(await carts.checkout({ expectedTotal: (await carts.quote()).quote.total }));

    const { cart } = await carts.restore(code);
    assert.deepEqual([quantities(cart), detailsOf(cart)], [{}, {}]);
  });

  test('leaves time for a write if the read of a checkout hangs', async () => {
    const browser = await guest();
    const { cart_id } = await browser.checkout();
    await shop.asShop('PATCH', `/carts/${cart_id}`, { metadata: { visits: '2' } });

    const hang = ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    const later = shop.browser({ writeTimeout: 8000 });
    later.cookies = browser.cookies;
    later.intercept = (request, send) => (request.url.includes('/checkouts/') ? hang(request) : send());
    assert.deepEqual(quantities((await later.carts.add(tea)).cart), { MUG: 1, TEA: 2 });
  });

  test('an add moves a saved line back with the larger quantity, and counts once', async () => {
    const { carts } = await guest();
    for (let attempt = 0; attempt < 2; attempt++) {
      const { cart } = await carts.add({ ...mug, quantity: 2, ...savedForLater(false) }, { idempotencyKey: 'move-back' });
      assert.deepEqual(quantities({ line_items: cart.line_items.filter(notSavedForLater) }), { MUG: 2, TEA: 1 });
    }
  });

  test('an add moves a saved line back at its maximum quantity, in one write', async () => {
    const { carts, requests, context } = await guest();
    const rare = { sku: 'RARE', quantity: 2 };
    await carts.add({ ...rare, ...savedForLater(true) });
    requests.length = 0;
    const { cart } = await carts.add({ ...rare, ...savedForLater(false) }, { context, idempotencyKey: 'at-maximum' });
    assert.deepEqual(quantities({ line_items: cart.line_items.filter(notSavedForLater) }), { RARE: 2, TEA: 1 });
    assert.equal(requests.filter(({ method }) => method === 'POST').length, 1);
    await assert.rejects(carts.add({ ...tea, ...savedForLater(false) }, { idempotencyKey: 'at-maximum' }), hasProblem('idempotency-key-reused'));
  });

  test('a repeated add leaves a line alone that was saved since', async () => {
    const { carts } = await guest();
    const add = () => carts.add({ ...tea, ...savedForLater(false) }, { idempotencyKey: 'before-saving' });
    await add();
    await carts.updateLine(tea, savedForLater(true));
    const { cart } = await add();
    assert.deepEqual([quantities(cart), cart.line_items.filter(notSavedForLater)], [{ MUG: 1, TEA: 2 }, []]);
  });

  test('a login keeps in the order what either cart was about to buy', async () => {
    const [laptop, phone] = [await guest(), await guest()];
    await phone.carts.updateLine(mug, savedForLater(false));
    await phone.carts.updateLine(tea, savedForLater(true));
    laptop.customer = phone.customer = randomUUID();
    await laptop.carts.logIn();
    phone.rendering = true; // The cookie keeps the guest cart, so each request merges again.
    for (let request = 0; request < 2; request++) {
      const { cart } = await phone.carts.get();
      assert.deepEqual(quantities({ line_items: cart.line_items.filter(notSavedForLater) }), { MUG: 1, TEA: 1 });
    }
  });

  test('never takes an empty or ignored selection for all lines', async () => {
    const { carts } = await guest();
    await assert.rejects(carts.quote({ lineItemIds: [] }), hasProblem('validation-failed'));
    await assert.rejects(carts.checkout({ lineItemIds: [], expectedTotal: 2500 }), hasProblem('validation-failed'));

    const { carts: ignoring } = await guest({ fetch: withoutSelection });
    await assert.rejects(ignoring.quote(), hasProblem('upgrade-pending'));
    await assert.rejects(ignoring.checkout({ expectedTotal: 2500 }), hasProblem('upgrade-pending'));
  });
});
