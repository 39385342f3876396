// Buys from examples/static, under its strict content security policy.
import assert from 'node:assert/strict';
import { orderInGerman } from './german.js';
import { checkAccessibility, eventually, inBrowser, server } from './harness.js';
import { expectText } from './shop.js';
import {
  acceptTerms, button, cartOf, desktop, expectInView, expectTotal, node, orderOf, panel, payAtBank, paymentsOf, prepare, query, secret, sendWebhook,
  smallPhone,
} from './static.js';

/** Presses the payment button, and returns the checkout's id. */
async function goToBank(page, total) {
  await acceptTerms(page);
  const [request] = await Promise.all([page.waitForRequest(`${node}/v1/checkouts/*/pay`), button(page, 'Continue to payment').click()]);
  await page.getByText(`Pay ${total} to`).waitFor();
  return { checkout_id: request.url().split('/').at(-2) };
}

for (const [name, device] of Object.entries({ desktop, phone: smallPhone })) {
  inBrowser(`on a ${name}, a guest is declined, and pays`, device, async (page) => {
    const email = `${name}@shop.example`;
    await prepare(page, 'Stoneware mug', email, '€18.90');
    await checkAccessibility(page, `purchase-${name}-1-details`);
    await goToBank(page, '€18.90');
    await checkAccessibility(page, `purchase-${name}-2-bank`);
    await button(page, 'Decline').click();
    await expectTotal(page, '€18.90');
    await expectInView(panel(page).getByRole('alert'));
    await checkAccessibility(page, `purchase-${name}-3-declined`);

    const checkout = await goToBank(page, '€18.90');
    await payAtBank(page);
    const order = await orderOf(email);
    await expectText(page.locator('[part=order-number]'), new RegExp(`\\b${order.order_id}\\b`));
    assert.deepEqual(await page.getByRole('heading').allInnerTexts(), ['Checkout', 'Your order', 'Thank you for your order']);
    await checkAccessibility(page, `purchase-${name}-4-thanks`);
    assert.deepEqual(paymentsOf(checkout), ['declined|1890', 'paid|1890']);
    // The next person at this browser must not get the cart with the address.
    await page.goto(server);
    await eventually(async () => assert.equal((await cartOf(page)).id, undefined));

    assert.equal(await sendWebhook({ type: 'checkout.completed', data: order }), 200);
    await orderOf(email);
  });
}

inBrowser('a customer orders in German', { ...smallPhone, expected: /\b410\b.*\/v1\/carts\// }, (page) => orderInGerman(page));

inBrowser('a shopper who pays and never returns gets the order', desktop, async (page) => {
  await prepare(page, 'Stoneware mug', 'gone@shop.example', '€18.90');
  await goToBank(page, '€18.90');
  await page.request.post(page.url(), { form: { pay: 'yes' }, maxRedirects: 0 });
  await orderOf('gone@shop.example');
});

inBrowser('a payment is canceled if the cart changes, and refunded if it buys nothing', desktop, async (page) => {
  await prepare(page, 'Stoneware mug', 'undecided@shop.example', '€18.90');
  const first = await goToBank(page, '€18.90');
  await page.goto('/cart.html');
  await button(page, 'Increase quantity of Stoneware mug, Small').click();
  await expectTotal(page, '€32.90');
  const second = await goToBank(page, '€32.90');
  assert.deepEqual(paymentsOf(first), ['canceled|1890']);

  // The bank takes its time, and staff cancel the checkout meanwhile.
  const setStatus = (status) => query(`UPDATE payments SET status = '${status}' WHERE checkout_id = '${second.checkout_id}'`);
  const asShop = (step) => page.request.post(`${node}/v1/checkouts/${second.checkout_id}/${step}`, { headers: { Authorization: `Bearer ${secret('CARTD_API_KEY')}` } });
  setStatus('processing');
  await asShop('cancel');
  setStatus('paid');
  await asShop('settle');
  assert.deepEqual(paymentsOf(second), ['refunded|3290']);
});

inBrowser('the back end checks its callers', desktop, async (page) => {
  for (const path of ['/cartd/payment', '/cartd/quote']) assert.equal((await page.request.post(path, { data: { action: 'check' } })).status(), 403);
  assert.equal(await sendWebhook({ type: 'checkout.opened' }, { key: 'AAAA' }), 403);
  assert.equal(await sendWebhook({ type: 'checkout.opened' }, { age: 3600 }), 403);
  assert.equal((await page.request.post('/login', { form: { customer: 'ada' }, headers: { Origin: 'https://other.example' } })).status(), 403);
});
