// Buys from a shop whose back end runs its own payment attempts: examples/static with testdata/own-payments.
import assert from 'node:assert/strict';
import { checkAccessibility, eventually, inBrowser, server } from './harness.js';
import { expectText } from './shop.js';
import {
  acceptTerms, add, button, cartOf, desktop, expectCount, expectTotal, field, fillDetails, goToBank, node, orderOf, panel, payAtBank, paymentsOf, phone,
  prepare, secret, sendWebhook,
} from './static.js';

inBrowser('a guest shops offline, is declined, and pays', { ...desktop, expected: /ERR_INTERNET_DISCONNECTED/ }, async (page) => {
  const urls = [];
  page.on('request', (request) => urls.push(request.url()));
  await page.goto('/');
  await expectCount(page, 0);
  await checkAccessibility(page, 'static-home');
  await button(page, 'Items in your cart: 0').click();
  await page.getByText('Your cart is empty.').waitFor();
  await checkAccessibility(page, 'static-empty');
  assert.deepEqual(urls.filter((url) => url.startsWith(node) && !url.includes('/v1/availability?')), [`${node}/cartd.js`], 'looking must create no cart');
  await button(page, 'Continue shopping').click();

  await page.getByRole('combobox', { name: 'Size' }).selectOption('Large');
  await add(page, 'Stoneware mug');
  await expectTotal(page, '€14.00');
  await button(page, 'Close').click();

  await page.context().setOffline(true);
  await page.getByRole('spinbutton', { name: 'Packs' }).fill('3');
  await page.keyboard.press('Enter');
  await expectText(panel(page), /Sencha, 100 g €9\.50 each €28\.50 .*We cannot reach the shop.* Subtotal €42\.50 Total …/);
  await checkAccessibility(page, 'static-offline');
  await page.context().setOffline(false);
  await expectText(panel(page), /Regular price €9\.50 €8\.00 each €24\.00 .*Subtotal €38\.00 Estimated total €38\.00/);

  await field(page, 'Discount code').fill('WELCOME10');
  await button(page, 'Apply').click();
  await expectTotal(page, '€34.20');
  await checkAccessibility(page, 'static-drawer');
  await button(page, 'Check out').click();
  await fillDetails(page, 'ada@shop.example');
  await acceptTerms(page);
  await expectTotal(page, '€39.10');
  await checkAccessibility(page, 'static-details');

  // The click on the button is what saves this field.
  await field(page, 'Apartment or floor (optional)').fill('Third floor');
  await button(page, 'Continue to payment').click();
  await button(page, 'Decline').click();
  await page.getByRole('heading', { name: 'Your payment was declined' }).waitFor();
  await page.getByRole('link', { name: 'Back to your cart' }).click();
  await expectTotal(page, '€39.10');
  await checkAccessibility(page, 'static-inline');
  const posted = await goToBank(page, '€39.10');
  await payAtBank(page);
  // The next person at this browser must not get the cart with the address.
  await eventually(async () => assert.equal((await cartOf(page)).id, undefined));

  const order = await orderOf('ada@shop.example');
  const lines = order.line_items.map((line) => [line.sku, line.options, line.quantity, line.unit_price.amount]);
  assert.deepEqual(lines, [['MUG', { size: 'Large' }, 1, 1400], ['SENCHA', {}, 3, 800]]);
  assert.equal(order.shipping_address.line2, 'Third floor');
  assert.deepEqual(paymentsOf(posted), ['declined|3910', 'paid|3910']);
  assert.deepEqual(Object.keys(posted), ['checkout_id', 'cart_token', 'terms']);
  assert.deepEqual(urls.filter((url) => url.includes(posted.cart_token)), []);

  const again = await page.request.post('/pay', { form: posted, headers: { Origin: server } });
  assert.equal(again.url(), `${server}/thanks.html`);
  assert.equal(await sendWebhook({ type: 'checkout.completed', data: order }), 200);
  await orderOf('ada@shop.example');
});

inBrowser('on a phone, a shopper learns what is sold out, and buys the rest', { ...phone, expected: /\b(409|422)\b/ }, async (page) => {
  await page.route('**/v1/availability?*', (route) => route.fulfill({ json: { items: [] } })); // The buttons give no warning.
  await prepare(page, 'Studio teapot', 'late@shop.example', '€68.00');
  await checkAccessibility(page, 'static-phone-details');
  const rival = await page.context().browser().newPage(desktop);
  await prepare(rival, 'Studio teapot', 'early@shop.example', '€68.00');
  await goToBank(rival, '€68.00');
  await payAtBank(rival);
  await rival.close();

  await button(page, 'Continue to payment').click();
  await expectText(panel(page).getByRole('alert'), /^Studio teapot: Sorry, that is sold out/);
  await button(page, 'Close').click();
  await add(page, 'Pouring kettle');
  await expectText(panel(page).getByRole('alert'), /^Sorry, that is sold out/);
  await button(page, 'Close').click();

  await add(page, 'Stoneware mug');
  await expectTotal(page, '€82.00');
  await expectText(page.getByRole('listitem').filter({ hasText: 'Studio teapot' }), /sold out/);
  await checkAccessibility(page, 'static-phone-sold-out');
  await button(page, 'Remove Studio teapot').click();
  await expectTotal(page, '€18.90');
  assert.doesNotMatch(await panel(page).innerText(), /sold out/);

  await page.goto('/cart.html');
  await expectTotal(page, '€18.90');
  await checkAccessibility(page, 'static-phone-inline');
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
  await goToBank(page, '€18.90');
  await payAtBank(page);
  assert.equal((await orderOf('late@shop.example')).total.amount, 1890);
});

inBrowser('the back end checks its callers, and ends payments that cannot buy anything', desktop, async (page) => {
  await prepare(page, 'Stoneware mug', 'undecided@shop.example', '€18.90');
  const first = await goToBank(page, '€18.90');
  const stranger = await (await page.request.post(`${node}/v1/carts`, { data: { currency: 'EUR' } })).json();
  for (const [Origin, changes] of [
    ['https://other.example', {}],
    [server, { cart_token: stranger.token }],
    [server, { cart_token: '' }],
    [server, { checkout_id: 'not an id' }],
  ]) {
    const response = await page.request.post('/pay', { form: { ...first, ...changes }, headers: { Origin } });
    assert.equal(response.status(), 403, JSON.stringify([Origin, changes]));
  }
  for (const [site, status] of [['same-origin', 200], ['cross-site', 403]]) {
    assert.equal((await page.request.post('/pay', { form: first, headers: { Origin: 'null', 'Sec-Fetch-Site': site } })).status(), status);
  }
  assert.equal((await page.request.post('/cartd/quote', { data: {} })).status(), 403);

  await page.goto('/cart.html');
  await button(page, 'Increase quantity of Stoneware mug, Small').click();
  await expectTotal(page, '€32.90');
  const second = await goToBank(page, '€32.90');
  assert.deepEqual(paymentsOf(first), ['canceled|1890']);

  const expired = { type: 'checkout.expired', data: { id: second.checkout_id } };
  assert.equal(await sendWebhook(expired, { key: 'AAAA' }), 403);
  assert.equal(await sendWebhook(expired, { age: 3600 }), 403);
  assert.equal(await sendWebhook(expired), 200);
  await button(page, 'Pay').click();
  await page.getByRole('link', { name: 'Back to your cart' }).click();
  await expectTotal(page, '€32.90');

  await goToBank(page, '€32.90');
  await page.request.post(`${node}/v1/checkouts/${second.checkout_id}/cancel`, { headers: { Authorization: `Bearer ${secret('CARTD_API_KEY')}` } });
  await button(page, 'Pay').click();
  await page.getByRole('heading', { name: 'Your payment was refunded' }).waitFor();
  assert.deepEqual(paymentsOf(second), ['canceled|3290', 'refunded|3290']);
});
