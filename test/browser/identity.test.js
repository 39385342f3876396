// Tests logins and logouts in several tabs and on two devices. SEEDS=N runs more random sequences, and SEED=N replays one.
import assert from 'node:assert/strict';
import { createHash, randomUUID } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { checkBackButton, playwrightDriver } from './back-button.js';
import { checkAccessibility, defaultTimeout, eventually, inBrowser, server } from './harness.js';
import { expectText } from './shop.js';
import { button, cartOf, desktop, expectCount, expectTotal, field, jwtFor, node, open, panel, script, shopDir, withDrawer, withInline } from './static.js';

// A request for the previous cart can be in flight during a login or logout.
const options = { ...desktop, expected: /\b(401|404|410)\b.*\/v1\// };

const loginTag = (jwt) => (jwt ? `<meta name="cartd-jwt" content="${jwt}">` : '');

/** Replaces the tag in the body and leaves the head alone, as htmx does. */
const swapTag = (page, content = '') => page.evaluate((content) => {
  document.querySelector('body meta')?.remove();
  document.body.append(Object.assign(document.createElement('meta'), { name: 'cartd-jwt', content }));
}, content);

/** Playwright keeps all tabs visible, so this tells only the page's scripts otherwise. */
const setHidden = (page, value) => page.evaluate((value) => {
  Object.defineProperty(document, 'hidden', { value, configurable: true });
  document.dispatchEvent(new Event('visibilitychange', { bubbles: true }));
}, value);

/** Creates a customer whose cart has an email. */
async function newCustomer({ request }) {
  const id = randomUUID();
  const email = `${id}@shop.example`;
  const headers = { Authorization: `Bearer ${jwtFor(id)}` };
  const read = async () => (await request.get(`${node}/v1/me/cart?currency=EUR`, { headers })).json();
  assert.ok((await request.patch(`${node}/v1/carts/${(await read()).id}`, { headers, data: { email } })).ok());
  return { id, email, read, lines: new Map() };
}

/** Returns what a tab shows, and the state of its client. */
const viewOf = (page) => page.evaluate(async (node) => {
  const { current, pending } = await (await import(`${node}/cartd.js`)).cart;
  const find = (host, selector) => document.querySelector(host).shadowRoot.querySelector(selector);
  const units = Number(find('cartd-count', '[part=badge]').textContent);
  return { units, email: find('cartd-cart', '[name=email]')?.value ?? '', customer: current.customer_id ?? '', pending: pending.length };
}, node);

/** Returns the lines and the total on screen, and the saved lines. With `press`, it presses the button at once if there is a total. */
const screenOf = (page, press = false) => page.locator('cartd-cart').evaluate(({ shadowRoot: root }, press) => {
  const describe = (line) => [line.querySelector('input').value, ...['title', 'price'].map((part) => line.querySelector(`[part=${part}]`).textContent)].join(' ').trim();
  const lines = (saved) => [...root.querySelectorAll('[part=line]')].filter((line) => !!line.closest('[part=saved]') === saved).map(describe).sort();
  const screen = { lines: lines(false), saved: lines(true), total: root.querySelector('[aria-busy=false] [part=total] .price')?.textContent };
  if (press && screen.total) root.querySelector('[part=button]').click();
  return screen;
}, press);

const euros = (amount) => `€${(amount / 100).toFixed(2)}`;

/** Waits until a tab has stored its adds, so that it can be left. A page's writes happen in order. */
const addsStored = (page) => page.locator('cartd-count').evaluate(async ({ model }) => {
  const client = await model.opened;
  await model.login.switching;
  await client.discard('none');
});

/** The products of the random test, which it adds to the products file. Their titles are their SKUs. */
const ebooks = ['EBOOK-A', 'EBOOK-B', 'EBOOK-C'];
const prices = Object.fromEntries(ebooks.map((sku) => [sku, 0]));

/** Changes prices, and waits until the node has them. */
async function setPrices({ request }, changes) {
  const path = `${shopDir}/products.csv`;
  Object.assign(prices, changes);
  const others = readFileSync(path, 'utf8').replace(/^EBOOK.*\n/gm, '');
  writeFileSync(`${path}.new`, others + ebooks.map((sku) => `${sku},${sku},${prices[sku] / 100},EUR,,,,,\n`).join(''));
  renameSync(`${path}.new`, path);
  await eventually(async () => {
    const response = await request.post(`${node}/v1/carts`, { data: { currency: 'EUR', line_items: ebooks.map((sku) => ({ sku })) } });
    assert.deepEqual(Object.fromEntries((await response.json()).line_items.map(({ sku, unit_price }) => [sku, unit_price.amount])), prices);
  });
}

const ebookShop = `${ebooks.map((sku) => `<cartd-add sku="${sku}">${sku}</cartd-add>`).join('')}<cartd-count></cartd-count>
  <cartd-cart inline checkout-url="/pay" fields="email?" saved-for-later></cartd-cart>`;

/** Applies the rule of an add or a login to a map of lines: quantities add up, unless only one of the two is saved. */
function combine(lines, sku, { quantity, saved }) {
  const old = lines.get(sku) ?? { quantity: 0, saved };
  lines.set(sku, old.saved === saved ? { quantity: old.quantity + quantity, saved } : { quantity: Math.max(old.quantity, quantity), saved: false });
}

const unitsOf = (lines) => [...lines.values()].reduce((sum, { quantity, saved }) => sum + (saved ? 0 : quantity), 0);

/**
 * Presses the button until it opens a checkout, and returns that with the screen at the last press. An earlier press may only
 * bring the prices up to date.
 */
async function openCheckout(tab, jwt) {
  let posted;
  await tab.route('**/pay', (route) => {
    posted = route.request().postDataJSON();
    return route.abort('aborted'); // The page stays. After a 204, Playwright would keep waiting for the navigation.
  }, { times: 1 });
  const cart = tab.locator('cartd-cart');
  let screen;
  let paying;
  for (let presses = 0; !paying; presses++) {
    assert.ok(presses < 4, 'the button opens no checkout');
    screen = await eventually(async () => {
      const shown = await screenOf(tab, true);
      assert.ok(shown.total);
      return shown;
    });
    paying = await eventually(async () => {
      const busy = await cart.evaluate(({ model }) => model.paying);
      assert.ok(posted || !busy);
      return busy;
    });
  }
  await tab.evaluate(() => dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }))); // The shopper comes back.
  const headers = jwt ? { Authorization: `Bearer ${jwt}` } : { 'Cart-Token': posted.cart_token };
  return { screen, checkout: await (await tab.request.get(`${node}/v1/checkouts/${posted.checkout_id}`, { headers })).json() };
}

async function playSequence(page, seed, phone) {
  let draws = 0;
  const pick = (list) => list[createHash('sha256').update(`${seed} ${draws++}`).digest().readUInt32BE() % list.length];
  await setPrices(page, { 'EBOOK-A': 100, 'EBOOK-B': 1000, 'EBOOK-C': 2500 });
  const customers = [await newCustomer(page), await newCustomer(page)];
  const guest = { id: '', email: '', lines: new Map() };
  let shopper = guest;
  const jwt = () => shopper.id && jwtFor(shopper.id);
  const load = (tab) => open(tab, ebookShop, { head: script + loginTag(jwt()) });
  const tabs = [page, await page.context().newPage(), await page.context().newPage()];
  for (const tab of tabs) await load(tab);

  const history = [];
  /** Waits until the tabs agree, and checks that one of them buys what it shows. Only visible tabs learn of another device. */
  const settled = async () => {
    const { id, lines, email } = shopper;
    const units = unitsOf(lines);
    for (const tab of tabs) await setHidden(tab, false);
    const saved = [...lines].filter(([, line]) => line.saved).map(([sku, { quantity }]) => `${quantity} ${sku}`).sort();
    const want = { units, email: units ? email : '', customer: id, pending: 0, saved };
    await eventually(async () => {
      const views = await Promise.all(tabs.map(async (tab) => ({ ...(await viewOf(tab)), saved: (await screenOf(tab)).saved })));
      assert.deepEqual({ history, views }, { history, views: [want, want, want] });
    });
    if (!units) return;

    const { screen, checkout } = await openCheckout(pick(tabs), jwt());
    const bought = [...lines].filter(([, line]) => !line.saved).map(([sku, { quantity }]) => ({ sku, quantity, subtotal: { amount: quantity * prices[sku] } }));
    const describe = (items) => items.map(({ sku, quantity, subtotal }) => `${quantity} ${sku} ${euros(subtotal.amount)}`).sort();
    assert.deepEqual({ history, ...screen }, { history, lines: describe(checkout.line_items), saved, total: euros(checkout.total.amount) });
    assert.deepEqual(screen.lines, describe(bought), `${history}`);
  };
  /** The first product is never saved, so its adds commute with a login, and need not wait for one. */
  const add = async (tab, { lines } = shopper, sku = ebooks[0]) => {
    await button(tab, sku).dispatchEvent('click');
    await addsStored(tab);
    combine(lines, sku, { quantity: 1, saved: false });
  };
  const loggedIn = (tab, { id } = shopper) => eventually(async () => {
    const { customer, pending } = await viewOf(tab);
    assert.deepEqual({ history, customer, pending }, { history, customer: id, pending: 0 });
  });
  /** Adds one of the other products, and often saves it for later. */
  const addOrSave = async (tab, owner = shopper) => {
    const sku = pick(ebooks.slice(1));
    const saves = pick([true, false]);
    history.push(`${sku}${saves ? ' saved' : ''}`);
    await loggedIn(tab, owner);
    await add(tab, owner, sku);
    await loggedIn(tab, owner);
    if (!saves) return;
    await button(tab, `Save for later: ${sku}`).dispatchEvent('click');
    await button(tab, `Move to cart: ${sku}`).waitFor();
    owner.lines.get(sku).saved = true;
  };
  const usePhone = async (tab) => {
    const owner = shopper === guest ? pick(customers) : shopper;
    history.push(`as ${customers.indexOf(owner)}`);
    await loggedIn(tab);
    await open(phone, ebookShop, { head: script + loginTag(jwtFor(owner.id)) });
    await addOrSave(phone, owner);
    await settled();
  };
  const changePrice = async () => {
    const sku = pick(ebooks);
    await setPrices(page, { [sku]: prices[sku] + pick([-5, 10]) });
    await settled();
  };
  const changeLogin = async (tab) => {
    // A logout rejects the customer's unsaved changes, whereas a login takes the guest's along.
    if (shopper !== guest) await settled();
    const previous = shopper;
    shopper = pick([guest, guest, ...customers].filter((other) => other !== previous));
    for (const [sku, line] of guest.lines) combine(shopper.lines, sku, line);
    guest.lines.clear();
    history.push(`as ${customers.indexOf(shopper)}`);
    await (pick([true, false]) ? swapTag(tab, jwt()) : load(tab));
    await add(tab);
    if (previous !== guest) await settled();
  };

  for (let step = 0; step < 20; step++) {
    const tab = pick(tabs);
    const action = pick([add, add, addOrSave, addOrSave, addOrSave, load, changeLogin, changeLogin, changeLogin, usePhone, changePrice]);
    history.push(`${action.name} in ${tabs.indexOf(tab)}`);
    for (const other of tabs) await setHidden(other, other !== tab && pick([true, true, false]));
    const witness = tabs.find((other) => other !== tab);
    if (action !== add) await eventually(async () => assert.equal((await viewOf(witness)).units, unitsOf(shopper.lines), `${history}`));
    await action(tab);
    for (const { email } of await Promise.all(tabs.map(viewOf))) assert.ok(['', shopper.email].includes(email), `${history}`);
  }
  await settled();
  for (const { read, lines } of customers) {
    const stored = (await read()).line_items.map(({ sku, quantity, metadata }) => [sku, { quantity, saved: metadata?.saved_for_later === 'true' }]);
    assert.deepEqual(new Map(stored), lines, `${history}`);
  }
}

/** Runs `body` with a page on a second device. */
async function withPhone(page, body) {
  const context = await page.context().browser().newContext({ baseURL: server });
  context.setDefaultTimeout(defaultTimeout);
  await body(await context.newPage()).finally(() => context.close());
}

const seeds = process.env.SEED ? [process.env.SEED] : Array(Number(process.env.SEEDS ?? 2)).keys();
for (const seed of seeds) {
  // A checkout is rejected if a price has changed.
  inBrowser(`three tabs share one identity and buy what they show, with seed ${seed}`, { ...options, expected: /\b(401|404|409|410)\b.*\/v1\// }, (page) =>
    withPhone(page, (phone) => playSequence(page, seed, phone)));
}

for (const [when, look] of Object.entries({
  'the drawer opens': (page) => button(page, 'Items in your cart: 0').click(),
  'the tab becomes visible': (page) => setHidden(page, false),
  'it stays on screen': (page) => page.clock.runFor(5000),
})) {
  inBrowser(`a customer's empty cart shows another device's add when ${when}`, options, async (page) => {
    const { id, read } = await newCustomer(page);
    await page.clock.install();
    await open(page, when.includes('stays') ? withInline : withDrawer, { head: script + loginTag(jwtFor(id)) });
    await page.locator('cartd-count').evaluate(async ({ model }) => {
      const client = await model.opened;
      await client.logIn();
      await client.refresh(); // No earlier read is in flight after this.
    });
    await page.request.post(`${node}/v1/carts/${(await read()).id}/line-items`, { headers: { Authorization: `Bearer ${jwtFor(id)}` }, data: { sku: 'MUG' } });
    await look(page);
    await expectCount(page, 1);
  });
}

inBrowser("an add just after a logout is the guest's, even if the store is busy", options, async (page) => {
  await open(page, withInline, { head: script + loginTag(jwtFor(randomUUID())) });
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€14.00');
  await button(page, 'Add to cart').evaluate(async (add, node) => {
    const client = await (await import(`${node}/cartd.js`)).cart;
    for (let writes = 0; writes < 50; writes++) void client.discard('none');
    document.querySelector('meta[name=cartd-jwt]').remove();
    setTimeout(() => add.click());
  }, node);
  await eventually(async () => assert.deepEqual(await viewOf(page), { units: 1, email: '', customer: '', pending: 0 }));
});

inBrowser('a tab that has only followed a login can log out', options, async (page) => {
  await open(page, withInline + '<meta name="cartd-jwt" content="">');
  await cartOf(page);
  const other = await page.context().newPage();
  await open(other, withInline, { head: script + loginTag(jwtFor(randomUUID())) });
  await button(other, 'Add to cart').click();
  await expectTotal(page, '€14.00');
  await swapTag(page);
  for (const tab of [page, other]) await expectCount(tab, 0);
});

inBrowser('an expired login says so, until the page has a new token', options, async (page) => {
  const id = randomUUID();
  await open(page, withInline, { head: script + loginTag(jwtFor(id)) });
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€14.00');
  await swapTag(page, jwtFor(id, -3600));
  await button(page, 'Add to cart').click();
  await expectText(panel(page), /Please log in again\. Reload/);
  assert.doesNotMatch(await panel(page).innerText(), /cannot/);
  await checkAccessibility(page, 'elements-expired');

  await swapTag(page, jwtFor(id));
  await expectTotal(page, '€28.00');
  assert.doesNotMatch(await panel(page).innerText(), /log in/);

  // The logout removes the focused field, which must not save its text for the next guest.
  await field(page, 'Email').pressSequentially('a@b.example');
  await swapTag(page);
  await expectCount(page, 0);
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€14.00');
  assert.equal(await field(page, 'Email').inputValue(), '');
});

inBrowser('the Back button does not undo a login or a logout', options, async (page) => {
  // Unlike the example, a shop may let the browser cache a customer's pages. Files ending in .htm are served as they are.
  const visit = (id) => open(page, withInline, { head: script + loginTag(id && jwtFor(id)), extension: 'htm' });
  for (const next of [randomUUID(), '']) {
    await visit(randomUUID());
    await button(page, 'Add to cart').click();
    await expectTotal(page, '€14.00');
    await visit(next);
    await cartOf(page);
    await page.goBack();
    await expectText(panel(page), next ? /You have logged in on another page/ : /Your cart is empty/);
    await button(page, 'Add to cart').click();
    await eventually(async () => assert.deepEqual(await viewOf(page), { units: next ? 0 : 1, email: '', customer: next, pending: 0 }));
    if (next) await checkAccessibility(page, 'elements-outdated');
  }
});

for (const [kind, extension] of Object.entries({ cached: 'htm', rendered: 'html' })) {
  inBrowser(`after a logout, Back does not restore the customer's input in a ${kind} page`, options, (page) =>
    checkBackButton(playwrightDriver(page, server), extension));
}
