// Runs the configurations of docs/same-origin.md in Caddy and nginx.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { pipeline } from 'node:stream';
import { after, test } from 'node:test';
import { eventually, inBrowser, server } from './harness.js';
import { pages, payments } from './pay-shop.js';
import { button, desktop, expectCount, expectTotal, field, jwtFor, node } from './static.js';

const { PROXY: program, PROXY_ADDRESS: address, PROXY_DIR: dir } = process.env;
const origin = `http://${address}`;
const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

/** The requests that the proxy has passed to the node. */
const passed = [];
const recorder = createServer({ maxHeaderSize: 64 << 10 }, (incoming, outgoing) => {
  const { method, url, headers } = incoming;
  passed.push({ method, url, headers });
  const forwarded = request(node + url, { method, headers }, (response) => {
    if (outgoing.destroyed) return response.destroy(); // pipeline throws if the client has disconnected
    pipeline(response, outgoing.writeHead(response.statusCode, response.headers), () => {});
  });
  incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
});
await once(recorder.listen(0, '127.0.0.1'), 'listening');

/** Returns the guide's block in a language, with this test's addresses. */
const recipe = (language) => read('docs/same-origin.md').split(`\`\`\`${language}\n`)[1].split('```')[0]
  .replace('127.0.0.1:8080', `127.0.0.1:${recorder.address().port}`)
  .replace('127.0.0.1:8000', new URL(server).host);

function startCaddy() {
  const site = recipe('caddyfile').replace('shop.example {', `${origin} {\nbind ${new URL(origin).hostname}`);
  writeFileSync(`${dir}/Caddyfile`, `{\nadmin off\nauto_https off\n}\n${site}`);
  return spawn(program, ['run'], { cwd: dir, env: { HOME: dir }, stdio: ['ignore', 'ignore', 'inherit'] });
}

function startNginx() {
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`).join(' ');
  const site = recipe('nginx').replace('443 ssl http2', address);
  writeFileSync(`${dir}/nginx.conf`, `daemon off; master_process off; pid pid; events {} http { access_log off; ${paths} ${site} }`);
  return spawn(program, ['-p', dir, '-e', 'stderr', '-c', 'nginx.conf'], { stdio: ['ignore', 'ignore', 'inherit'] });
}

const proxy = program.endsWith('caddy') ? startCaddy() : startNginx();
after(() => {
  proxy.kill('SIGKILL');
  recorder.close().closeAllConnections();
});
const ready = () => eventually(() => fetch(origin));

/** Reports whether a request reaches the node. Unlike `fetch`, it sends the path as it is. */
async function reachesNode(line, headers = {}) {
  const [method, path] = line.split(' ');
  const id = randomUUID();
  const [response] = await once(request(origin, { method, path: `/cart-api${path}`, headers: { ...headers, probe: id } }).end(), 'response');
  response.resume();
  return passed.some(({ headers }) => headers.probe === id);
}

test('only the routes of the browser client reach the node', async () => {
  await ready();
  const paths = read('api/openapi.yaml').match(/(?<=^ {2})\/\S*(?=:$)/gm).map((path) => path.replace(/\{\w+\}/g, 'x'));
  const others = ['/', '/office', '/docs', '/.well-known/ucp', '/v1/customers/x%2F..%2F..%2F..%2Fcartd.js', '/v1/carts/x/discount-codes/..'];
  const reached = [];
  for (const path of [...paths, ...others]) {
    for (const method of ['GET', 'POST', 'PUT', 'PATCH', 'DELETE']) {
      if (await reachesNode(`${method} ${path}`)) reached.push(`${method} ${path}`);
    }
  }
  assert.deepEqual(reached.sort(), [
    'DELETE /v1/carts/x/discount-codes/x',
    'GET /v1/availability', 'GET /v1/carts/x', 'GET /v1/carts/x/events', 'GET /v1/checkouts/x', 'GET /v1/me/cart',
    'PATCH /v1/carts/x', 'PATCH /v1/carts/x/line-items/x',
    'POST /v1/carts', 'POST /v1/carts/x/checkout', 'POST /v1/carts/x/events/tickets', 'POST /v1/carts/x/handoff', 'POST /v1/carts/x/operations',
    'POST /v1/carts/x/quote', 'POST /v1/checkouts/x/cancel', 'POST /v1/checkouts/x/pay', 'POST /v1/checkouts/x/settle', 'POST /v1/me/cart/merge',
    'PUT /v1/carts/x/discount-codes/x',
  ]);
  assert.ok(await reachesNode('GET /cartd-data/postal-codes.json'));
  assert.ok(await reachesNode('GET /v1/carts/x', { 'Cart-Context': 'a'.repeat(24 << 10) }));
});

test("the shop's own endpoints still reach the shop", async () => {
  await ready();
  for (const name of ['webhook', 'quote', 'payment', 'catalog']) {
    const response = await fetch(`${origin}/cartd/${name}`, { method: 'POST', body: '{}' });
    assert.deepEqual([response.status, await response.text()], [200, '{}'], name);
  }
});

// The guest's stream can be opening during the login.
inBrowser('a guest logs in and buys, without preflights or cookies', { ...desktop, expected: /\b410\b.*\/events/ }, async (page) => {
  await ready();
  const email = `${randomUUID()}@shop.example`;
  const jwt = jwtFor(randomUUID());
  const visit = (token) => {
    pages.set('/', `<!doctype html><meta name="cartd-jwt" content="${token}">${recipe('html')}
      <cartd-add sku="MUG" availability></cartd-add><cartd-count></cartd-count>
      <cartd-cart inline pay saved-for-later fields="email"><input slot="fields" type="hidden" name="page" value="${origin}/"></cartd-cart>`);
    return page.goto(origin);
  };
  const inClient = async (action) => (await page.evaluateHandle(async () => (await import('/cart-api/cartd.js')).cart)).evaluate(action);
  await page.context().addCookies([{ name: 'session', value: 'secret', url: origin }]);
  await visit('');
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€18.90');
  assert.deepEqual((await inClient((cart) => cart.applyCode('10%/Ü 5'))).discount_codes, ['10%/Ü 5']);
  await inClient((cart) => cart.removeCode('10%/Ü 5'));
  await inClient((cart) => cart.updateLine({ sku: 'MUG' }, { metadata: { gift: 'yes' } }));

  await visit(jwt);
  const { id } = await inClient((cart) => cart.logIn().then(() => cart.key));
  await eventually(async () => assert.ok(passed.some(({ url }) => url.includes(`${id}/events?`))));
  await expectTotal(page, '€18.90');
  await page.request.post(`${node}/v1/carts/${id}/line-items`, { headers: { Authorization: `Bearer ${jwt}` }, data: { sku: 'MUG' } });
  await expectCount(page, 2);
  await expectTotal(page, '€32.90');

  await field(page, 'Email').fill(email);
  await button(page, 'Continue to payment').click();
  await page.waitForURL(/\/bank/);
  payments.get(email)[0].state = 'paid';
  await page.getByRole('link', { name: 'Return' }).click();
  await page.locator('[part=thanks]').waitFor();
  assert.deepEqual(passed.filter(({ method, headers }) => method === 'OPTIONS' || headers.cookie || !headers['x-forwarded-for']), []);
});
