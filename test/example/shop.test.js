// The scenarios share one shop and one region, and run in order. The last ones kill and stop nodes.
import assert from 'node:assert/strict';
import { changeProduct, eventually, look, nodes, readCheckout, scenario, sendWebhook, shop, stripe } from './harness.js';

const [mug, teapot, sencha, kettle, bowl, honey] = ['Stoneware mug', 'Round teapot', 'Sencha tin', 'Copper kettle', 'Matcha bowl', 'Heather honey'];
const noScript = { javaScriptEnabled: false };

const press = (page, name) => page.getByRole('button', { name }).click();
const follow = (page, name) => page.getByRole('link', { name }).click();
const see = (page, text) => page.getByText(text).filter({ visible: true }).first().waitFor();
const add = (page, title) => press(page, `Add to cart: ${title}`);
const savedLines = (page) => page.getByRole('region', { name: 'Saved for later' });
const badge = (page, count) => eventually(async () => assert.equal(await page.locator('.badge .count').textContent(), `${count}`));

/** Waits until React handles the page's forms. */
const hydrated = (page) => page.waitForFunction(() => Object.keys(document.querySelector('.badge')).some((key) => key.startsWith('__reactProps')));

/** Waits until the badge in the server's HTML shows `count`. */
const saved = (page, count) => eventually(async () => assert.match(await (await page.request.get('/login')).text(), new RegExp(`class="count">${count}<`)));

/** Adds products to an empty cart, and waits until they are saved. */
async function fill(page, ...titles) {
  await hydrated(page);
  for (const title of titles) await add(page, title);
  await saved(page, titles.length);
}

async function enterDelivery(page, { shipping = 'Standard', email = 'ada@shop.test', city = 'Berlin' } = {}) {
  for (const [label, value] of Object.entries({ Email: email, Name: 'Ada Lovelace', Street: 'Unter den Linden 1', 'Postal code': '10117', City: city })) {
    await page.getByLabel(label, { exact: true }).fill(value);
  }
  await page.getByLabel(`${shipping} shipping`).check();
  await press(page, 'Continue to payment');
  await page.waitForURL('/pay');
}

async function goToPayment(page, delivery) {
  await page.goto('/checkout');
  await hydrated(page);
  await enterDelivery(page, delivery);
}

const euros = (cents) => `€${(cents / 100).toFixed(2)}`;

async function pay(page, cents, card = 'Succeeds') {
  await page.getByLabel(card).check();
  await press(page, `Pay ${euros(cents)}`);
}

/** Replaces a value in the next submission that has it, for a choice that the form does not offer. */
async function substitute(page, offered, wanted) {
  let done = false;
  await page.route(/\/(checkout|pay)$/, (route) => {
    const body = route.request().postData();
    if (done || !body?.includes(offered)) return route.continue();
    done = true;
    return route.continue({ postData: body.replace(offered, wanted) });
  });
}

const latestIntent = () => [...stripe.intents.values()].at(-1);

async function logIn(page, name) {
  await follow(page, 'Log in');
  await page.getByLabel('Name').fill(name);
  await press(page, 'Log in');
  await page.getByRole('button', { name: 'Log out' }).waitFor();
}

/** Waits for the order on a page without JavaScript, which cannot update itself when the order has been saved. */
async function reloadUntilOrdered(page) {
  await page.waitForURL('/orders/*');
  await eventually(async () => {
    await page.reload();
    assert.match(await page.innerText('main'), /Thank you!/);
  });
}

/** The ids of the payments that earlier scenarios have accounted for. */
const accounted = new Set();

/**
 * Waits for the order page. Then it checks that the order, the checkout and the only charge since the last order all
 * have the same total, and that no other payment can still take money.
 */
async function expectOrder(page, cents) {
  await see(page, 'Thank you!');
  assert.equal(await page.locator('main .total dd').textContent(), euros(cents));
  const checkout = await readCheckout(new URL(page.url()).pathname.split('/')[2]);
  assert.deepEqual([checkout.state, checkout.total.amount], ['completed', cents]);

  const payments = [...stripe.intents.values()].filter(({ id, status }) => !accounted.has(id) && status !== 'canceled');
  for (const { id } of payments) accounted.add(id);
  assert.deepEqual(payments.map(({ id, status, amount_received }) => [id, status, amount_received]), [[checkout.payment.reference, 'succeeded', cents]]);
  assert.equal(stripe.refunded.size, 0);
  return checkout;
}

// This comes first, so that the reminder is sent while the other scenarios run.
scenario('a cart is created by the first add, and its cookie is hidden from the page', async (visit) => {
  const page = await visit();
  await hydrated(page);
  assert.deepEqual(await page.context().cookies(), []);
  await fill(page, teapot);
  assert.ok((await page.context().cookies()).length);
  assert.equal(await page.evaluate(() => document.cookie), '');
  await goToPayment(page, { email: 'forgetful@shop.test' });
});

scenario('a purchase with a code and shipping', async (visit) => {
  const page = await visit();
  await fill(page, mug, mug, sencha);
  await look(page, 'products');
  await follow(page, 'Cart 3');
  await page.getByPlaceholder('Discount code').fill('WELCOME10');
  await press(page, 'Apply');
  await see(page, '-€4.05');
  await look(page, 'drawer', { fullPage: false });
  await follow(page, 'Check out');
  await see(page, 'Step 1 of 2');
  await look(page, 'delivery');
  await enterDelivery(page, { shipping: 'Express' });
  await see(page, 'Includes VAT 19%');
  await look(page, 'payment');
  await pay(page, 4845); // 2 × 14.00 + 12.50 − 4.05 + 12.00
  const { adjustments } = await expectOrder(page, 4845);
  assert.deepEqual(adjustments.map(({ type, amount }) => [type, amount.amount]), [['discount', -405], ['shipping', 1200], ['tax', 774]]);
  await badge(page, 0);
  await look(page, 'order');

  // Another browser cannot see the order, and the next guest at this one does not get the buyer's address.
  const stranger = await visit();
  await stranger.goto(page.url());
  await see(stranger, 'Page not found');
  await look(stranger, 'not-found');
  await follow(page, 'Continue shopping');
  await fill(page, mug);
  await page.goto('/checkout');
  assert.equal(await page.getByLabel('Email').inputValue(), '');
});

scenario('a declined card, a rejected 3-D Secure check, and then a good card', async (visit) => {
  const page = await visit();
  await fill(page, mug);
  await goToPayment(page);
  await pay(page, 1890, 'Is declined');
  await see(page, 'Your card was declined.');
  await look(page, 'declined');
  await pay(page, 1890, 'Needs 3-D Secure');
  await see(page, 'Approve €18.90?');
  await look(page, '3d-secure');
  await press(page, 'Reject');
  await see(page, 'Nothing was charged.');
  await look(page, 'not-paid');
  await follow(page, 'Try again');
  await pay(page, 1890);
  assert.equal((await expectOrder(page, 1890)).payment.attempt, 3);
});

scenario('a price change between the cart and the payment', async (visit) => {
  const page = await visit();
  await fill(page, bowl);
  await goToPayment(page);
  await see(page, 'Pay €28.90');
  // The page must not learn of the change before the shopper pays.
  await page.route('**/quote', (route) => route.abort());
  await changeProduct('BOWL', '--price', '2600');
  await pay(page, 2890);
  await see(page, /Your order has changed, so we did not start this payment.* The total is €30\.90\./);
  await page.unroute('**/quote');
  await look(page, 'price-changed');
  await pay(page, 3090);
  await expectOrder(page, 3090);
});

scenario('a second tab changes the address', async (visit) => {
  const live = await visit();
  await fill(live, mug);
  await goToPayment(live);
  const second = await live.context().newPage();

  // Without JavaScript, this tab cannot learn of the change.
  const stale = await visit({ ...noScript, storageState: { cookies: await live.context().cookies(), origins: [] } });
  await stale.goto('/pay');
  await see(stale, '10117 Berlin');
  await goToPayment(second, { city: 'Hamburg' });
  const payments = stripe.intents.size;
  await pay(stale, 1890);
  await see(stale, 'Your order has changed, so we did not start this payment.');
  await see(stale, '10117 Hamburg');
  assert.equal(stripe.intents.size, payments);
  await look(stale, 'address-changed');

  // A tab that shows the change can pay at once.
  await see(live, '10117 Hamburg');
  await pay(live, 1890);
  assert.equal((await expectOrder(live, 1890)).shipping_address.city, 'Hamburg');
});

scenario('a shipping option that is not offered prevents the payment, and a doubtful email does not', async (visit) => {
  const page = await visit();
  await fill(page, mug);
  await page.goto('/checkout');
  await hydrated(page);
  await substitute(page, 'express', 'withdrawn');
  await enterDelivery(page, { shipping: 'Express', email: 'ada@shoptest' });
  await see(page, 'That shipping option is not available.');
  await see(page, 'Check your email address.');
  assert.ok(await page.getByRole('button', { name: /^Pay/ }).isDisabled());
  await look(page, 'delivery-problems');

  await follow(page, 'Edit');
  await see(page, 'Step 1 of 2');
  await enterDelivery(page, { email: 'ada@shoptest' });
  await see(page, 'Check your email address.');
  await pay(page, 1890);
  await expectOrder(page, 1890);
});

scenario('a confirmation times out, and succeeds later', async (visit) => {
  const page = await visit();
  await fill(page, mug);
  await goToPayment(page);
  await substitute(page, 'pm_card_visa', 'pm_timeout');
  await pay(page, 1890);
  await see(page, 'There is no need to pay again.');
  stripe.succeed(latestIntent());
  await expectOrder(page, 1890);
});

scenario('an earlier payment is not shown as the order of other goods', async (visit) => {
  const page = await visit();
  await fill(page, mug);
  await goToPayment(page);
  await pay(page, 1890, 'Needs 3-D Secure');
  await see(page, 'Approve €18.90?');
  const earlier = Object.assign(latestIntent(), { status: 'processing', processing: { type: 'card' }, next_action: null });

  await page.goto('/');
  await hydrated(page);
  await add(page, teapot);
  await saved(page, 2);
  await page.goto('/pay');
  await pay(page, 5790);
  await see(page, 'An earlier payment for this cart is still in progress');
  await look(page, 'earlier-payment');

  Object.assign(earlier, { status: 'succeeded', amount_received: earlier.amount }); // Its webhook is late.
  await pay(page, 5790);
  await see(page, 'This order was not placed');
  await look(page, 'not-placed');
  await follow(page, 'a different order');
  await expectOrder(page, 1890);
  await badge(page, 1);
});

scenario('a second tab follows the first, and paying in both charges once', async (visit) => {
  const first = await visit();
  await fill(first, mug);
  const second = await first.context().newPage();
  await second.goto('/');
  await hydrated(second);
  await add(second, sencha);
  await badge(first, 2);
  await add(first, sencha);
  await badge(second, 3);
  await saved(first, 3);
  await goToPayment(first);
  await second.goto('/pay');
  await hydrated(second);
  await see(first, 'Pay €43.90');

  // Hold the first submission until the second has been made, so that both tabs still show the cart.
  let held = 0;
  await first.context().route('**/pay', async (route) => {
    if (route.request().method() === 'POST' && ++held) await eventually(() => assert.ok(held >= 2));
    await route.continue();
  });
  await pay(first, 4390);
  await pay(second, 4390);
  const winner = await Promise.any([first, second].map((page) => see(page, 'Thank you!').then(() => page)));
  const other = winner === first ? second : first;

  // The other tab opened its checkout before the sale, after it, or while it happened.
  await see(other, /Thank you!|Your cart is empty|You were not charged for this one/);
  if (await other.getByRole('heading', { name: 'This order was not placed' }).isVisible()) {
    await follow(other, 'a different order');
    await see(other, 'Thank you!');
    assert.equal(other.url(), winner.url());
  }
  await expectOrder(winner, 4390);
});

scenario('offline and back', async (visit) => {
  const page = await visit();
  await fill(page, mug);
  await page.context().setOffline(true);
  await add(page, teapot);
  await add(page, teapot);
  await follow(page, 'Cart 3');
  await press(page, `Remove ${mug}`);
  await see(page.getByRole('dialog'), 'We cannot reach the shop.');
  assert.match(await page.getByRole('dialog').innerText(), /Round teapot[^]*€78\.00/);
  await look(page, 'offline', { fullPage: false });
  await page.context().setOffline(false);
  await saved(page, 2);
  await goToPayment(page);
  await pay(page, 8290);
  await expectOrder(page, 8290);
});

scenario('login on a second device', async (visit) => {
  const [laptop, phone] = [await visit(), await visit()];
  await fill(laptop, mug);
  await logIn(laptop, 'Ada');
  await fill(phone, mug, sencha);
  await logIn(phone, 'Ada');
  for (const page of [phone, laptop]) await badge(page, 3);
  await see(laptop, sencha);
  await look(laptop, 'cart');
  await goToPayment(phone);
  await pay(phone, 4540);
  assert.ok((await expectOrder(phone, 4540)).customer_id);
  await badge(laptop, 0);
});

scenario('a shopper saves a line for later, pays a quantity price, and finds the line on another device', async (visit) => {
  const laptop = await visit();
  await fill(laptop, mug, mug, mug, teapot);
  await follow(laptop, 'Cart 4');
  await press(laptop, `Save for later: ${teapot}`);
  await see(savedLines(laptop), teapot);
  await press(laptop, `One more: ${mug}`);
  await see(laptop, '4 × €14.00 €11.90');
  await look(laptop, 'saved-for-later', { fullPage: false });
  await press(laptop, 'Close');
  await logIn(laptop, 'Margaret');
  await goToPayment(laptop);
  await pay(laptop, 5250); // 4 × 11.90 + 4.90
  const { line_items, adjustments } = await expectOrder(laptop, 5250);
  assert.deepEqual(line_items.map(({ sku, quantity, unit_price }) => [sku, quantity, unit_price.amount]), [['MUG', 4, 1190]]);
  assert.deepEqual([adjustments.at(-1).amount.amount, adjustments.at(-1).metadata], [838, { rate: '19' }]);
  await saved(laptop, 0);

  const phone = await visit(noScript);
  await logIn(phone, 'Margaret');
  await see(savedLines(phone), teapot);
  await look(phone, 'only-saved');
  await press(phone, `Move to cart: ${teapot}`);
  for (const page of [phone, laptop]) await badge(page, 1);
});

scenario('a guest who submits the payment form again gets the order', async (visit) => {
  const page = await visit(noScript);
  await add(page, mug);
  await follow(page, 'Check out');
  await enterDelivery(page);
  const second = await page.context().newPage();
  await second.goto('/pay');
  await pay(page, 1890);
  await reloadUntilOrdered(page);
  await expectOrder(page, 1890);
  const payments = stripe.intents.size;
  await pay(second, 1890);
  await see(second, 'Thank you!');
  assert.deepEqual([second.url(), stripe.intents.size], [page.url(), payments]);
});

scenario('logout on a shared browser', async (visit) => {
  const page = await visit();
  await fill(page, teapot);
  await logIn(page, 'Grace');
  await goToPayment(page, { email: 'grace@shop.test' });
  const forgotten = await page.context().newPage();
  await forgotten.goto('/pay');
  await hydrated(forgotten);
  await see(forgotten, 'grace@shop.test');

  await press(page, 'Log out');
  for (const tab of [page, forgotten]) await badge(tab, 0);
  await see(forgotten, 'Your cart is empty.');
  await eventually(async () => assert.doesNotMatch(JSON.stringify(await page.context().storageState({ indexedDB: true })), /grace@|Linden|TEAPOT/));
  await page.goBack();
  await see(page, 'Your cart is empty.');

  await page.goto('/login');
  await look(page, 'login');
  await page.goto('/');
  await fill(page, sencha);
  await logIn(page, 'Linus');
  await badge(page, 1);
  assert.doesNotMatch(await page.innerText('main'), /teapot/);
  await press(page, 'Log out');
  await logIn(page, 'Grace');
  await see(page, teapot);
  await badge(page, 1);
});

scenario('the stock limit rejects an add', async (visit) => {
  const page = await visit();
  await fill(page, kettle, kettle);
  await add(page, kettle);
  await see(page, 'Sorry, we have only 2 of those.');
  await badge(page, 2);
});

scenario('the last unit and a single-use code are sold once', async (visit) => {
  await changeProduct('HONEY', '--stock', '1');
  // Without JavaScript, a payment page cannot learn of another shopper's purchase before its form is sent.
  const reachPayment = async (/** @type {string} */ title, /** @type {string=} */ code) => {
    const page = await visit(noScript);
    await add(page, title);
    await page.waitForURL('/cart');
    if (code) {
      await page.getByPlaceholder('Discount code').fill(code);
      await press(page, 'Apply');
      await see(page, 'First cup, 20% off');
    }
    await follow(page, 'Check out');
    await enterDelivery(page);
    return page;
  };
  const leaver = await reachPayment(honey);
  const buyer = await reachPayment(honey, 'FIRSTCUP');
  const latecomer = await reachPayment(honey);
  const codeUser = await reachPayment(mug, 'firstcup');

  await pay(leaver, 1240, 'Needs 3-D Secure');
  await see(leaver, 'Approve €12.40?');
  const abandoned = latestIntent();
  await pay(buyer, 1090); // 7.50 − 1.50 + 4.90
  await see(buyer.getByRole('alert'), /Heather honey: .* try again in a few minutes/);
  assert.equal(latestIntent(), abandoned);
  await look(buyer, 'try-again');
  const visitor = await visit(noScript);
  await eventually(async () => {
    await visitor.goto('/');
    assert.match(await visitor.locator('.products').innerText(), /Others are paying/);
  });
  await look(visitor, 'in-payment');

  // The nodes would send this event only after an hour.
  await sendWebhook('checkout.expired', await readCheckout(abandoned.metadata.checkout_id));
  assert.equal(abandoned.status, 'canceled');
  await pay(buyer, 1090);
  await reloadUntilOrdered(buyer);
  const checkout = await expectOrder(buyer, 1090);
  await sendWebhook('checkout.completed', checkout); // A repeated event must not book the unit again.
  assert.match((await changeProduct('HONEY')).stdout, /stock: 0, booked: 1\b/);

  const payments = stripe.intents.size;
  await pay(latecomer, 1240);
  await see(latecomer.getByRole('alert'), 'Heather honey: Sorry, that is sold out.');
  await look(latecomer, 'sold-out');
  await pay(codeUser, 1610);
  await see(codeUser.getByRole('alert'), 'The code firstcup has already been used.');
  assert.equal(stripe.intents.size, payments);
});

scenario('every form works without JavaScript', async (visit) => {
  const page = await visit(noScript);
  for (const title of [sencha, kettle]) {
    await page.goto('/');
    await add(page, title);
    await page.waitForURL('/cart');
  }
  await press(page, `One more: ${kettle}`);
  await badge(page, 3);
  await press(page, `One more: ${kettle}`);
  await see(page, 'Sorry, we have only 2 of those.');
  await press(page, `One less: ${kettle}`);
  await badge(page, 2);
  await press(page, `Remove ${sencha}`);
  await badge(page, 1);
  for (const [code, result] of [['WINTER', 'The code WINTER gives no discount.'], ['WELCOME10', '-€8.90']]) {
    await page.getByPlaceholder('Discount code').fill(code);
    await press(page, 'Apply');
    await see(page, result);
  }
  await press(page, 'Remove the code WINTER');
  await page.getByText('WINTER').first().waitFor({ state: 'detached' });
  await logIn(page, 'Edsger');
  await follow(page, 'Check out');
  await enterDelivery(page);
  await pay(page, 8500, 'Is declined');
  await see(page, 'Your card was declined.');
  await pay(page, 8500, 'Needs 3-D Secure');
  await press(page, 'Approve');
  await expectOrder(page, 8500);
  await press(page, 'Log out');
  await see(page, 'Only 1 left');
});

scenario("Stripe's webhook completes the order of a shopper who never returns", async (visit) => {
  const page = await visit();
  await fill(page, mug);
  await goToPayment(page);
  await pay(page, 1890, 'Needs 3-D Secure');
  await see(page, 'Approve €18.90?');
  const approved = await page.request.post(page.url(), { form: { approve: '' }, maxRedirects: 0 });
  const order = new URL(approved.headers().location).pathname;
  await eventually(async () => assert.equal((await readCheckout(order.split('/')[2])).state, 'completed'));
  await page.goto(order);
  await expectOrder(page, 1890);
});

scenario('a reminder link opens the cart on another device', async (visit) => {
  const link = await eventually(() => /Reminder for forgetful@shop\.test: .* (http\S+)/.exec(shop.log)[1], 120_000);
  const page = await visit();
  await page.goto(link);
  await badge(page, 0);
  await look(page, 'reminder');
  await press(page, 'Open my cart');
  await see(page, teapot);
  await badge(page, 1);
});

scenario('a node is killed in the middle of a payment', async (visit) => {
  const [page, other] = [await visit(), await visit()];
  await fill(page, mug, teapot);
  await fill(other, sencha);
  await goToPayment(page);
  await pay(page, 5790, 'Needs 3-D Secure');
  await see(page, 'Approve €57.90?');
  process.kill(nodes.shift(), 'SIGKILL'); // The shop prefers the first node.
  await Promise.all([press(page, 'Approve'), add(other, sencha)]);
  await expectOrder(page, 5790);
  await saved(other, 2);
  await goToPayment(other);
  await pay(other, 2990);
  await expectOrder(other, 2990);
});

scenario('with cartd stopped, pages render within 3 s and say that the cart is unavailable', async (visit, t) => {
  const page = await visit();
  await fill(page, mug);
  const plain = await visit({ ...noScript, storageState: { cookies: await page.context().cookies(), origins: [] } });

  // Frozen nodes accept connections and never respond. Dead nodes refuse them.
  for (const signal of ['SIGSTOP', 'SIGKILL']) {
    for (const pid of nodes) process.kill(pid, signal);
    const times = await Promise.all(['/', '/cart', '/checkout', '/pay', '/login', '/reminder/code', `/orders/${'A'.repeat(22)}`].map((path) =>
      eventually(async () => { // Other tests may be loading the machine.
        const start = performance.now();
        const response = await plain.request.get(path);
        assert.match(await response.text(), /The cart is unavailable right now/, path);
        const time = Math.round(performance.now() - start);
        assert.ok(response.ok() && time < 3000, `${path}: status ${response.status()} after ${time} ms`);
        return time;
      })));
    t.diagnostic(`${signal}: the slowest page took ${Math.max(...times)} ms`);
  }

  await plain.goto('/cart');
  await see(plain, 'The cart is unavailable right now.');
  await plain.goto('/');
  await add(plain, mug);
  await see(plain.getByRole('alert'), 'The cart is unavailable.');

  await page.goto('/cart');
  await see(page, mug); // from the browser's own copy
  await see(page, 'The cart is unavailable right now.');
  await look(page, 'unavailable');
});
