// Tests `cartd-client/react` in Chromium. A server renders the page and serves the cart through the handler's routes.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pipeline, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { app, launchBrowser, quantities, until } from './harness.js';
import { euros, installed, startShop } from './shop-harness.js';

/** Bundles a program that uses the installed package, with the development build of React from this directory. */
const bundle = (contents, options) => buildSync({
  stdin: { contents: `import { app } from './react-app.js'; ${contents}`, resolveDir: fileURLToPath(new URL('.', import.meta.url)) },
  alias: { 'cartd-client/react': createRequire(`${app}/`).resolve('cartd-client/react') },
  nodePaths: [fileURLToPath(new URL('../node_modules', import.meta.url))],
  define: { 'process.env.NODE_ENV': '"development"' }, bundle: true, logLevel: 'error', ...options,
});

bundle("import { renderToString } from 'react-dom/server'; export const render = (props) => renderToString(app(props));", { platform: 'node', outfile: join(app, 'render.cjs') });
const { render } = createRequire(`${app}/`)('./render.cjs');
const script = bundle(`import { hydrateRoot } from 'react-dom/client';
  globalThis.root = hydrateRoot(document.querySelector('main'), app(props));
  globalThis.rerender = async () => root.render(app({ initial: await (await fetch('/snapshot')).json() }));`, { write: false }).outputFiles[0].text;

const { createCartHandler } = await installed('cartd-client/server');
const { cartd } = await startShop();
const browser = await launchBrowser();
after(() => browser.close());

/** Starts a shop's server and a browser profile. The result's `customer`, `offline` and `down` can be changed. */
async function storefront(t) {
  const site = { customer: undefined, offline: false, down: false, requests: [] };
  const carts = createCartHandler({
    url: cartd.url, apiKey: cartd.apiKey, currency: 'EUR', customer: () => site.customer, onError() {},
    fetch: (...request) => (site.down ? Promise.reject(new TypeError('down')) : fetch(...request)),
  });
  const respond = async (request) => {
    const { pathname, searchParams } = new URL(request.url);
    if (pathname.startsWith('/cart/')) {
      site.requests.push(`${request.method} ${pathname}`);
      return site.offline ? new Response('', { status: 502 }) : carts.routes[request.method](request);
    }
    if (pathname === '/favicon.ico') return new Response();
    if (pathname === '/app.js') return new Response(script);
    const headers = new Headers({ 'Content-Type': 'text/html; charset=utf-8' });
    const shopper = carts.for(request, headers);
    if (searchParams.has('form')) await shopper.add({ sku: searchParams.get('form') });
    const props = { initial: await shopper.snapshot({ quote: true }), addOnMount: searchParams.get('add') };
    if (pathname === '/snapshot') return new Response(JSON.stringify(props.initial), { headers });
    return new Response(`<main>${render(props)}</main><script>props = ${JSON.stringify(props)}</script><script src="/app.js" charset="utf-8"></script>`, { headers });
  };
  const server = createServer(async (incoming, outgoing) => {
    const { method, url, headers } = incoming;
    const response = await respond(new Request(`http://${headers.host}${url}`, { method, headers, body: method === 'GET' ? undefined : await buffer(incoming) }));
    if (outgoing.destroyed) return response.body?.cancel(); // pipeline throws if the client has disconnected
    outgoing.writeHead(response.status, [...response.headers].flat());
    pipeline(response.body ? Readable.fromWeb(response.body) : [], outgoing, () => {});
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');

  const context = await browser.newContext();
  const errors = [];
  context.on('weberror', (error) => errors.push(error.error()));
  context.on('console', (message) => message.type() === 'error' && !message.text().startsWith('Failed to load') && errors.push(message.text()));
  t.after(async () => {
    await context.close();
    server.close().closeAllConnections();
    assert.deepEqual(errors, []);
  });
  site.count = (pattern) => site.requests.filter((request) => pattern.test(request)).length;
  /** Opens a tab, or navigates `page`. The page's `html` is the text that the server rendered. */
  site.visit = async (path = '/', page = undefined) => {
    page ??= await context.newPage();
    const response = await page.goto(`http://127.0.0.1:${server.address().port}${path}`);
    page.html = /<p>(.*?)<\/p>/.exec(await response.text())[1];
    await until(() => page.evaluate(() => globalThis.shown?.ready));
    return page;
  };
  return site;
}

async function shows(page, expected) {
  await page.waitForFunction((text) => document.querySelector('p').textContent === text, expected, { polling: 20 }).catch(() => {});
  assert.equal(await page.textContent('p'), expected);
}

test('a visit creates no cart, and StrictMode opens one client', async (t) => {
  const site = await storefront(t);
  const page = await site.visit();
  await until(() => site.requests.length);
  assert.deepEqual([page.html, site.requests], ['empty', ['GET /cart/session']]);
  await site.visit('/?add=MUG', page);
  assert.equal(await page.evaluate(async () => (await added).total_quantity), 1);
  await shows(page, '1 × A MUG | 1000');
  await until(() => site.count(/events$/));
  assert.deepEqual([/POST .*carts$/, /events$/, /quote$/].map(site.count), [1, 1, 1]);

  site.offline = true;
  assert.equal(await page.evaluate(() => {
    const waiting = shown.add({ sku: 'TEE' }).catch(({ problem }) => problem.type);
    root.unmount();
    return waiting;
  }), '/problems/client-closed');
});

test('a page hydrates with the total of the server, and keeps it current except after a change of price', async (t) => {
  const site = await storefront(t);
  const page = await site.visit('/?form=MUG');
  const other = await site.visit();
  assert.deepEqual([page.html, await page.textContent('p'), site.count(/quote$/)], ['1 × A MUG | 1000', '1 × A MUG | 1000', 0]);
  await page.evaluate(() => void [shown.applyCode('SPRING'), shown.applyCode('WINTER')]);
  for (const tab of [page, other]) await shows(tab, '1 × A MUG | 900 | discount_code_invalid');
  await other.close();

  const { id, line_items: [line] } = await page.evaluate(() => shown.removeCode('WINTER'));
  await shows(page, '1 × A MUG | 900');
  const quotes = site.count(/quote$/);
  await cartd.backEnd('PATCH', `/carts/${id}/line-items/${line.id}`, { unit_price: euros(1200) });
  await shows(page, '1 × A MUG | outdated');
  await page.evaluate(() => void shown.update({ email: 'nobody' }));
  await shows(page, '1 × A MUG | 1100 | /problems/validation-failed');
  assert.equal(site.count(/quote$/), quotes + 1);

  const checkout = await page.evaluate(() => shown.checkout());
  assert.deepEqual(checkout.total, euros(1100));
  await cartd.backEnd('POST', `/checkouts/${checkout.id}/complete`, { order_id: randomUUID() });
  await site.visit('/', page);
  assert.notEqual((await page.evaluate(() => shown.add({ sku: 'TEE' }))).id, id);
});

test('an offline add survives a login by the server, and a logout leaves nothing in the browser', async (t) => {
  const site = await storefront(t);
  const page = await site.visit('/?form=MUG');
  site.offline = true;
  await page.evaluate(() => void [shown.add({ sku: 'TEE' }, { preview: { title: 'Preview' } }), shown.update({ email: 'ada@shop.example' })]);
  await shows(page, '1 × A MUG, 1 × Preview | failed | ada@shop.example');
  site.customer = 'ada';
  await site.visit('/', page);
  site.offline = false;
  await shows(page, '1 × A MUG, 1 × A TEE | 2000 | ada@shop.example');
  const { id, customer_id } = await page.evaluate(() => shown.cart);
  assert.deepEqual([customer_id, quantities(await cartd.backEnd('GET', `/carts/${id}`))], ['ada', { MUG: 1, TEE: 1 }]);

  site.customer = undefined;
  site.offline = true;
  await page.evaluate(() => rerender());
  await shows(page, 'empty');
  const stored = await page.evaluate(() => new Promise((resolve) => {
    indexedDB.open('keyval-store').onsuccess = ({ target }) => {
      target.result.transaction('keyval').objectStore('keyval').getAll().onsuccess = ({ target }) => resolve(JSON.stringify(target.result));
    };
  }));
  assert.doesNotMatch(stored, /"ada(?![\da-f]{5}-)|"MUG\\?"/); // a UUID can start with "ada", and a token can contain "MUG"
});

test('the first command joins a cart that a form created meanwhile', async (t) => {
  const site = await storefront(t);
  const page = await site.visit();
  await until(() => site.requests.length);
  await page.evaluate(() => fetch('/snapshot?form=MUG').then(() => {}));
  await page.evaluate(() => void [shown.add({ sku: 'TEE' }), shown.remove({ sku: 'MUG' })]);
  await shows(page, '1 × A MUG, 1 × A TEE | 2000 | /problems/cart-merged');
});

test('the cart is unavailable while cartd is down', async (t) => {
  const site = await storefront(t);
  const page = await site.visit('/?form=MUG');
  site.down = true;
  await site.visit('/', page);
  assert.equal(page.html, 'empty | unavailable');
  assert.ok(await page.evaluate(() => shown.unavailable));
  site.down = false;
  await shows(page, '1 × A MUG | 1000');
});
