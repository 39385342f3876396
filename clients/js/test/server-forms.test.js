// Tests forms that are concurrent, repeated or out of date, and cookies that several handlers share.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, describe, test } from 'node:test';
import { quantities, until } from './harness.js';
import { longTimeouts, problemOf, startShop } from './server-harness.js';
import { installed } from './shop-harness.js';

const { describeProblem } = await installed('cartd-client/ui');
const shop = await startShop(...longTimeouts);
after(() => shop.stop());

const [mug, tea] = [{ sku: 'MUG' }, { sku: 'TEA' }];
const contents = async ({ carts }) => quantities((await carts.get()).cart);

describe("a new visitor's concurrent requests", () => {
  const adding = (item, options) => (shopper) => shopper.add(item, options);

  async function race(...requests) {
    const browser = shop.browser();
    browser.receive(...(await Promise.all(requests.map((work) => browser.send(work)))));
    return browser;
  }

  test('end in one cart, also if concurrent pages with read-only cookies combine them', async () => {
    const browser = await race(adding(mug), adding(tea), adding(mug), (shopper) => shopper.applyCode('FREE'), (shopper) => shopper.update({ note: 'Ring' }));
    for (const rendering of [true, true, false]) {
      browser.rendering = rendering;
      for (const { cart } of await Promise.all([browser.carts.get(), browser.carts.get()])) {
        assert.deepEqual([quantities(cart), cart.discount_codes, cart.note], [{ MUG: 2, TEA: 1 }, ['FREE'], 'Ring']);
      }
    }
    assert.equal(browser.cookies.size, 3);
    await browser.carts.logOut();
    assert.equal(browser.cookies.size, 0);
  });

  test('keep the first cart if a response is late', async () => {
    const browser = shop.browser();
    const late = await browser.send(adding(tea));
    const { cart } = await browser.carts.add(mug);
    browser.receive(late);
    assert.deepEqual(quantities(await (await browser.fetch('GET', `/v1/carts/${cart.id}`)).json()), { MUG: 1, TEA: 1 });
  });

  test('count once if they have one idempotency key', async () => {
    const [first, second] = [adding(mug, { idempotencyKey: 'a' }), adding(tea, { idempotencyKey: 'b' })];
    assert.deepEqual(await contents(await race(first, first, second, second)), { MUG: 1, TEA: 1 });
  });

  describe('from a form that is submitted twice', () => {
    const items = [mug, tea, { sku: 'RARE' }];
    const complete = { MUG: 1, TEA: 1, RARE: 1 };
    const form = async (shopper) => {
      for (const item of items) await shopper.add(item, { idempotencyKey: `form-${item.sku}` });
    };

    /** Submits the form while cartd fails after `count` commands, and returns the response's headers. */
    async function sendPart(browser, count) {
      let commands = 0;
      const unavailable = () => Response.json({ type: '/problems/cart-unavailable' }, { status: 503, headers: { 'Retry-After': '60' } });
      browser.intercept = ({ url }, send) => (url.endsWith('/operations') && ++commands > count ? unavailable() : send());
      const headers = await browser.send((shopper) => assert.rejects(form(shopper), problemOf('cart-unavailable')));
      browser.intercept = (_, send) => send();
      return headers;
    }

    for (const count of [0, 1]) {
      for (const order of ['first', 'last']) {
        test(`keep the complete cart if the response that failed after ${count} commands arrives ${order}`, async () => {
          const browser = shop.browser();
          const responses = [await sendPart(browser, count), await browser.send(form)];
          browser.receive(...(order === 'first' ? responses : responses.toReversed()));
          for (const rendering of [true, true, false]) {
            browser.rendering = rendering;
            assert.deepEqual(await contents(browser), complete);
          }
          await form(browser.carts);
          assert.deepEqual(await contents(browser), complete);
        });
      }
    }

    test('keep what was added to the incomplete cart meanwhile', async () => {
      const browser = shop.browser();
      const late = await browser.send(form);
      browser.receive(await sendPart(browser, 1));
      browser.receive(await browser.send(adding(mug)));
      browser.receive(late);
      browser.rendering = true;
      for (const cart of await Promise.all([contents(browser), contents(browser)])) assert.deepEqual(cart, { ...complete, MUG: 2 });
    });

    test('do not bring back a removed line if both requests succeeded', async () => {
      const browser = shop.browser();
      const late = await browser.send(form);
      browser.receive(await browser.send(form));
      browser.receive(await browser.send((shopper) => shopper.remove(tea)));
      browser.receive(late);
      assert.deepEqual(await contents(browser), { MUG: 1, RARE: 1 });
    });

    test("count once in another form's cart", async () => {
      const browser = shop.browser();
      browser.receive(await browser.send(adding(mug)), await sendPart(browser, 2), await browser.send(form));
      assert.deepEqual(await contents(browser), { ...complete, MUG: 2 });
    });

    test('set each cookie once', async () => {
      assert.equal((await shop.browser().send(form)).getSetCookie().length, 3);
    });
  });

  test('are combined from the cookies of an older release', async () => {
    const browser = await race(adding(mug), adding(tea));
    for (const [name, value] of browser.cookies) {
      if (name.includes('_new_')) browser.cookies.set(name, value.split('.', 2).join('.'));
    }
    assert.deepEqual(await contents(browser), { MUG: 1, TEA: 1 });
  });

  test('stay within the stock', async () => {
    const both = adding({ sku: 'RARE', quantity: 2 });
    assert.deepEqual(await contents(await race(both, both, adding(tea))), { RARE: 2, TEA: 1 });
  });

  test('survive an interruption and a login', async () => {
    const browser = await race(adding(mug), adding(tea));
    const limited = () => Response.json({ type: '/problems/rate-limited' }, { status: 429, headers: { 'Retry-After': '60' } });
    browser.intercept = ({ method }, send) => (method === 'DELETE' ? limited() : send());
    assert.equal((await browser.carts.snapshot()).unavailable, true);
    browser.intercept = (_, send) => send();
    browser.customer = randomUUID();
    assert.deepEqual(await contents(browser), { MUG: 1, TEA: 1 });
  });
});

for (const [name, customer, idempotencyKey] of [['a guest'], ['a guest with a key', undefined, 'pay-1'], ['a customer', randomUUID()]]) {
  test(`${name} who submits the payment form again gets the order`, async () => {
    const { carts } = Object.assign(shop.browser(), { customer });
    const render = async () => ({ context: (await carts.add(mug)).context, expectedTotal: 1900, idempotencyKey });
    const form = await render();
    const { id } = await carts.checkout(form);
    await shop.asShop('POST', `/checkouts/${id}/complete`, {});
    await until(async () => !(await carts.get())?.cart.line_items.length);
    const again = await carts.checkout(form);
    assert.deepEqual([again.id, again.state], [id, 'completed']);
    await assert.rejects(carts.checkout({ ...form, expectedTotal: 2500 }), ({ problem }) => [404, 409].includes(problem.status));

    const next = await render();
    assert.equal((await carts.checkout(form)).id, id);
    assert.equal((await carts.checkout(next)).state, 'open');
  });
}

test('a form from before a login can add and edit, and otherwise learns that the cart has changed', async () => {
  const browser = shop.browser();
  const { carts } = browser;
  const { context } = await carts.add(mug);
  browser.customer = randomUUID();
  await assert.rejects(carts.remove(mug, { context }), problemOf('cart-replaced'));
  await assert.rejects(carts.checkout({ context, expectedTotal: 1900 }), problemOf('checkout-conflict'));
  await carts.add(tea, { context });
  const { cart } = await carts.update({ note: 'Ring' }, { context });
  assert.deepEqual([quantities(cart), cart.note], [{ MUG: 1, TEA: 1 }, 'Ring']);
});

test('the snapshot of an empty cart has no quote', async () => {
  const { carts } = shop.browser();
  await carts.add(mug);
  await carts.remove(mug);
  const { cart, quote } = await carts.snapshot({ quote: true });
  assert.deepEqual([cart.line_items, quote], [[], undefined]);
});

for (const release of ['this', 'an older']) {
  test(`two currencies with one cookie name keep their own carts, given a cookie of ${release} release`, async () => {
    const euro = shop.browser({ cookie: { name: 'cart' } });
    const { cookies } = euro;
    const dollar = Object.assign(shop.browser({ cookie: { name: 'cart' }, currency: 'USD' }), { cookies, rendering: true });
    const { cart } = await euro.carts.add(mug);
    if (release !== 'this') {
      const { guest } = JSON.parse(cookies.get('cart'));
      cookies.clear();
      cookies.set('cart', JSON.stringify({ guest }));
    }
    assert.equal(await dollar.carts.get(), undefined);
    dollar.rendering = false;
    assert.equal((await dollar.fetch('GET', `/v1/carts/${cart.id}`)).status, 404);
    assert.equal((await dollar.carts.add(tea)).cart.currency, 'USD');
    assert.deepEqual([await contents(euro), await contents(dollar)], [{ MUG: 1 }, { TEA: 1 }]);
    assert.ok(await euro.carts.readCheckout((await dollar.checkout()).id));

    euro.customer = dollar.customer = randomUUID();
    assert.deepEqual([await contents(dollar), await contents(euro)], [{ TEA: 1 }, { MUG: 1 }]);
    await euro.carts.logOut();
    assert.deepEqual([...cookies], []);
  });
}

describe('submit', () => {
  const post = (fields, headers) => new Request('https://shop.test/cart', { method: 'POST', body: new URLSearchParams(fields), headers });

  test('runs each command', async () => {
    const { carts } = shop.browser();
    for (const fields of [
      'command=add&sku=RARE', 'command=clear', 'command=set&sku=TEA&quantity=2', 'command=remove&sku=TEA',
      ...Array(2).fill('command=add&sku=MUG&quantity=3&options.color=red&idempotency_key=once'),
      'command=decrement&sku=MUG&options={"color":"red"}', 'command=updateLine&sku=MUG&options.color=red&metadata.gift=yes',
      'command=applyCode&code=A', 'command=applyCode&code=B', 'command=removeCode&code=A',
      'command=update&note=Ring&email=ada@shop.test', 'command=update&note=&shipping_address.country=de&shipping_address.line2=&billing_address.city=',
    ]) {
      assert.deepEqual(await carts.submit(post(fields)), {}, fields);
    }
    const { cart } = await carts.get();
    assert.deepEqual(cart.line_items.map(({ options, quantity, metadata }) => [options, quantity, metadata]), [[{ color: 'red' }, 2, { gift: 'yes' }]]);
    assert.deepEqual([cart.discount_codes, cart.note, cart.email, cart.shipping_address], [['B'], null, 'ada@shop.test', { country: 'DE' }]);
  });

  test('returns a problem that a shopper can read, and changes nothing', async () => {
    const browser = shop.browser();
    await browser.carts.add(mug);
    for (const [fields, text] of Object.entries({
      'command=set&sku=MUG&quantity=': 'Enter a valid quantity.',
      'command=set&sku=MUG': 'Enter a valid quantity.',
      'command=add&sku=RARE&quantity=3': 'Sorry, we have only 2 of those.',
      'command=add&sku=UNKNOWN': 'Sorry, that is not for sale.',
      'command=applyCode&code=': 'Check what you entered, and try again.',
      'command=update&email=ada': 'Enter a valid email address.',
      'command=update&shipping_address.country=Germany': 'Choose a country.',
      'command=updateLine&sku=TEA&metadata.a=b': 'That item is no longer in your cart.',
      'command=remove&sku=MUG&options={': 'Something went wrong. Try again.',
      'command=logOut': 'Something went wrong. Try again.',
    })) {
      assert.equal(describeProblem((await browser.carts.submit(post(fields))).problem), text, fields);
    }
    for (const [request, status] of [
      [post('command=clear', { Origin: 'https://other.test' }), 403],
      [post('command=clear', { 'Content-Type': 'application/json' }), 400],
      [post({ command: 'clear', padding: 'x'.repeat(70_000) }), 413],
    ]) {
      assert.equal((await browser.carts.submit(request)).problem.status, status);
    }
    assert.deepEqual(await contents(browser), { MUG: 1 });
  });
});
