// Tests login and checkout in Node, against a real cartd that accepts customers' JWTs.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { problem, startProxy, quantities, until } from './harness.js';
import { customer, hasProblem, installed, startCartd } from './shop-harness.js';

const { openCart } = await installed('cartd-client/shop');
const { isSavedForLater, savedForLater } = await installed('cartd-client/ui');
const cartd = await startCartd();

const [mug, tee] = [{ sku: 'MUG' }, { sku: 'TEE' }];

/** Opens a client on a new device. The result's `as` field holds its credentials, and may be changed. */
async function open(t, as, options) {
  const device = { as, proxy: await startProxy(t, cartd) };
  device.cart = await openCart({ url: device.proxy.url, currency: 'EUR', credentials: () => device.as, ...options });
  t.after(device.cart.close);
  return device;
}

/** Creates a customer whose cart has two mugs, and returns the credentials. */
async function customerWithMugs(t) {
  const { as, cart } = await open(t, customer());
  await cart.add({ ...mug, quantity: 2 });
  return as;
}

test('an offline login merges the queue once and removes nothing from the customer cart', async (t) => {
  const phone = await open(t);
  phone.proxy.fault = () => 'cut';
  const made = [phone.cart.add(tee), phone.cart.clear(), phone.cart.add(mug)];
  await until(() => phone.cart.retrying);
  phone.as = await customerWithMugs(t);
  const login = phone.cart.logIn();
  phone.proxy.fault = undefined;
  await Promise.all(made);
  assert.deepEqual((await login).line_items.map(({ sku, had, came, now }) => [sku, had, came, now]), [['MUG', 2, 1, 3]]);
  assert.deepEqual(quantities(await phone.cart.add(tee)), { MUG: 3, TEE: 1 });
});

/** Describes a cart's lines, as in "2" or "3 saved". */
const describeLines = ({ line_items }) => line_items.map((line) => `${line.quantity}${isSavedForLater(line) ? ' saved' : ''}`).join();

/** Gives a cart mugs, as in "2", "3 saved" or "3 saved, removed". */
async function fill(cart, text) {
  await cart.add({ ...mug, quantity: parseInt(text) });
  if (/saved|moved back/.test(text)) await cart.updateLine(mug, savedForLater(text.includes('saved')));
  if (text.includes('removed')) await cart.remove(mug);
}

for (const [ofCustomer, ofGuest, merged] of [
  ['1 saved', '1', '1'],
  ['3 saved', '2', '3'],
  ['1 saved', '2 moved back', '2'],
  ['2', '1 saved', '2'],
  ['3 saved, removed', '2', '2'],
  ['2', '3 saved, removed', '2'],
  ['1 saved', '2 saved', '3 saved'],
  ['1 moved back', '2', '3'],
]) {
  for (const losesResponse of [false, true]) {
    test(`a login merges "${ofCustomer}" and "${ofGuest}" into "${merged}"${losesResponse ? ', if the page is left meanwhile' : ''}`, async (t) => {
      const laptop = await open(t, customer());
      const browser = { store: new Map(), name: randomUUID() };
      let phone = await open(t, undefined, browser);
      await fill(laptop.cart, ofCustomer);
      await fill(phone.cart, ofGuest);
      phone.as = laptop.as;
      if (losesResponse) {
        phone.proxy.fault = ({ url }) => url.endsWith('/merge') && 'cut';
        await phone.cart.refresh();
        phone.cart.close();
        phone = await open(t, laptop.as, browser);
      }
      await phone.cart.logIn();
      await until(() => !phone.cart.pending.length);
      await laptop.cart.refresh();
      assert.deepEqual([describeLines(phone.cart.current), describeLines(laptop.cart.current)], [merged, merged]);
    });
  }
}

for (const losesResponse of [false, true]) {
  test(`a link's cart stays in the order of a customer who saved its product${losesResponse ? ', if the response is lost' : ''}`, async (t) => {
    const laptop = await open(t, customer());
    const guest = await open(t);
    await fill(laptop.cart, '1 saved');
    await fill(guest.cart, '1');
    let cuts = losesResponse;
    const send = async (url, init) => {
      const response = await fetch(url, init);
      if (!cuts || !url.endsWith('/merge')) return response;
      cuts = false;
      throw new TypeError('the response was lost');
    };
    const { cart } = await open(t, laptop.as, { key: guest.cart.key, store: new Map(), name: randomUUID(), fetch: send });
    await cart.logIn();
    await until(() => !cart.pending.length);
    assert.equal(describeLines(cart.current), '1');
  });
}

test("a login keeps the guest's order if the customer's cart cannot be read first", async (t) => {
  const laptop = await open(t, customer());
  const phone = await open(t);
  await fill(laptop.cart, '2 saved');
  await fill(phone.cart, '1');
  phone.proxy.fault = ({ method }) => method === 'GET' && problem(503, 'overloaded');
  phone.as = laptop.as;
  await phone.cart.logIn();
  assert.equal(describeLines(phone.cart.current), '3');
});

test('an add moves a saved line back with the larger quantity, also offline', async (t) => {
  for (const [saved, added, expected] of [['1 saved', [1], '1'], ['3 saved', [2], '3'], ['1 saved', [2], '2'], ['2 saved', [1, 1], '3']]) {
    const { cart, proxy } = await open(t);
    await fill(cart, saved);
    await assert.rejects(cart.add({ ...mug, quantity: 0, ...savedForLater(false) }), hasProblem('validation-failed'));
    proxy.fault = () => 'drop';
    const adds = added.map((quantity) => cart.add({ ...mug, quantity, ...savedForLater(false) }));
    assert.equal(describeLines(cart.current), expected);
    proxy.fault = undefined;
    assert.equal(describeLines(await adds.at(-1)), expected);
  }
});

test('a queue follows a cart that was merged elsewhere, keeping its operation ids', async (t) => {
  const phone = await open(t);
  phone.proxy.fault = () => 'cut';
  const counted = phone.cart.add(mug);
  await until(() => phone.cart.retrying);
  phone.proxy.fault = () => 'drop';
  const [unsent, unsafe] = [phone.cart.add(tee), phone.cart.remove(mug)];
  phone.as = await customerWithMugs(t);
  await open(t, phone.as, { key: phone.cart.key });
  phone.proxy.fault = undefined;
  await assert.rejects(unsafe, hasProblem('cart-merged'));
  await counted;
  assert.deepEqual(quantities(await unsent), { MUG: 3, TEE: 1 });
});

test('a guest whose cart was merged has its queue rejected and gets a new cart', async (t) => {
  const { cart } = await open(t);
  await open(t, customer(), { key: cart.key });
  await assert.rejects(cart.add(mug), hasProblem('cart-merged'));
  assert.deepEqual(quantities(await cart.add(tee)), { TEE: 1 });
});

test('the queue waits for a new token, and a logout switches to a new guest cart', async (t) => {
  const laptop = await open(t, customer('mia'));
  laptop.as = customer('mia', -3600);
  const added = laptop.cart.add(mug);
  await assert.rejects(laptop.cart.logIn(), hasProblem('unauthorized'));
  laptop.as = customer('mia');
  assert.deepEqual(quantities(await added), { MUG: 1 });
  laptop.as = undefined;
  laptop.cart.refresh();
  await until(() => laptop.cart.key?.token);
  assert.deepEqual(quantities(laptop.cart.current), {});
});

test('an erased customer stays a guest across reloads until the next login', async (t) => {
  const options = { store: new Map(), name: 'erased', onErased: t.mock.fn() };
  const { as, cart, proxy } = await open(t, customer(), options);
  const customerCartId = cart.key.id;
  proxy.fault = ({ url }) => url.includes(customerCartId) && problem(410, 'customer-erased');
  await assert.rejects(cart.add(mug), hasProblem('customer-erased'));
  await until(() => cart.key?.token);
  cart.close();
  const { cart: reloaded } = await open(t, as, options);
  assert.deepEqual([reloaded.current.customer_id, options.onErased.mock.callCount()], [null, 1]);
  await reloaded.logIn();
  assert.ok(reloaded.current.customer_id);
});

test('a login fails if the customer is erased while the node looks up the cart', async (t) => {
  const onErased = t.mock.fn();
  const device = await open(t, undefined, { lazy: true, onErased });
  device.proxy.fault = ({ url }) => url.includes('/me/cart') && problem(410, 'customer-erased');
  device.as = customer();
  await assert.rejects(device.cart.logIn(), hasProblem('customer-erased'));
  assert.equal(onErased.mock.callCount(), 1);
  device.proxy.fault = undefined;
  await device.cart.refresh(); // Until the sender has handled the erasure, it also rejects new commands.
  assert.equal((await device.cart.add(mug)).customer_id, null);
  await device.cart.logIn();
  assert.ok(device.cart.current.customer_id);
});

test('a checkout contains the lines that were shown or is rejected', async (t) => {
  const { cart } = await open(t);
  cart.add(mug);
  const { id } = await cart.checkout();
  await cartd.add(cart.key, 'TEE', 1);
  assert.equal((await cart.checkout()).id, id);
  assert.deepEqual(quantities(await cart.readCheckout(id)), { MUG: 1 });
  assert.equal((await cart.cancelCheckout(id)).state, 'cancelled');

  cart.add(mug); // The response to this add includes the tee, which the shopper has not seen.
  await assert.rejects(cart.checkout(), hasProblem('checkout-conflict'));
  await cartd.send(cart.key, 'DELETE', '/line-items');
  await assert.rejects(cart.checkout(), hasProblem('checkout-conflict'));
  await until(() => cart.current.total_quantity === 0);
});

test('a long cart gets minimal responses, unless another device wrote or the header is blocked', async (t) => {
  let shown;
  let blockPrefer = false;
  const spy = async (url, init) => {
    if (blockPrefer && init.headers.Prefer) throw new TypeError('Failed to fetch');
    const response = await fetch(url, init);
    shown = (await response.clone().json()).cart?.line_items.length ?? shown;
    return response;
  };
  const cart = await openCart({ url: cartd.url, currency: 'EUR', name: 'long', fetch: spy });
  t.after(cart.close);
  const expect = async (change, lines) => {
    assert.deepEqual(await change, await (await cartd.send(cart.key)).json());
    assert.equal(shown, lines);
  };
  await Promise.all(Array.from({ length: 70 }, (_, i) => cart.add({ sku: `S${i}` })));
  await expect(cart.set({ sku: 'S7' }, 3), 1);
  await expect(cart.remove({ sku: 'S3' }), 0);
  await expect(cart.add({ sku: 'S3' }), 1);
  await cartd.add(cart.key, 'TEE', 1);
  await expect(cart.add({ sku: 'S4' }), 71);
  await expect(cart.add({ sku: 'MUG' }), 1);
  blockPrefer = true;
  await expect(cart.add({ sku: 'S5' }), 72);
});
