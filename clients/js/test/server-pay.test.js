// Tests `pay` with webhooks, crashes and races. The other cases are in server-scenarios.test.js.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Bank } from './bank.js';
import { until } from './harness.js';
import { problemOf, startShop } from './server-harness.js';

const shop = await startShop();
after(() => shop.stop());

/** Opens a checkout of 1900. */
async function open(options) {
  const browser = shop.browser(options);
  await browser.carts.add({ sku: 'MUG' });
  const { id } = await browser.checkout();
  return { browser, carts: browser.carts, id, bank: new Bank(), read: () => shop.asShop('GET', `/checkouts/${id}`) };
}

test('a payment completes the checkout, and the webhook has the amount charged', async () => {
  const { carts, id, bank } = await open({ orderId: (checkout) => `A-${checkout.id}` });
  for (let i = 0; i < 2; i++) {
    const { status, checkout } = await carts.pay(id, bank.card('paid'));
    assert.deepEqual([status, checkout.order_id], ['completed', `A-${id}`]);
  }
  const event = await until(() => shop.completed.find((checkout) => checkout.id === id));
  assert.deepEqual(bank.kept, [event.total.amount]);
});

test('an authorization that is canceled just before its capture buys nothing', async () => {
  const { carts, id, bank, read } = await open();
  const card = bank.card('authorized');
  const capture = async (payment) => (await carts.cancelPayment(id, card), card.capture(payment));
  assert.equal((await carts.pay(id, { ...card, capture })).status, 'unpaid');
  assert.deepEqual([(await read()).state, bank.statuses], ['open', ['canceled']]);
});

test('onError learns that the status after a capture is unavailable', async () => {
  const { browser, carts, id, bank } = await open();
  assert.equal((await carts.pay(id, bank.card('authorized', { retrieve: { fails: true } }))).status, 'completed');
  assert.deepEqual(browser.errors.map(({ message }) => message), ['no response']);
});

test('after a crash at any step of a decline and a good card, paying again charges once', async () => {
  for (let step = 1, crashed = true; crashed; step++) {
    const { browser, carts, id, bank } = await open();
    let calls = 0;
    // The step takes effect, but its caller never continues.
    let resolve;
    const crash = new Promise((r) => (resolve = r));
    const guard = async (send) => {
      const result = await send();
      return ++calls === step ? new Promise(() => resolve(true)) : result;
    };
    const guarded = (provider) => Object.fromEntries(Object.entries(provider).map(([name, method]) => [name, (payment) => guard(() => method(payment))]));
    const crashing = shop.browser({ writeTimeout: 5000 });
    crashing.intercept = (_, send) => guard(send);
    const run = async () => {
      for (const outcome of ['declined', 'paid']) await crashing.carts.pay(id, guarded(bank.card(outcome)));
      return false;
    };
    crashed = await Promise.race([crash, run()]);
    assert.equal((await carts.pay(id, bank.card('paid'))).status, 'completed', `step ${step}`);
    assert.deepEqual([bank.kept, bank.statuses.filter((status) => status !== 'canceled'), browser.errors], [[1900], ['paid'], []], `step ${step}`);
  }
});

test('cartd failing after the charge is an unknown outcome, not an error', async () => {
  const { id, bank, carts } = await open();
  const cutOff = shop.browser();
  cutOff.intercept = ({ url }, send) =>
    (url.endsWith('/complete') ? Response.json({ type: '/problems/checkout-unavailable' }, { status: 503, headers: { 'Retry-After': '60' } }) : send());
  assert.equal((await cutOff.carts.pay(id, bank.card('paid'))).status, 'unknown');
  assert.equal((await carts.resumePayment(id, bank.card())).status, 'completed');
  assert.deepEqual(bank.kept, [1900]);
});

test('a code that covers the total needs no provider', async () => {
  const { browser, carts } = await open();
  await carts.applyCode('FREE');
  const { checkout } = await carts.pay((await browser.checkout()).id, {});
  assert.deepEqual([checkout.state, checkout.total.amount, checkout.payment], ['completed', 0, undefined]);
});

test('a guest and a customer compete for a hold from the opening, and see neither its key nor its limit', async () => {
  const holds = [{ key: 'slot:monday', quantity: 1, limit: 1 }];
  const [guest, customer] = [shop.browser(), shop.browser()];
  customer.customer = 'holder';
  const ids = [];
  for (const { carts } of [guest, customer]) {
    await carts.add({ sku: 'MUG' });
    const checkout = await carts.checkout({ expectedTotal: 1900, holds });
    assert.doesNotMatch(JSON.stringify(checkout), /holds|slot:/);
    assert.deepEqual((await shop.asShop('GET', `/checkouts/${checkout.id}`)).holds, holds);
    ids.push(checkout.id);
  }
  const bank = new Bank();
  assert.equal((await customer.carts.pay(ids[1], bank.card('paid'))).status, 'completed');
  assert.equal((await guest.carts.pay(ids[0], bank.card('paid'))).status, 'unavailable');
  assert.deepEqual(bank.statuses, ['paid']);
  await assert.rejects(guest.carts.checkout({ expectedTotal: 1900, holds }), problemOf('checkout-conflict'));
});

test('an opening with holds still checks the total', async () => {
  const holds = [{ key: 'slot:tuesday', quantity: 1, limit: 1 }];
  const { carts } = await open();
  await assert.rejects(carts.checkout({ expectedTotal: 1, holds }), problemOf('checkout-conflict'));
  await assert.rejects(carts.checkout({ quoteId: '', holds }), /requires `expectedTotal` or `quoteId`/);

  const { id } = await carts.checkout({ expectedTotal: 1900, holds });
  assert.deepEqual((await shop.asShop('GET', `/checkouts/${id}`)).holds, holds);
});

test('an unknown checkout is an error', async () => {
  await assert.rejects(shop.browser().carts.pay('A'.repeat(22), new Bank().card('paid')), problemOf('checkout-not-found'));
});

for (const [outcome, email] of [['declined', 'ada@shop.test'], ['action-required', null], ['processing', null]]) {
  test(`a login ${email ? 'keeps' : 'leaves out'} the email of a guest whose payment is ${outcome}`, async () => {
    const browser = shop.browser();
    await browser.carts.add({ sku: 'MUG' });
    await browser.carts.update({ email: 'ada@shop.test' });
    await browser.carts.pay((await browser.checkout()).id, new Bank().card(outcome));
    browser.customer = `after ${outcome}`;
    assert.equal((await browser.carts.get()).cart.email, email);
  });
}
