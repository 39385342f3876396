// @ts-check
// Tests the page of `cartd serve --back-office-page`.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { checkAccessibility, eventually, inBrowser } from './harness.js';
import { awaitExpiry, backEnd, click, complete, enterKey, fillCart, keys, search, startPayment } from './office.js';
import { expectText, region } from './shop.js';

/** @import { Page } from 'playwright-core' */

// Signing in and searching make requests that the node rejects.
const desktop = { viewport: { width: 1280, height: 960 }, expected: /Failed to load resource.*\/v1\// };
const phone = { ...desktop, viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
const address = { name: 'Mia Keller', line1: 'Lindenstraße 12', postal_code: '10969', city: 'Berlin', country: 'DE' };

async function signIn(/** @type {Page} */ page, /** @type {string} */ key, fragment = '') {
  await page.goto(`/back-office${fragment}`);
  await enterKey(page, key);
  await page.getByRole('searchbox').waitFor();
}

inBrowser('staff find a guest by email, free her stuck payment and erase her', desktop, async (page) => {
  const email = 'mia+shop@example.com';
  const cart = await fillCart({ email, shipping_address: address });
  const checkout = await startPayment(cart, 'pi_3QxK7a');
  const customerCart = await fillCart({ email }, 'customer-17');
  const dialog = page.getByRole('dialog');
  /** @type {string[]} */
  const urls = [];
  page.on('request', (request) => urls.push(request.url()));

  await signIn(page, keys.support);
  await awaitExpiry(checkout);
  await page.getByRole('link', { name: 'Stuck payments' }).click();
  await expectText(page.getByRole('row', { name: email }), /pi_3QxK7a €70\.90/);
  await search(page, ` ${email.toUpperCase()} `);
  await expectText(region(page, 'Personal data'), /needs a key with the admin scope/);
  assert.doesNotMatch(page.url(), /example/i);

  await region(page, 'Carts').getByRole('link', { name: cart.slice(0, 8) }).click();
  await expectText(region(page, 'Lines'), /Enamel mug MUG · color: blue 2 €14\.00 €28\.00/);
  await expectText(region(page, 'Why these quantities'), /blue The quantity is 2/);
  await expectText(region(page, 'Ordering'), /A payment is stuck, so no other can start\. It is for €70\.90/);
  await page.getByRole('row', { name: 'Stuck' }).waitFor();
  await checkAccessibility(page, 'office-cart');
  await page.getByRole('row', { name: 'Stuck' }).getByRole('link').click();
  await expectText(region(page, 'Lines'), /Standard shipping €4\.90 Total €70\.90/);
  await expectText(region(page, 'Shopper'), /Lindenstraße 12/);
  await expectText(region(page, 'Holds'), /stock:TEAPOT 1 40/);
  assert.equal(await region(page, 'Private metadata').count(), 0);
  await checkAccessibility(page, 'office-checkout');

  await click(page, 'Resolve');
  await expectText(dialog, /Reference pi_3QxK7a/);
  const end = dialog.getByRole('button', { name: 'End the payment' });
  assert.ok(await end.isDisabled());
  await dialog.getByLabel('It succeeded').check();
  await expectText(dialog.getByRole('alert'), /Do not end it\..*back end.*can complete the checkout/);
  assert.ok(await end.isDisabled());
  await checkAccessibility(page, 'office-payment');
  await dialog.getByLabel('It was canceled').check();
  await end.click();
  await expectText(region(page, 'Payments'), /pi_3QxK7a.*Failed/);
  const order = await startPayment(cart, 'pi_3QxM2c');
  await complete(order, 'A-1042');
  await search(page, 'pi_3QxK7a');
  await region(page, 'Checkouts').getByRole('link', { name: checkout.slice(0, 8) }).waitFor();

  await click(page, 'Sign out');
  await enterKey(page, keys.admin);
  await expectText(page.getByRole('row', { name: 'A-1042' }), /mia\+shop@example\.com.*€70\.90/);
  await search(page, email);
  const guest = page.getByRole('group', { name: `Guest ${email}` });
  await guest.waitFor();
  await checkAccessibility(page, 'office-search');
  await guest.getByRole('button', { name: 'Export' }).click();
  const [download] = await Promise.all([page.waitForEvent('download'), click(page, 'Download the export')]);
  const exported = readFileSync(await download.path(), 'utf8');
  assert.ok(exported.includes(address.line1) && !exported.includes(customerCart), exported);

  await guest.getByRole('button', { name: 'Erase' }).click();
  await expectText(dialog, /has 1 cart and \d+ checkouts.*Mia Keller/);
  await checkAccessibility(page, 'office-erase');
  await click(page, 'Erase the guest');
  assert.equal((await backEnd('GET', `/v1/carts/${cart}`)).status, 200, 'the guest was erased without a confirmation');
  await dialog.getByLabel('cannot be undone').check();
  await click(page, 'Erase the guest');
  await expectText(page.getByRole('status'), /The guest was erased/);
  await page.getByRole('group', { name: 'Customer customer-17' }).waitFor();
  assert.equal(await guest.count(), 0);
  assert.equal((await backEnd('GET', `/v1/carts/${cart}`)).status, 404);
  assert.doesNotMatch(JSON.stringify(await backEnd('GET', `/v1/checkouts/${order}`)), /example\.com|Lindenstraße/);

  assert.deepEqual(urls.filter((url) => url.includes('cartd_')), []);
  assert.deepEqual(await page.evaluate(() => [localStorage.length, sessionStorage.length, document.cookie]), [0, 0, '']);
});

inBrowser('on a phone, each kind of id finds an order, and a shopper’s text stays text', phone, async (page) => {
  const customer = 'auth0|a/b?c#d%';
  const markup = `<img src=x onerror=alert(1)>${'W'.repeat(60)}`;
  const cart = await fillCart({ note: markup, shipping_address: { ...address, name: markup } }, customer);
  const checkout = await startPayment(cart, 'pi_9');
  await complete(checkout, '#1043');
  const order = region(page, 'Checkouts').getByRole('link', { name: '#1043' });

  await signIn(page, keys.admin);
  for (const query of [cart, checkout, '#1043', 'pi_9', customer]) {
    await search(page, query);
    await order.waitFor();
    assert.equal(await page.getByRole('alert').count(), 0);
  }
  await order.click();
  await expectText(region(page, 'Private metadata'), /risk low/);
  assert.equal(await page.getByText(markup).count(), 2);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, 'the page should not scroll horizontally');
  await checkAccessibility(page, 'office-phone');

  await page.goBack();
  await click(page, 'Erase');
  await page.getByLabel('cannot be undone').check();
  await click(page, 'Erase the customer');
  await page.getByText('Nothing found').waitFor();
  assert.doesNotMatch(JSON.stringify(await backEnd('GET', `/v1/checkouts/${checkout}`)), /onerror|"blue"/);
});

inBrowser('an order is found by its number in any case and by the email as typed, and is headed by that number', desktop, async (page) => {
  const checkout = await startPayment(await fillCart({ email: 'ada@strasse.example' }), 'pi_11');
  await complete(checkout, 'BC-1003');

  await signIn(page, keys.admin);
  await search(page, 'ada@straße.example');
  await expectText(region(page, 'Uncertain matches'), /another person’s.*ada@strasse\.example.*Checkout BC-1003/);
  assert.equal(await region(page, 'Personal data').count(), 0);
  await checkAccessibility(page, 'office-similar-email');

  await search(page, 'bc-1003');
  await region(page, 'Checkouts').getByRole('link', { name: 'BC-1003' }).click();
  await page.getByRole('heading', { name: 'Order BC-1003', level: 1 }).waitFor();
  assert.equal(await page.title(), 'Order BC-1003 · cartd');
  await page.getByText(`Checkout ${checkout}`).waitFor();
  await checkAccessibility(page, 'office-order');
});

/** Sells blue mugs to a new guest, and opens the dialog that erases her. It returns the checkout's id. */
async function startErasure(/** @type {Page} */ page, /** @type {string} */ name) {
  const checkout = await startPayment(await fillCart({ email: `${name}@example.com` }), `pi_${name}`);
  await complete(checkout, `A-${name}`);

  await signIn(page, keys.admin);
  await search(page, `${name}@example.com`);
  await click(page, 'Erase');
  await page.getByLabel('cannot be undone').check();
  return checkout;
}

inBrowser('an erasure keeps line options if its checkbox is cleared', phone, async (page) => {
  const checkout = await startErasure(page, 'kai');
  assert.ok(await page.getByLabel('Also erase line options').isChecked());
  await checkAccessibility(page, 'office-erase-options');

  await page.getByLabel('Also erase line options').uncheck();
  await click(page, 'Erase the guest');
  await expectText(page.getByRole('status'), /The guest was erased.*other systems\.\s*$/);
  assert.match(JSON.stringify(await backEnd('GET', `/v1/checkouts/${checkout}`)), /"blue"/);
});

inBrowser('an erasure says that a node of an older release has kept line options', desktop, async (page) => {
  await page.route('**/v1/guests?*', async (route) => {
    if (route.request().method() !== 'DELETE') return route.fallback();
    const response = await route.fetch({ url: `${route.request().url()}&erase_options=false` });
    const headers = response.headers();
    delete headers['cart-options-erased'];
    return route.fulfill({ response, headers });
  });
  const checkout = await startErasure(page, 'noor');

  await click(page, 'Erase the guest');
  await expectText(page.getByRole('status'), new RegExp(`Line options were not erased.*${checkout}`));
  await checkAccessibility(page, 'office-older-node');
});

inBrowser('an erasure names the checkout that keeps its line options', desktop, async (page) => {
  const checkout = await startPayment(await fillCart({ email: 'ines@example.com' }), 'pi_10');

  await signIn(page, keys.admin);
  await search(page, 'ines@example.com');
  await click(page, 'Erase');
  await page.getByLabel('cannot be undone').check();
  await click(page, 'Erase the guest');
  await expectText(page.getByRole('status'), new RegExp(`keep their line options.*${checkout}`));
  await checkAccessibility(page, 'office-kept-options');

  await complete(checkout, 'A-1044');
  await search(page, checkout);
  await region(page, 'Checkouts').getByRole('link', { name: 'A-1044' }).click();
  await region(page, 'Shopper').waitFor();
  await click(page, 'Erase…');
  await page.getByLabel('cannot be undone').check();
  await click(page, 'Erase the checkout');
  await expectText(page.getByRole('status'), /The checkout was erased/);
  assert.doesNotMatch(JSON.stringify(await backEnd('GET', `/v1/checkouts/${checkout}`)), /"blue"/);
});

inBrowser('a cart that was merged at a login is not offered for a guest’s erasure', desktop, async (page) => {
  const cart = await fillCart({ email: 'li@example.com' });
  const { body: { token } } = await backEnd('POST', `/v1/carts/${cart}/tokens`);
  await backEnd('POST', '/v1/me/cart/merge', { cart_id: cart, token }, { 'Cart-Customer': 'li' });

  await signIn(page, keys.admin);
  await search(page, 'li@example.com');
  await page.getByRole('group', { name: 'Customer li' }).waitFor();
  assert.equal(await page.getByRole('group', { name: 'Guest li@example.com' }).count(), 0);
});

async function confirmErasure(/** @type {Page} */ page, /** @type {string} */ kind) {
  await page.getByLabel('cannot be undone').check();
  await click(page, `Erase the ${kind}`);
}

for (const [size, device] of Object.entries({ desktop, phone })) {
  inBrowser(`an erasure shows its preview again if the guest has ordered meanwhile, on a ${size}`, device, async (page) => {
    const email = `late-${size}@example.com`;
    const cart = await fillCart({ email, shipping_address: address });
    await signIn(page, keys.admin);
    await search(page, email);
    await click(page, 'Erase…');
    await expectText(page.getByRole('dialog'), /has 1 cart and 0 checkouts/);
    const checkout = await startPayment(cart, `pi_late_${size}`);
    await complete(checkout, `A-late-${size}`);

    await confirmErasure(page, 'guest');
    await expectText(page.getByRole('dialog'), /nothing was erased.*has 1 cart and 1 checkout/);
    assert.equal((await backEnd('GET', `/v1/checkouts/${checkout}`)).body.email, email);
    assert.equal(await page.getByLabel('cannot be undone').isChecked(), false);
    await checkAccessibility(page, `office-changed-${size}`);
    await confirmErasure(page, 'guest');
    await expectText(page.getByRole('status'), /The guest was erased/);
  });

  inBrowser(`the preview shows that a customer has used another email, on a ${size}`, device, async (page) => {
    const customer = `two-emails-${size}`;
    await complete(await startPayment(await fillCart({ email: `aunt-${size}@example.com` }, customer), `pi_aunt_${size}`), `A-aunt-${size}`);
    await fillCart({ email: 'own@example.com' }, customer);
    await signIn(page, keys.admin);
    await search(page, `aunt-${size}@example.com`);
    await click(page, 'Erase…');
    await expectText(page.getByRole('dialog'), /has used 2 emails.*own@example\.com.*aunt-/);
    await checkAccessibility(page, `office-two-emails-${size}`);
  });
}

inBrowser('a checkout that was paid while its erasure was being confirmed is shown again', desktop, async (page) => {
  const checkout = await startPayment(await fillCart({ email: 'racing@example.com' }), 'pi_racing');
  await signIn(page, keys.admin, `#checkout/${checkout}`);
  await click(page, 'Erase…');
  await complete(checkout, 'A-racing');
  await confirmErasure(page, 'checkout');
  await expectText(page.getByRole('status'), /nothing was erased/);
  await expectText(region(page, 'Shopper'), /racing@example\.com/);
});

inBrowser('Back shows no search from before a sign-out', desktop, async (page) => {
  await signIn(page, keys.support);
  await search(page, 'secret@example.com');
  await page.getByText('Nothing found').waitFor();
  await click(page, 'Sign out');
  await page.goBack();
  await enterKey(page, keys.support);
  await page.getByRole('heading', { name: 'Recent orders' }).waitFor();
  assert.equal(await page.getByRole('searchbox').inputValue(), '');
});

inBrowser('an order’s page says that it is checking the delivery, and its labels fit large text', phone, async (page) => {
  const checkout = await startPayment(await fillCart({}), 'pi_large');
  await complete(checkout, 'A-large');
  await page.route('**/v1/tasks?*', () => {});
  await signIn(page, keys.support, `#checkout/${checkout}`);
  await page.getByText('Checking whether the shop has received this order').waitFor();

  const label = region(page, 'Shopper').getByText('Customer');
  await page.locator('body').evaluate((body) => (body.style.fontSize = '28px'));
  assert.equal(await label.evaluate((element) => element.getClientRects().length), 1);
  await checkAccessibility(page, 'office-large-text-phone');
});

inBrowser('the preview and the erasure of a merged id name the id that keeps its email', desktop, async (page) => {
  await fillCart({ email: 'omar@example.com' }, 'omar-old');
  await backEnd('POST', `/v1/customers/${encodeURIComponent('auth0|<b>omar')}/merge`, { from_customer_id: 'omar-old' });
  const notice = /merged into “auth0\|<b>omar”/;

  await signIn(page, keys.admin);
  await search(page, 'omar@example.com');
  await page.getByRole('group', { name: 'Customer omar-old' }).getByRole('button', { name: 'Erase' }).click();
  await expectText(page.getByRole('note', { name: 'Merged into another id' }), notice);
  await checkAccessibility(page, 'office-merged');
  await page.getByLabel('cannot be undone').check();
  await click(page, 'Erase the customer');
  await expectText(page.getByRole('status'), notice);
});

inBrowser('the preview of an erasure lists an uncertain order, which staff can erase by itself', desktop, async (page) => {
  const cart = await fillCart({ shipping_address: address });
  const uncertain = await startPayment(cart, 'pi_11');
  await complete(uncertain, 'A-1050');
  await backEnd('PATCH', `/v1/carts/${cart}`, { email: 'noor@xn--mller-kva.example' });
  await page.route('**/v1/guests?email=*', async (route) => { // this node has no webhook
    if (route.request().method() !== 'GET') return route.continue();
    const response = await route.fetch();
    return route.fulfill({ response, json: { ...(await response.json()), undelivered_checkout_ids: [uncertain] } });
  });

  await signIn(page, keys.admin);
  await search(page, 'noor@müller.example');
  await click(page, 'Erase');
  await expectText(page.getByRole('group', { name: 'Undelivered orders' }), /has not received these paid orders/);
  await checkAccessibility(page, 'office-uncertain');
  await page.getByRole('group', { name: 'Uncertain owner' }).getByRole('link', { name: uncertain }).click();
  await expectText(region(page, 'Shopper'), /Lindenstraße 12/);
  await click(page, 'Erase…');
  await page.getByLabel('cannot be undone').check();
  await click(page, 'Erase the checkout');
  await expectText(page.getByRole('status'), /The checkout was erased/);
  assert.doesNotMatch(JSON.stringify(await backEnd('GET', `/v1/checkouts/${uncertain}`)), /Lindenstraße/);
});

inBrowser('the preview of an erasure lists an unpaid checkout with the guest’s address', desktop, async (page) => {
  const cart = await fillCart({ shipping_address: address });
  const { context } = await backEnd('GET', `/v1/carts/${cart}`);
  const { body: unpaid } = await backEnd('POST', `/v1/carts/${cart}/checkout`, undefined, { 'Cart-Context': context });
  await backEnd('PATCH', `/v1/carts/${cart}`, { email: 'rosa@example.com' });
  await complete(await startPayment(cart, 'pi_12'), 'A-1051');

  await signIn(page, keys.admin);
  await search(page, 'rosa@example.com');
  await click(page, 'Erase');
  await page.getByRole('group', { name: 'Same address' }).getByRole('link', { name: unpaid.id }).waitFor();
  await checkAccessibility(page, 'office-same-address');
  await page.getByLabel('cannot be undone').check();
  await click(page, 'Erase the guest');
  await expectText(page.getByRole('status'), /The guest was erased\./);
  assert.doesNotMatch(JSON.stringify(await backEnd('GET', `/v1/checkouts/${unpaid.id}`)), /Lindenstraße/);
});

/** Checks the notices about regions, with the given status of the erasure. */
async function checkUnsearchedRegions(page, erasureStatus) {
  await fillCart({ email: 'yara@example.com', shipping_address: address });
  await page.route(/\/v1\/(carts|guests)\?email=/, async (route) => { // this node has no other regions
    const response = await route.fetch();
    const status = route.request().method() === 'DELETE' ? erasureStatus : response.status();
    return route.fulfill({ response, status, headers: { ...response.headers(), 'cart-unsearched-regions': 'asia, <b>us</b>' } });
  });
  const notice = /not searched.*: asia, <b>us<\/b>\. Repeat this later/;

  await signIn(page, keys.admin);
  await search(page, 'only-abroad@example.com');
  await expectText(page.getByRole('alert'), notice);
  await search(page, 'yara@example.com');
  await click(page, 'Erase');
  await expectText(page.getByRole('note', { name: 'Regions not searched' }), notice);
  await checkAccessibility(page, 'office-unsearched');
  await page.getByLabel('cannot be undone').check();
  await click(page, 'Erase the guest');
  await expectText(page.getByRole('status'), notice);
  await expectText(page.getByRole('status'), /^The erasure is incomplete\. The records that were found are erased\./);
  await checkAccessibility(page, 'office-unsearched-erased');
}

inBrowser('a guest’s search, preview and erasure name the regions that were not searched', desktop, (page) => checkUnsearchedRegions(page, 409));
inBrowser('a node of 0.12.0 reports an incomplete erasure with 204', desktop, (page) => checkUnsearchedRegions(page, 204));

inBrowser('abandoned carts are paged, and summed by currency', desktop, async (page) => {
  const line = { sku: 'TEA', unit_price: { amount: 500, currency: 'JPY' } };
  await backEnd('POST', '/v1/carts', { currency: 'USD' });
  const saved = { sku: 'POT', unit_price: { amount: 7000, currency: 'JPY' }, metadata: { saved_for_later: 'true' } };
  await backEnd('POST', '/v1/carts', { currency: 'JPY', line_items: [saved] });
  const { body: mixed } = await backEnd('POST', '/v1/carts', { currency: 'JPY', line_items: [line, saved] });
  await Promise.all(Array.from({ length: 100 }, () => backEnd('POST', '/v1/carts', { currency: 'JPY', line_items: [line] })));
  await page.clock.setFixedTime(Date.now() + 48 * 3_600_000);

  await signIn(page, keys.support, '#abandoned');
  await page.getByText('No cart has been idle').waitFor();
  await checkAccessibility(page, 'office-abandoned');
  await page.getByLabel('Idle for').selectOption('1 to 7 days');
  await expectText(page.getByText('carts worth'), /so far$/);
  await click(page, 'Show more');
  await page.getByRole('button', { name: 'Show more' }).waitFor({ state: 'detached' });
  const shown = await page.getByText('¥500', { exact: true }).count(); // A retried request may have created another cart.
  assert.ok(shown >= 101, `only ${shown} carts are listed`);
  await expectText(page.getByText('carts worth'), new RegExp(`¥${(shown * 500).toLocaleString('en')}$`));
  assert.equal(await page.getByText('$0.00').count(), 0, 'an empty cart is listed');
  assert.equal(await page.getByText(/^¥(0|7,[05]00)$/).count(), 0, 'saved lines count');

  await page.locator(`a[href$="${mixed.id}"]`).click();
  await expectText(page.getByRole('region', { name: 'Lines' }), /Subtotal ¥500$/);
  await expectText(page.getByRole('region', { name: 'Saved for later' }), /POT/);
  await checkAccessibility(page, 'office-saved');
});

inBrowser('wrong keys, failed requests and a late sale are explained', desktop, async (page) => {
  const checkout = await startPayment(await fillCart({ email: 'noor@example.com' }), 'pi_late');
  const alert = page.getByRole('alert');
  await page.goto('/back-office');
  await enterKey(page, 'pass word');
  await expectText(alert, /not an API key/);
  await enterKey(page, `cartd_${'A'.repeat(52)}`);
  await expectText(alert, /unknown or has been revoked/);
  await enterKey(page, keys.storefront);
  await expectText(alert, /neither the support nor the admin scope/);
  await checkAccessibility(page, 'office-sign-in');

  await page.route('**/v1/checkouts?*', (route) => route.abort());
  await enterKey(page, keys.support);
  await expectText(alert, /not responding/);
  await search(page, 'noor@example.com');
  await expectText(alert, /The results are incomplete/);
  await expectText(region(page, 'Carts'), /noor@example\.com/);
  await page.unrouteAll();
  await awaitExpiry(checkout);
  await click(page, 'Try again');

  await page.getByRole('row', { name: 'Stuck' }).getByRole('link').click();
  await click(page, 'Resolve');
  await complete(checkout, 'A-1044');
  await page.route('**/fail', (route) => route.fulfill({ status: 503 }), { times: 1 });
  await page.getByLabel('It was canceled').check();
  await click(page, 'End the payment');
  await expectText(page.getByRole('status'), /The payment was not ended\. The checkout is completed/);
  await page.getByRole('heading', { name: 'Order A-1044' }).waitFor();
  assert.equal(await page.getByText('This payment is stuck').count(), 0);
});

inBrowser('closing the dialog of a stuck payment shows that it was completed meanwhile', desktop, async (page) => {
  const checkout = await startPayment(await fillCart({}), 'pi_meanwhile');
  await awaitExpiry(checkout);

  await signIn(page, keys.support, `#checkout/${checkout}`);
  await click(page, 'Resolve');
  await complete(checkout, 'A-1060');
  await click(page, 'Close');
  await page.getByRole('heading', { name: 'Order A-1060' }).waitFor();
});

inBrowser('a search says why each result matched, and offers only the people that it names', desktop, async (page) => {
  await fillCart({ email: 'ada@example.com' }, '4711');
  const order = await startPayment(await fillCart({ email: 'stranger@example.com' }, 'stranger'), 'pi_stranger');
  await complete(order, '4711');
  const people = region(page, 'Personal data');

  await signIn(page, keys.admin);
  await search(page, '4711');
  await people.getByRole('group', { name: 'Customer 4711' }).waitFor();
  assert.equal(await people.getByRole('group').count(), 1, 'the owner of the order is offered for erasure');
  await expectText(people, /Matched by customer id/);
  await expectText(region(page, 'Carts'), /ada@example\.com Customer id/);
  await expectText(region(page, 'Checkouts'), /stranger@example\.com Order id/);
  await checkAccessibility(page, 'office-matched');
  await page.setViewportSize(phone.viewport);
  await checkAccessibility(page, 'office-matched-phone');

  for (const [query, reason] of [['pi_stranger', /Payment reference/], [order, /Checkout id/]]) {
    await search(page, query);
    await expectText(region(page, 'Checkouts'), reason);
    assert.equal(await people.count(), 0);
  }
  await search(page, 'stranger@example.com');
  await expectText(people, /Matched by email.*Customer stranger/);
});

inBrowser('an id in a table finds its record', desktop, async (page) => {
  await fillCart({ email: 'table@example.com' });

  await signIn(page, keys.support);
  await search(page, 'table@example.com');
  await search(page, await region(page, 'Carts').getByRole('link').innerText());
  await expectText(region(page, 'Carts'), /table@example\.com Cart id/);
});

inBrowser('staff erase a guest’s cart on its page, and its order then says so', phone, async (page) => {
  const cart = await fillCart({ email: 'gone@example.com', shipping_address: address });
  const checkout = await startPayment(cart, 'pi_gone');
  await complete(checkout, 'A-1070');

  await signIn(page, keys.admin, `#cart/${cart}`);
  await click(page, 'Erase…');
  await expectText(page.getByRole('dialog'), /all of its checkouts.*A-1070.*gone@example\.com/);
  await checkAccessibility(page, 'office-erase-cart-phone');
  await page.getByLabel('cannot be undone').check();
  await click(page, 'Erase the cart');
  await expectText(page.getByRole('status'), /The cart was erased/);
  assert.equal((await backEnd('GET', `/v1/carts/${cart}`)).status, 404);
  await expectText(region(page, 'Checkouts'), /A-1070 Erased/);

  await region(page, 'Checkouts').getByRole('link', { name: 'A-1070' }).click();
  await expectText(region(page, 'Shopper'), /personal data was erased/);
  assert.doesNotMatch(await region(page, 'Shopper').innerText(), /Guest/);
  await checkAccessibility(page, 'office-erased-phone');
  await region(page, 'Summary').getByRole('link').click();
  await page.getByText('This cart does not exist').waitFor();
  await expectText(region(page, 'Checkouts'), /Erased/);
  assert.equal(await page.getByRole('alert').count(), 0);
  await checkAccessibility(page, 'office-no-cart-phone');
});

inBrowser('the page of a customer’s cart leads to the customer’s erasure', desktop, async (page) => {
  const cart = await fillCart({}, 'owner');

  await signIn(page, keys.admin, `#cart/${cart}`);
  await click(page, 'Erase…');
  await click(page, 'Show the customer');
  await page.getByRole('group', { name: 'Customer owner' }).waitFor();
});

inBrowser('a long order id fits a phone, and leaves the tab’s title at sign-out', phone, async (page) => {
  const order = 'W'.repeat(100);
  const checkout = await startPayment(await fillCart({}), 'pi_long');
  await complete(checkout, order);

  await signIn(page, keys.admin, `#checkout/${checkout}`);
  await page.getByRole('heading', { name: order }).waitFor();
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, 'the page should not scroll horizontally');
  await checkAccessibility(page, 'office-long-order-phone');
  await click(page, 'Sign out');
  await page.getByLabel('API key').waitFor();
  assert.equal(await page.title(), 'Back office · cartd');
});

inBrowser('a shop’s message without a text is shown as a code', desktop, async (page) => {
  const messages = [{ code: 'min_order', severity: 'error', detail: '' }];
  await page.route('**/v1/carts/*/obstacles?*', (route) => route.fulfill({ json: { messages, pending_checkouts: [] } }));

  await signIn(page, keys.support, `#cart/${await fillCart({})}`);
  await expectText(region(page, 'Ordering'), /The shop sent the code min_order without a text\./);
});

inBrowser('staff see that cartd manages a payment', desktop, async (page) => {
  const checkout = await startPayment(await fillCart({}), 'cs_managed');
  await awaitExpiry(checkout);
  const { body } = await backEnd('GET', `/v1/checkouts/${checkout}`);
  await backEnd('POST', `/v1/checkouts/${checkout}/payments/1/fail`); // Other tests count the pending payments.
  await page.route(`**/v1/checkouts/${checkout}`, (route) => route.fulfill({ json: { ...body, payment: { ...body.payment, managed: true } } }));

  await signIn(page, keys.support, `#checkout/${checkout}`);
  await expectText(region(page, 'Payments'), /1 \(managed\) cs_managed/);
  await page.getByText('The shopper can pay again').waitFor();
  await click(page, 'Resolve');
  await page.getByLabel('It succeeded').check();
  await expectText(page.getByRole('dialog'), /keeps trying to cancel it.*payment endpoint reports the payment/);
});

inBrowser('staff watch a limited product sell out, and find the payment that holds it', desktop, async (page) => {
  const sku = '<b>SHOE';
  const row = page.getByRole('row', { name: sku });
  await signIn(page, keys.support, '#limits');
  await expectText(row, /SHOE 2 0 0 2/);
  await startPayment(await fillCart({}), 'pi_other');
  const cart = await fillCart({ email: 'runner@example.com' });
  await backEnd('POST', `/v1/carts/${cart}/line-items`, { sku, quantity: 2 });
  const checkout = await startPayment(cart, 'pi_shoe');
  await expectText(row, /SHOE 2 0 2 in payment 0/);
  await checkAccessibility(page, 'office-limits');

  await click(page, '2 in payment');
  await expectText(page.getByRole('dialog'), /runner@example\.com/);
  await checkAccessibility(page, 'office-limits-payments');
  await page.getByRole('dialog').getByRole('link').click();
  await page.waitForURL(`**/*#checkout/${checkout}`);
  await page.goBack();
  await complete(checkout, 'A-SHOE');
  await expectText(row, /SHOE 2 2 0 Sold out/);

  await page.setViewportSize(phone.viewport);
  await page.getByLabel('SKUs').fill('MUG, CAP');
  await click(page, 'Show');
  await expectText(page.getByRole('row', { name: 'MUG' }), /None/);
  await page.route('**/v1/sales-limits?*', (route) => route.abort());
  await page.getByText('The table is out of date.').waitFor();
  await checkAccessibility(page, 'office-limits-phone');
});

inBrowser('a cart’s page says why the shopper cannot order, and leaves the cart alone', desktop, async (page) => {
  const sku = 'LAMP';
  const ordering = region(page, 'Ordering');
  const [late, first] = [await fillCart({ email: 'late@example.com' }), await fillCart({ email: 'first@example.com' })];
  for (const cart of [late, first]) await backEnd('POST', `/v1/carts/${cart}/line-items`, { sku });
  const before = await backEnd('GET', `/v1/carts/${late}`);
  const lookAgain = async () => {
    await search(page, late);
    await region(page, 'Carts').getByRole('link').click();
  };

  await signIn(page, keys.support, `#cart/${late}`);
  await expectText(ordering, /Nothing stands in the way/);
  const checkout = await startPayment(first, 'pi_lamp');
  await lookAgain();
  await expectText(ordering, /LAMP: Other shoppers are paying for what is left/);
  await checkAccessibility(page, 'office-obstacles');
  await click(page, 'Show the payments');
  await expectText(page.getByRole('dialog'), /first@example\.com/);
  await click(page, 'Close');

  await complete(checkout, 'A-LAMP');
  await page.setViewportSize(phone.viewport);
  await lookAgain();
  await expectText(ordering, /LAMP: The product is sold out\./);
  await checkAccessibility(page, 'office-obstacles-phone');
  assert.deepEqual(await backEnd('GET', `/v1/carts/${late}`), before);

  await page.route('**/v1/carts/*/obstacles?*', (route) => route.abort());
  await lookAgain();
  await expectText(ordering.getByRole('alert'), /not responding/);
  await expectText(region(page, 'Lines'), /Enamel mug/);
});

inBrowser('lines that are saved for later are no obstacle, and nothing to order', desktop, async (page) => {
  const ordering = region(page, 'Ordering');
  const line = { sku: 'VASE', metadata: { saved_for_later: 'true' } };
  const [mixed, buyer] = [await fillCart({}), await fillCart({})];
  await backEnd('POST', `/v1/carts/${mixed}/line-items`, line);
  const { body: onlySaved } = await backEnd('POST', '/v1/carts', { currency: 'EUR', line_items: [{ ...line, sku: 'CAP' }] });
  await backEnd('POST', `/v1/carts/${buyer}/line-items`, { sku: 'VASE' });
  await complete(await startPayment(buyer, 'pi_vase'), 'A-VASE');

  await signIn(page, keys.support, `#cart/${mixed}`);
  await expectText(ordering, /^Ordering Nothing stands in the way of an order\.$/);
  await page.goto(`/back-office#cart/${onlySaved.id}`);
  await expectText(ordering, /^Ordering The cart has only lines that are saved for later\.$/);
  await checkAccessibility(page, 'office-only-saved');
});
