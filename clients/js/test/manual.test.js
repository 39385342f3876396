// Tests the guides as the package ships them. package.test.js runs the README's example.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { app, Cartd, launchBrowser, startProxy } from './harness.js';

const packed = join(app, 'node_modules/cartd-client');
const fromGit = join(process.env.GIT_APP, 'node_modules/cartd-client/clients/js');

/**
 * Returns the code blocks of a guide that are in `language`.
 * @param {string} page
 * @param {string} language
 * @returns {string[]}
 */
function blocksOf(page, language) {
  const text = readFileSync(join(packed, 'docs', page), 'utf8');
  const blocks = [...text.matchAll(/^```(\w+)\n(.*?)^```/gms)];
  return blocks.filter((block) => block[1] === language).map((block) => block[2]);
}

test('links between the pages work in the installed package, and the README has no others', () => {
  for (const root of [packed, fromGit]) {
    const guides = readdirSync(join(root, 'docs')).map((name) => `docs/${name}`);
    for (const page of ['README.md', ...guides]) {
      const links = [...readFileSync(join(root, page), 'utf8').matchAll(/\]\(([^):#]+)[)#]/g)];
      assert.ok(links.length, `${page} has no links`);
      for (const [, link] of links) {
        const target = posix.join(posix.dirname(page), link);
        // The README says where to follow these. test/docs checks them in the repository.
        const leavesPackage = target.startsWith('../');
        if (leavesPackage) assert.notEqual(page, 'README.md', `the README links to ${link}`);
        else assert.ok(existsSync(join(root, target)), `${page} links to ${link}`);
      }
    }
  }
});

test("the server guide's shop adds a mug and shows the total", async (t) => {
  const directory = mkdtempSync(join(app, 'guide-'));
  const [setup] = blocksOf('server.md', 'sh');

  // The harness starts the node, so that it gets a free port.
  const [serveCommand, flags] = /^cartd serve (.*) &$/m.exec(setup);
  const script = `${setup.replace(serveCommand, '')}printf %s "$CARTD_API_KEY"`;
  const env = { PATH: `${dirname(process.env.CARTD)}:${process.env.PATH}` };
  process.env.CARTD_API_KEY = execFileSync('sh', ['-ec', script], { cwd: directory, env, encoding: 'utf8', stdio: 'pipe' });
  const args = flags.split(' ').map((word) => (word.startsWith('--') ? word : join(directory, word)));
  const cartd = await new Cartd().start(...args);
  t.after(() => cartd.kill());
  process.env.CARTD_URL = cartd.url;
  t.after(() => {
    delete process.env.CARTD_URL;
    delete process.env.CARTD_API_KEY;
  });

  const [handler, shop] = blocksOf('server.md', 'js');
  const withoutListener = shop.replace(/^(import \{ serve \}|serve\().*$/gm, '');
  writeFileSync(join(directory, 'carts.mjs'), handler);
  writeFileSync(join(directory, 'shop.mjs'), withoutListener);
  const { respond } = await import(join(directory, 'shop.mjs'));
  const url = 'http://127.0.0.1:3000/';
  const post = (fields) => respond(new Request(url, { method: 'POST', headers: { 'Sec-Fetch-Site': 'same-origin' }, body: new URLSearchParams(fields) }));

  assert.match(await (await respond(new Request(url))).text(), /No total yet/);
  assert.equal(await (await post({ command: 'add', sku: 'OTHER' })).text(), 'Sorry, that is not for sale.');
  const added = await post({ command: 'add', sku: 'MUG' });
  assert.match(await added.text(), /Total: €14\.00/);

  const headers = { Cookie: added.headers.getSetCookie().map((cookie) => cookie.split(';')[0]).join('; ') };
  const session = await respond(new Request(`${url}api/cart/session`, { headers }));
  assert.equal((await session.json()).cart.total_quantity, 1);
});

test("the cart page of the store's guide adds a mug and shows the total", async (t) => {
  const products = fileURLToPath(new URL('../../../examples/products.csv', import.meta.url));
  const cartd = await new Cartd().start(`--products=${products}`);
  t.after(() => cartd.kill());
  const { url: origin } = await startProxy(t, cartd);
  const browser = await launchBrowser();
  t.after(() => browser.close());

  const [html] = blocksOf('pages.md', 'html');
  const contents = blocksOf('pages.md', 'js')[0].replace('http://localhost:8080', origin);
  const [bundle] = buildSync({ stdin: { contents, resolveDir: app }, bundle: true, format: 'esm', write: false }).outputFiles;
  const page = await browser.newPage();
  await page.route(`${origin}/`, (route) => route.fulfill({ contentType: 'text/html', body: html }));
  await page.route(`${origin}/cart.js`, (route) => route.fulfill({ contentType: 'text/javascript', body: bundle.text }));

  await page.goto(origin);
  await page.getByRole('button', { name: 'Add a mug' }).click();
  await page.getByText('Total: €14.00').waitFor();
  assert.equal(await page.locator('#cart').textContent(), '1 × Enamel mug: €14.00\nTotal: €14.00');
});
