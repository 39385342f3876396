// Tests how /cartd.js starts, and how it copes with old browsers, a stalled store and a shop's styles.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { after } from 'node:test';
import { checkAccessibility, eventually, inBrowser } from './harness.js';
import {
  button, cartOf, desktop, expectCount, expectInView, expectTotal, field, jwtFor, node, open, panel, script, shopDir, smallPhone, withDrawer, withInline,
} from './static.js';

const backgroundOf = (locator) => locator.evaluate((element) => getComputedStyle(element).backgroundColor);

async function addMug(page) {
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€14.00');
}

/** The example's Content Security Policy allows only the node's script. */
const withOtherScripts = { ...desktop, bypassCSP: true };

const redirector = createServer((_, response) => response.writeHead(302, { Location: `${node}/cartd.js`, 'Access-Control-Allow-Origin': '*' }).end());
await once(redirector.listen(0, '127.0.0.1'), 'listening');
after(() => redirector.close().closeAllConnections());

inBrowser('the script starts behind a redirect', withOtherScripts, async (page) => {
  await open(page, withDrawer, { head: script.replace(`${node}/cartd.js`, `http://127.0.0.1:${redirector.address().port}/latest`) });
  await addMug(page);
});

inBrowser('the script does not take the tag of a module that imports it for its own', withOtherScripts, async (page) => {
  writeFileSync(`${shopDir}/public/own.js`, `import { cart, defineElements } from '${node}/cartd.js';
    Promise.resolve(cart).then(() => defineElements({ url: '${node}', currency: 'EUR' }));`);
  await open(page, withDrawer, { head: '<script type="module" src="/own.js" data-currency="USD"></script>' });
  await addMug(page);
});

for (const [colors, styles] of Object.entries({ default: '', custom: '<link rel="stylesheet" href="/style.css">' })) {
  inBrowser(`the cart is readable without light-dark() and :has(), with ${colors} colors`, smallPhone, async (page) => {
    await page.route(/(cartd\.js|style\.css)$/, async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, body: (await response.text()).replace(/(light-dark|:has)\(/g, '$1-unknown(') });
    });
    await open(page, withDrawer.replace('checkout-url', 'fields="auto" checkout-url'), { head: styles + script });
    await addMug(page);
    await button(page, 'Check out').click();
    await button(page, 'Continue to payment').click();
    await page.locator('[part~=input-error]').first().waitFor();
    for (const opaque of [panel(page), button(page, 'Continue to payment')]) assert.doesNotMatch(await backgroundOf(opaque), /^rgba/);
    await checkAccessibility(page, `old-browser-${colors}`);
  });
}

for (const [shape, body] of Object.entries({ drawer: withDrawer, inline: withInline })) {
  inBrowser(`${shape}: the order bar follows a styled footer, unless it is styled itself`, smallPhone, async (page) => {
    const style = async (css) => page.evaluate(async (css) => void document.adoptedStyleSheets.push(await new CSSStyleSheet().replace(css)), css);
    await open(page, body.replace('checkout-url', 'fields="auto" checkout-url'));
    await addMug(page);
    if (shape === 'drawer') await button(page, 'Check out').click();
    await field(page, 'City').waitFor();
    await style('cartd-cart::part(footer) { background: rgb(20, 40, 30); color: white; padding: .5em }');
    const bar = page.locator('[part=order-bar]');
    assert.equal(await backgroundOf(bar), 'rgb(20, 40, 30)');
    const scrollsSideways = (element) => getComputedStyle(element).overflowX === 'auto' && element.scrollWidth > element.clientWidth;
    assert.equal(await page.locator('.contents').evaluate(scrollsSideways), false);
    await expectInView(button(page, 'Continue to payment'));

    const legend = page.locator('legend').first();
    await legend.evaluate((element) => element.scrollIntoView({ block: 'center' }));
    const before = await legend.screenshot();
    await style('cartd-cart::part(footer) { background: red } cartd-cart::part(order-bar) { background: rgb(0, 0, 90) }');
    assert.ok(before.equals(await legend.screenshot()), "the footer's background covers the form");
    assert.equal(await backgroundOf(bar), 'rgb(0, 0, 90)');
  });
}

/** Opens a tab that keeps a transaction open until it is closed. */
async function blockStore(page) {
  const tab = await page.context().newPage();
  await open(tab, '', { head: '' });
  await tab.evaluate(async () => {
    const { target } = await new Promise((resolve) => (indexedDB.open('keyval-store').onsuccess = resolve));
    const store = target.result.transaction('keyval', 'readwrite').objectStore('keyval');
    const hold = () => (store.get('').onsuccess = hold);
    hold();
    await new Promise((resolve) => (store.get('').onsuccess = resolve));
  });
  return tab;
}

for (const when of ['before', 'after']) {
  inBrowser(`an add waits with a notice if the store stalls ${when} the page loads`, desktop, async (page) => {
    await open(page, `${withInline}<cartd-add sku="SENCHA">Add tea</cartd-add>`);
    await addMug(page);
    const blocker = await blockStore(page);
    if (when === 'before') await page.reload();
    await button(page, 'Add to cart').click();
    const notice = (selector) => page.locator(selector).getByText('Your browser is slow');
    await notice('[sku=MUG]').waitFor();
    await notice('cartd-cart').waitFor();
    assert.equal(await notice('[sku=SENCHA]').count(), 0);
    assert.notEqual(await page.locator('[part=badge]').textContent(), '2', 'an add is shown before it is stored');

    await blocker.close();
    await expectTotal(page, '€28.00');
    await eventually(async () => assert.equal(await notice('main').count(), 0));
  });
}

inBrowser("a customer's page view takes three requests", desktop, async (page) => {
  await open(page, withDrawer, { head: `<meta name="cartd-jwt" content="${jwtFor(randomUUID())}">${script}` });
  await addMug(page);
  const { id } = await cartOf(page);
  const url = page.url();
  await page.goto('about:blank');
  const requests = [];
  page.on('request', (request) => request.url().includes('/v1/') && requests.push(new URL(request.url()).pathname.replace(`/v1/carts/${id}`, 'cart')));
  await Promise.all([page.waitForResponse(/events\?/), page.waitForResponse(`${node}/v1/carts/${id}`), page.goto(url)]);
  await expectCount(page, 1);
  // A quote waits for every read that the page has asked for.
  await page.evaluate(async (node) => (await (await import(`${node}/cartd.js`)).cart).quote(), node);
  assert.deepEqual(requests.sort(), ['cart', 'cart/events', 'cart/events/tickets', 'cart/quote']);
});

// Firefox logs a CORS error for a stream that is closed before its response.
inBrowser("a login closes the guest's stream only once it has connected", { ...desktop, expected: /\b410\b/ }, async (page) => {
  await page.addInitScript(() => {
    globalThis.streams = [];
    globalThis.EventSource = class extends EventSource {
      index = streams.push(this);
    };
  });
  const expectStates = (...states) => eventually(async () => {
    assert.deepEqual(await page.evaluate(() => streams.map(({ readyState }) => ['connecting', 'open', 'closed'][readyState])), states);
  });
  let held;
  await page.route(/events\?/, (route) => (held ? route.continue() : void (held = route)));
  await open(page, withDrawer, { head: `<meta name="cartd-jwt">${script}` });
  await addMug(page);
  await expectStates('connecting');
  await page.locator('[name=cartd-jwt]').evaluate((tag, jwt) => (tag.content = jwt), jwtFor(randomUUID()));
  await expectStates('connecting', 'open');
  await held.fulfill({ contentType: 'text/event-stream', body: 'retry: 600000\n\n' });
  await expectStates('closed', 'open');
});
