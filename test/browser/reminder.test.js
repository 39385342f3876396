// Tests reminder links in the elements.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { checkAccessibility, eventually, inBrowser, server } from './harness.js';
import { expectText } from './shop.js';
import {
  button, cartOf, desktop, expectCount, expectInView, expectTotal, field, jwtFor, node, open, panel, phone, script, secret, withDrawer, withInline,
} from './static.js';

const options = { ...desktop, expected: /\b(404|410)\b.*\/v1\/|ERR_FAILED/ };

const loginTag = (customer) => (customer ? `<meta name="cartd-jwt" content="${jwtFor(customer)}">` : '');

const withReminder = ({ id, token }) => script.replace('data-', `data-reminder="${id}.${token}" data-`);

const keyOf = (page) => page.evaluate(async (node) => (await (await import(`${node}/cartd.js`)).cart).key, node);

/** Creates a guest's cart. The back end may add products that are sold out or unknown. */
async function abandonedCart({ request }, ...line_items) {
  const headers = { Authorization: `Bearer ${secret('CARTD_API_KEY')}` };
  const { id, token } = await (await request.post(`${node}/v1/carts`, { headers, data: { currency: 'EUR', line_items } })).json();
  const call = async (method, path, data) => (await request.fetch(`${node}/v1/carts/${id}${path}`, { method, data, headers: { 'Cart-Token': token } })).json();
  const logIn = (customer) => request.post(`${node}/v1/me/cart/merge`, { headers: { Authorization: `Bearer ${jwtFor(customer)}` }, data: { cart_id: id, token } });
  return { id, token, call, logIn };
}

const mugs = (quantity) => ({ sku: 'MUG', quantity });

inBrowser("a link fills an empty cart, and adds to a guest's lines", options, async (page) => {
  await open(page, withInline, { head: withReminder(await abandonedCart(page, mugs(3))) });
  await expectTotal(page, '€42.00');
  await open(page, withInline, { head: withReminder(await abandonedCart(page, mugs(1), { sku: 'SENCHA' })) });
  await expectTotal(page, '€51.50');
  await page.goto(server);
  await expectCount(page, 4);
});

for (const shopper of ['guest', 'customer']) {
  inBrowser(`the sender of a link does not see what a ${shopper} enters`, options, async (page) => {
    const sent = await abandonedCart(page, mugs(2));
    await sent.call('PUT', '/discount-codes/WELCOME10');
    const before = await sent.call('PATCH', '', { email: 'sender@shop.example' });
    await open(page, withInline, { head: loginTag(shopper === 'customer' && randomUUID()) + withReminder(sent) });
    await expectCount(page, 2);
    assert.deepEqual((await cartOf(page)).discount_codes, ['WELCOME10']);
    assert.equal(await field(page, 'Email').inputValue(), '');

    await field(page, 'Email').fill('ada@shop.example');
    await field(page, 'Email').blur();
    await eventually(async () => assert.equal((await cartOf(page)).email, 'ada@shop.example'));
    await page.evaluate(async (node) => (await (await import(`${node}/cartd.js`)).cart).quote(), node);
    assert.deepEqual(await sent.call('GET', ''), before);
  });
}

inBrowser('a login on both devices counts the lines once', options, async (page) => {
  const [sent, customer] = [await abandonedCart(page, mugs(2)), randomUUID()];
  await open(page, withInline, { head: withReminder(sent) });
  await expectCount(page, 2);
  await sent.logIn(customer);

  await open(page, withInline, { head: loginTag(customer) + withReminder(sent) });
  await eventually(async () => assert.ok((await cartOf(page)).customer_id));
  await expectTotal(page, '€28.00');
  assert.doesNotMatch(await panel(page).innerText(), /link/);
});

inBrowser('a reload does not bring back a removed line, and says why', options, async (page) => {
  await open(page, withInline, { head: withReminder(await abandonedCart(page, mugs(2))) });
  await page.getByRole('button', { name: /^Remove/ }).click();
  await expectCount(page, 0);

  await page.reload();
  await expectText(panel(page), /already been ordered or removed/);
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€14.00');
  assert.doesNotMatch(await panel(page).innerText(), /link/);
});

inBrowser("a link brings nothing back after a guest's purchase", options, async (page) => {
  const sent = await abandonedCart(page, mugs(2));
  const withPay = withInline.replace('inline', 'inline fields="email"');
  await open(page, withPay, { head: withReminder(sent) });
  await expectTotal(page, '€28.00');
  const { id } = await page.evaluate(async (node) => {
    const client = await (await import(`${node}/cartd.js`)).cart;
    const shipping_address = { name: 'Ada', line1: 'Unter den Linden 1', postal_code: '10117', city: 'Berlin', country: 'DE' };
    await client.update({ email: 'ada@shop.example', shipping_address, shipping_option: 'standard' });
    await client.quote();
    return client.checkout();
  }, node);
  const headers = { Authorization: `Bearer ${secret('CARTD_API_KEY')}` };
  assert.ok((await page.request.post(`${node}/v1/checkouts/${id}/complete`, { headers, data: { order_id: id } })).ok());
  await expectCount(page, 0);
  await eventually(async () => assert.ok(!(await cartOf(page)).email));

  await page.reload();
  await expectText(panel(page), /already been ordered or removed/);
});

inBrowser('a link leaves the browser on the cart that it is about', options, async (page) => {
  await open(page, withInline);
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€14.00');
  const key = await keyOf(page);

  await open(page, withInline, { head: withReminder(key) });
  await expectTotal(page, '€14.00');
  assert.equal((await cartOf(page)).id, key.id);
});

for (const [size, device] of Object.entries({ desktop, phone })) {
  inBrowser(`a ${size} shows what a link has left out, and keeps what is sold out`, { ...options, ...device }, async (page) => {
    const sent = await abandonedCart(page, mugs(1), { sku: 'KETTLE' }, { sku: 'FAX', title: '<b>Fax', unit_price: { amount: 1, currency: 'EUR' } });
    await open(page, size === 'phone' ? withInline : withDrawer, { head: withReminder(sent) });
    await expectInView(page.getByText('Sorry, that is no longer for sale. (<b>Fax)'));
    await expectText(panel(page), /Pouring kettle.*sold out/);
    await checkAccessibility(page, `reminder-left-out-${size}`);
  });

  inBrowser(`a ${size} says that a link no longer works, and creates no cart`, { ...options, ...device }, async (page) => {
    const [emptied, merged] = [await abandonedCart(page), await abandonedCart(page, mugs(1))];
    await merged.logIn(randomUUID());
    for (const [sent, text] of [[merged, /Log in to see it/], [emptied, /no longer works/], [{ ...merged, token: 'A'.repeat(43) }, /no longer works/], [{ id: 'x' }, /no longer works/]]) {
      await open(page, withDrawer, { head: withReminder(sent) });
      await expectText(panel(page), text);
      assert.equal(await keyOf(page), undefined);
    }
    await checkAccessibility(page, `reminder-invalid-${size}`);
  });
}

for (const goesOn of [false, true]) {
  inBrowser(`a link completes after an outage${goesOn ? ', also on the next page' : ''}`, options, async (page) => {
    const sent = await abandonedCart(page, mugs(2));
    await page.route(`${node}/v1/**`, (route) => route.abort());
    await open(page, withInline, { head: withReminder(sent) });
    await expectText(panel(page), /We cannot reach the shop/);
    if (goesOn) await open(page, withInline);

    // The first node to return is of an earlier release.
    await page.unrouteAll();
    const json = { type: '/problems/not-found', status: 404 };
    await page.route('**/restore', (route) => route.fulfill({ status: 404, json, headers: { 'Access-Control-Allow-Origin': '*' } }), { times: 1 });
    await expectTotal(page, '€28.00');
    assert.doesNotMatch(await panel(page).innerText(), /We cannot reach the shop/);
  });
}
