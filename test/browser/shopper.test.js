// Tests that the cart keeps what a shopper enters, says what is true now, and leaves nothing for the next shopper.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { checkAccessibility, eventually, inBrowser, server } from './harness.js';
import { pages } from './pay-shop.js';
import { alert, atBank, orderButton, setField, Visit } from './pay-visit.js';
import { expectText } from './shop.js';
import { button, cartOf, desktop, expectCount, expectInView, expectTotal, field, jwtFor, node, panel, phone } from './static.js';

const savesLines = { attributes: 'inline saved-for-later' };
const offline = { ...desktop, expected: /ERR_(FAILED|INTERNET_DISCONNECTED)/ };
const control = (page, name) => page.locator(`[name=${name}]`);
const expectValue = (locator, value) => eventually(async () => assert.equal(await locator.inputValue(), value));
const inClient = async (page, action, argument) =>
  (await page.evaluateHandle(async (node) => (await import(`${node}/cartd.js`)).cart, node)).evaluate(action, argument);

/** Shows a visit's page, and adds one unit of each product. */
async function fillCart(visit, skus, page = visit.page) {
  await page.goto(visit.path);
  await inClient(page, (cart, skus) => Promise.all(skus.map((sku) => cart.add({ sku }))), skus);
  await page.locator('[aria-busy=false] [part=total]', { hasText: /\d/ }).waitFor();
  return visit;
}

/** Returns a function that sends a request for the page's cart as another device would, and returns the body. */
async function otherDevice(page) {
  const { id, token } = await inClient(page, (cart) => cart.key);
  return async (method = 'GET', path = '', body = undefined) => {
    const headers = { 'Cart-Token': token, 'Content-Type': 'application/json' };
    return (await fetch(`${node}/v1/carts/${id}${path}`, { method, headers, body: JSON.stringify(body) })).json();
  };
}

const describeLine = ({ quantity, sku, metadata }) => `${quantity} ${sku}${metadata?.saved_for_later === 'true' ? ' saved' : ''}`;
const expectLines = (read, lines) => eventually(async () => assert.deepEqual((await read()).line_items.map(describeLine).sort(), lines));

/** Completes the order without the browser, as a provider's webhook does. */
async function payInApp(payment) {
  payment.state = 'paid';
  const headers = { Authorization: `Bearer ${process.env.STOREFRONT_KEY}` };
  assert.ok((await fetch(`${node}/v1/checkouts/${payment.checkout_id}/settle`, { method: 'POST', headers })).ok);
}

inBrowser('a line is saved for later and moved back while the node is down', offline, async (page) => {
  const visit = await fillCart(new Visit(page, savesLines), ['MUG', 'WRAP', 'BOWL']);
  const device = await otherDevice(page);
  await button(page, 'Save for later: Bowl').click();
  await expectLines(device, ['1 BOWL saved', '1 MUG', '1 WRAP']);

  await page.route(`${node}/v1/**`, (route) => route.abort());
  await button(page, 'Save for later: Stoneware mug').click();
  await button(page, 'Move to cart: Bowl').click();
  await button(page, 'Increase quantity of Gift wrap').click();
  await expectCount(page, 3);
  await page.goto(visit.path);
  await expectText(page.locator('[part=saved]'), /Stoneware mug/);
  await checkAccessibility(page, 'shopper-saved-offline');
  await page.unrouteAll();
  await expectLines(device, ['1 BOWL', '1 MUG saved', '2 WRAP']);
});

inBrowser('a tab of the previous release and a new one lose no queued change', offline, async (page) => {
  const visit = await fillCart(new Visit(page, savesLines), ['MUG', 'WRAP']);
  const device = await otherDevice(page);
  const old = await page.context().newPage();
  pages.set('/previous', '<!doctype html><title>Previous release</title>');
  await old.route('**/released.js', (route) => route.fulfill({ path: `${import.meta.dirname}/../../clients/js/test/released/cc22f60.js` }));
  await old.goto('/previous');
  const oldCart = await old.evaluateHandle(async (url) => (await import('/released.js')).openCart({ url, currency: 'EUR' }), node);

  for (const tab of [page, old]) await tab.route(`${node}/v1/**`, (route) => route.abort());
  await button(page, 'Save for later: Stoneware mug').click();
  await button(page, 'Increase quantity of Gift wrap').click();
  await oldCart.evaluate((cart) => void [cart.add({ sku: 'BOWL' }), cart.update({ note: 'Ring twice' })]);
  await expectCount(page, 3);

  // The old tab drains the queue alone.
  await page.goto('/previous');
  await old.unroute(`${node}/v1/**`);
  await expectLines(device, ['1 BOWL', '1 MUG saved', '2 WRAP']);
  await page.unrouteAll();
  await page.goto(visit.path);
  await expectLines(device, ['1 BOWL', '1 MUG saved', '2 WRAP']);
  await expectLines(() => oldCart.evaluate((cart) => cart.current), ['1 BOWL', '1 MUG saved', '2 WRAP']);
  assert.equal((await device()).note, 'Ring twice');
});

const ownFields = `<p slot="fields"><input name="greeting" aria-label="Greeting"><input type="checkbox" name="terms" aria-label="Terms">
  <input type="radio" name="door" value="back" aria-label="Back door">
  <select name="day" aria-label="Day"><option>Monday<option selected>Friday</select>
  <textarea name="captcha" style="display:none"></textarea></p>`;

async function fillOwnFields(page) {
  for (const name of ['terms', 'door']) await control(page, name).check();
  await control(page, 'day').selectOption('Monday');
  await control(page, 'captcha').evaluate((input) => (input.value = 'token'));
  await control(page, 'greeting').fill('For Bea');
}

const ownFieldsOf = ({ payments: [{ fields: { page, respond, ...own } }] }) => own;

inBrowser("a logout in another tab resets the shop's fields", { ...desktop, expected: /\b(404|410)\b.*\/v1\// }, async (page) => {
  const visit = await new Visit(page, { attributes: 'inline', children: ownFields, jwt: jwtFor(randomUUID()) }).fill();
  await fillOwnFields(page);
  await (await page.context().newPage()).goto(new Visit(page).path);
  await expectCount(page, 0);

  await button(page, 'Add to cart').click();
  await visit.showForm();
  await control(page, 'email').fill(visit.email);
  await visit.goToBank();
  assert.deepEqual(ownFieldsOf(visit), { greeting: '', day: 'Friday', captcha: 'token' });
});

inBrowser("a guest who logs in keeps the shop's fields", { ...desktop, expected: /\b410\b.*\/v1\// }, async (page) => {
  const visit = await new Visit(page, { attributes: 'inline', children: ownFields }).fill();
  await fillOwnFields(page);
  await (await page.context().newPage()).goto(new Visit(page, { jwt: jwtFor(randomUUID()) }).path);
  await eventually(async () => assert.ok((await cartOf(page)).customer_id));

  await visit.showForm();
  await visit.goToBank();
  assert.deepEqual(ownFieldsOf(visit), { greeting: 'For Bea', terms: 'on', door: 'back', day: 'Monday', captcha: 'token' });
});

/** Takes a guest who has saved one of two lines to the bank. */
async function atBankWithSavedLine(page) {
  const visit = await fillCart(new Visit(page, { ...savesLines, fields: 'email line1', children: ownFields }), ['MUG', 'WRAP']);
  await button(page, 'Save for later: Gift wrap').click();
  await control(page, 'email').fill(visit.email);
  await control(page, 'line1').fill('Unter den Linden 1');
  await control(page, 'country').selectOption('DE');
  await control(page, 'greeting').fill('For Bea');
  await inClient(page, (cart) => cart.update({ shipping_option: 'standard' }));
  await expectTotal(page, '€18.90');
  visit.device = await otherDevice(page);
  return visit.goToBank();
}

async function expectEmptyForm(page, device) {
  for (const name of ['email', 'line1', 'country', 'greeting']) await expectValue(control(page, name), '');
  await eventually(async () => {
    const { email, shipping_address, shipping_option } = await device();
    assert.deepEqual([email, shipping_address, shipping_option].filter(Boolean), []);
  });
}

for (const [how, pay] of Object.entries({
  'and returns': (visit) => visit.return({ state: 'paid' }).then(() => visit.expectThanks()),
  'in an app': (visit) => payInApp(visit.payments[0]).then(() => visit.page.clock.setSystemTime(Date.now() + 3600_000)),
})) {
  inBrowser(`the form is empty after a guest with a saved line pays ${how}`, desktop, async (page) => {
    const visit = await atBankWithSavedLine(page);
    await pay(visit);
    await fillCart(visit, ['MUG']);
    await expectEmptyForm(page, visit.device);
    await expectLines(visit.device, ['1 MUG', '1 WRAP saved']);

    // The same sale does not delete the next shopper's details.
    await inClient(page, async (cart, id) => {
      await cart.update({ email: 'next@shop.example' });
      await cart.readCheckout(id);
      await cart.decrement({ sku: 'WRAP' });
      await cart.quote();
    }, visit.payments[0].checkout_id);
    await fillCart(visit, ['MUG']);
    assert.equal((await visit.device()).email, 'next@shop.example');
  });
}

inBrowser('the form is empty in a tab that added a product during the payment', desktop, async (page) => {
  const visit = await atBankWithSavedLine(page);
  const tab = await page.context().newPage();
  await fillCart(visit, ['BOWL'], tab);
  await control(tab, 'greeting').fill('For Cy');
  await control(tab, 'line1').fill('Unter den Linden 2');
  await payInApp(visit.payments[0]);
  await expectLines(visit.device, ['1 BOWL', '1 WRAP saved']);
  await expectEmptyForm(tab, visit.device);
});

inBrowser("the next guest does not see the buyer's details, even if the sale cannot be read at first", offline, async (page) => {
  const visit = await atBankWithSavedLine(page);
  await payInApp(visit.payments[0]);
  await expectLines(visit.device, ['1 WRAP saved']);

  await page.route('**/v1/checkouts/**', (route) => route.abort());
  await page.goto(visit.path);
  await inClient(page, (cart) => cart.add({ sku: 'MUG' })); // The cart has as many units as before the sale.
  await page.reload();
  await expectLines(() => cartOf(page), ['1 MUG', '1 WRAP saved']);
  for (const name of ['email', 'line1']) assert.equal(await control(page, name).inputValue(), '');
  assert.equal(await inClient(page, (cart) => cart.checkout().then(() => 'opened', () => 'refused')), 'refused');

  await page.unrouteAll();
  await expectEmptyForm(page, visit.device);
});

inBrowser('a guest gets the details back once an open checkout can be read', offline, async (page) => {
  const visit = await atBankWithSavedLine(page);
  await page.route('**/v1/checkouts/**', (route) => route.abort());
  await page.goto(visit.path);
  await expectValue(control(page, 'line1'), '');
  await page.unrouteAll();
  await expectValue(control(page, 'line1'), 'Unter den Linden 1');
  await expectTotal(page, '€18.90');
});

inBrowser('on a phone, the notice about the connection is in view beside the lines', { ...offline, ...phone }, async (page) => {
  await fillCart(new Visit(page, { attributes: 'inline', fields: 'auto' }), ['MUG', 'WRAP', 'BOWL']);
  await page.route(`${node}/v1/**`, (route) => route.abort());
  await button(page, 'Increase quantity of Stoneware mug').click();
  await expectInView(page.locator('p', { hasText: 'We cannot reach the shop' }));
  await expectInView(orderButton(page));
  await checkAccessibility(page, 'shopper-offline-phone');
});

inBrowser('on a phone, a rejected quantity is explained in view', { ...phone, expected: /\b422\b/ }, async (page) => {
  await fillCart(new Visit(page, { attributes: 'inline', fields: 'auto' }), ['MUG', 'WRAP', 'BOWL']);
  const json = { type: '/problems/quantity-limit', status: 422, detail: '' };
  await page.route('**/operations', (route) => route.fulfill({ status: 422, json, headers: { 'Access-Control-Allow-Origin': '*' } }));
  await button(page, 'Increase quantity of Stoneware mug').click();
  await expectInView(alert(page));
});

inBrowser('a guest whose payment fails keeps the details, even after removing a line', desktop, async (page) => {
  const visit = await atBankWithSavedLine(page);
  await visit.return({ state: 'failed' });
  await expectText(alert(page), /did not go through/);
  await button(page, 'Remove Gift wrap').click();
  await expectLines(visit.device, ['1 MUG']);
  await fillCart(visit, ['MUG']);
  await expectValue(control(page, 'line1'), 'Unter den Linden 1');
  await expectValue(control(page, 'greeting'), 'For Bea');
});

/** Presses twice at a button's place. The second press waits for `between`, so that the cart has moved. */
async function pressTwice(page, target, between, { hasTouch }) {
  await target.scrollIntoViewIfNeeded();
  const box = await target.boundingBox();
  const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
  const session = await page.context().newCDPSession(page);
  // The events have times of their own, because the machine may be too busy for a real double tap.
  const start = Date.now() / 1000;
  const press = async (clickCount) => {
    const timestamp = start + 0.2 * clickCount;
    const click = { x, y, button: 'left', clickCount, timestamp };
    if (hasTouch) {
      await session.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints: [{ x, y }], timestamp });
      await session.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [], timestamp });
    } else {
      await session.send('Input.dispatchMouseEvent', { type: 'mousePressed', ...click });
      await session.send('Input.dispatchMouseEvent', { type: 'mouseReleased', ...click });
    }
  };
  await page.evaluate(() => {
    globalThis.clicks = 0;
    addEventListener('click', () => globalThis.clicks++, true);
  });
  await press(1);
  await between();
  await press(2);
  await page.waitForFunction(() => globalThis.clicks === 2);
}

for (const [gesture, device] of Object.entries({ click: desktop, tap: phone })) {
  for (const [name, count, lines] of [
    ['Remove Stoneware mug', 2, ['1 BOWL', '1 WRAP']],
    ['Decrease quantity of Stoneware mug', 2, ['1 BOWL', '1 WRAP']],
    ['Save for later: Stoneware mug', 2, ['1 BOWL', '1 MUG saved', '1 WRAP']],
  ]) {
    inBrowser(`a double ${gesture} on "${name}" affects one line`, device, async (page) => {
      await fillCart(new Visit(page, savesLines), ['MUG', 'WRAP', 'BOWL']);
      await pressTwice(page, button(page, name), () => expectCount(page, count), device);
      await inClient(page, (cart) => cart.quote());
      assert.deepEqual((await cartOf(page)).line_items.map(describeLine).sort(), lines);
    });
  }

  inBrowser(`a double ${gesture} on plus adds two units`, device, async (page) => {
    await fillCart(new Visit(page, savesLines), ['MUG', 'MUG']);
    await pressTwice(page, button(page, 'Increase quantity of Stoneware mug'), () => expectCount(page, 3), device);
    await expectCount(page, 4);
  });
}

for (const [typed, key] of [['12', 'Enter'], ['1', 'Enter'], ['1', 'Tab']]) {
  inBrowser(`a quantity of ${typed} outlasts another device's change until ${key}`, desktop, async (page) => {
    await fillCart(new Visit(page, savesLines), ['MUG']);
    const device = await otherDevice(page);
    const quantity = field(page, 'Quantity of Stoneware mug');
    await quantity.selectText();
    await page.keyboard.type(typed);
    await device('POST', '/line-items', { sku: 'MUG' });
    await expectTotal(page, '€32.90');
    await page.keyboard.press(key);
    await expectLines(device, [`${typed} MUG`]);

    await device('POST', '/line-items', { sku: 'MUG' });
    await expectValue(quantity, `${Number(typed) + 1}`);
  });
}

for (const [size, device] of Object.entries({ desktop, phone })) {
  inBrowser(`a quantity that is no whole number gets a message on a ${size}`, device, async (page) => {
    await fillCart(new Visit(page, { ...savesLines, fields: 'auto' }), ['MUG']);
    const quantity = field(page, 'Quantity of Stoneware mug');
    for (const text of ['abc', '-1', '2.5']) {
      await quantity.fill('2');
      await quantity.press('Enter');
      await alert(page).waitFor({ state: 'detached' });
      await quantity.fill(text);
      await quantity.press('Enter');
      await expectText(alert(page), /^Enter a valid quantity\.$/);
      await expectInView(alert(page));
      await expectValue(quantity, '2');
    }
    await checkAccessibility(page, `shopper-quantity-${size}`);
  });
}

for (const [fields, device] of [['auto', phone], ['email name line1 postal_code city', desktop]]) {
  inBrowser(`a street that is too long is named with its limit, with the fields "${fields}"`, device, async (page) => {
    const visit = await new Visit(page, { attributes: 'inline countries="DE"', fields }).fill();
    const fault = page.locator('[part~=field-line1] [part=input-error]');
    await control(page, 'line1').fill('ß'.repeat(128));
    await expectText(fault, /at most 127 characters/);
    for (const [name, value] of Object.entries({ line1: 'x'.repeat(300), name: 'Ada', postal_code: '10117', city: 'Berlin' })) await control(page, name).fill(value);
    await orderButton(page).click();
    await page.locator('[name=line1]:focus').waitFor();
    await expectText(fault, /^This is too long\. Use at most 255 characters\.$/);
    await checkAccessibility(page, `shopper-street-${device.viewport.width}`);
    assert.equal(await alert(page).count(), 0);

    await control(page, 'line1').fill('x'.repeat(255));
    await visit.goToBank();
  });
}

for (const [outcome, sku, when] of [['paid', 'VASE', 'checkout'], ['failed', 'CLOCK', 'checkout'], ['paid', 'RUG', 'pay'], ['failed', 'STOOL', 'pay']]) {
  inBrowser(`a shopper whose ${when} lost the last unit learns that its payment has ${outcome}`, { ...desktop, expected: /\b409\b/ }, async (page) => {
    const visit = await new Visit(page, { sku }).fill();
    const context = await page.context().browser().newContext({ baseURL: server });
    let rival;
    await page.route(`**/${when}`, async (route) => {
      rival ??= await atBank(await context.newPage(), { sku });
      await route.continue();
    });
    await orderButton(page).click();
    await expectText(alert(page), /Other shoppers are paying/);
    await rival.return({ state: outcome });

    await eventually(async () => assert.doesNotMatch(await panel(page).innerText(), /Other shoppers/), 30_000);
    if (outcome === 'paid') await expectText(alert(page), /sold out/);
    else await visit.goToBank();
    await context.close();
  });
}

for (const offer of ['the same', 'another']) {
  inBrowser(`a tab whose payment was replaced learns that the other tab has paid for ${offer} offer`, desktop, async (page) => {
    const visit = await atBank(page, { attributes: 'inline' });
    const tab = await page.context().newPage();
    await fillCart(visit, offer === 'another' ? ['WRAP'] : [], tab);
    await setField(tab, 'respond', '{}');
    await orderButton(tab).click();
    await tab.waitForURL(`${server}/bank?*`);

    // The second payment has canceled the first.
    await page.getByRole('link', { name: 'Return' }).click();
    await page.getByText(offer === 'another' ? /did not go through/ : /not finished/).waitFor();
    visit.payments[1].state = 'paid';
    await tab.getByRole('link', { name: 'Return' }).click();
    await expectText(panel(page), offer === 'another' ? /Another order was placed from this cart/ : /Thank you for your order/);
    await checkAccessibility(page, `shopper-replaced-${offer.length}`);
  });
}
