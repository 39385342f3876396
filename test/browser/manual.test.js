// @ts-check
// Tests the manual's site, which is built in MANUAL_DIR and also served at MANUAL_URL.
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { checkAccessibility, eventually, inBrowser } from './harness.js';

/** @import { Page } from 'playwright-core' */

const files = pathToFileURL(`${process.env.MANUAL_DIR}/`).href;
const served = String(process.env.MANUAL_URL);
const phone = { viewport: { width: 390, height: 844 } };
const desktop = { viewport: { width: 1280, height: 800 } };
const pages = readdirSync(new URL(files), { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.html'));

/** Blocks every request for something outside the site, and returns the list to which their URLs are added. */
async function confine(/** @type {Page} */ page, /** @type {string} */ root) {
  /** @type {string[]} */
  const outside = [];
  await page.route(({ href }) => !href.startsWith(root), (route) => {
    outside.push(route.request().url());
    return route.abort();
  });
  return outside;
}

/** Searches, and returns the first result once it shows the query. */
async function search(/** @type {Page} */ page, /** @type {string} */ query) {
  await page.getByRole('searchbox').fill(query);
  await page.getByRole('status').getByText(/\d+ sections?$/).waitFor();
  const first = page.getByRole('search').getByRole('link').first();
  await first.filter({ hasText: query }).waitFor();
  return first;
}

for (const [where, root] of [['from files', files], ['below a path', served]]) {
  for (const [device, options] of Object.entries({ phone, desktop })) {
    inBrowser(`search and navigation work ${where} on a ${device}`, options, async (page) => {
      const outside = await confine(page, root);
      await page.goto(`${root}index.html`);
      for (const query of ['GDPR', '503', 'Stripe', '--max-queue-delay']) {
        const result = await search(page, query);
        const target = String(await result.getAttribute('href'));
        await result.click();
        await page.waitForURL(({ href }) => [target, target.replace('/index.html', '/')].includes(href)); // A server may redirect.
        assert.match(await page.getByRole('main').innerText(), new RegExp(query, 'i'), `${target} does not mention ${query}`);
      }

      if (options === phone) await page.getByRole('button', { name: 'Menu' }).click();
      await page.getByRole('navigation', { name: 'Pages' }).locator('a[href$="configuration.html"]').click();
      await page.getByRole('heading', { level: 1, name: 'Configuration' }).waitFor();
      assert.deepEqual(outside, []);
    });
  }
}

inBrowser('the search works with the keyboard, and explains inexact results', desktop, async (page) => {
  await page.goto(`${files}docs/tutorial.html`);
  await checkAccessibility(page, 'manual');
  await page.keyboard.press('/');
  await page.keyboard.type('idempotancy');
  await page.getByRole('status').getByText('No exact match').waitFor();
  await page.getByRole('searchbox').fill('<qqqqq> (*');
  await page.getByRole('status').getByText('No results').waitFor();

  const target = String(await (await search(page, 'webhook')).getAttribute('href'));
  await checkAccessibility(page, 'manual-search');
  await page.keyboard.press('Escape');
  await eventually(async () => assert.ok(await page.getByRole('status').isHidden()));
  await search(page, 'webhook');
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.waitForURL(target);
});

inBrowser('no page scrolls sideways on a phone, or requests anything from outside', phone, async (page) => {
  const outside = await confine(page, files);
  const tooWide = [];
  // The pages of source files all have one layout.
  const written = pages.filter((path) => readFileSync(new URL(path, files), 'utf8').includes('class="markdown"'));
  assert.ok(written.length > 40, `only ${written.length} pages`);
  for (const path of [...written, 'deploy/haproxy.cfg.html']) {
    await page.goto(files + path);
    if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) tooWide.push(path);
  }
  assert.deepEqual(tooWide, []);
  assert.deepEqual(outside, []);
});

test('every local link in the built files has a target', () => {
  const dead = [];
  for (const path of pages) {
    const page = new URL(path, files);
    for (const [, href] of readFileSync(page, 'utf8').matchAll(/<\w+ [^<>]*?\b(?:href|src)="([^":]*)"/g)) {
      const target = new URL(href, page);
      const exists = target.href.startsWith(files) && existsSync(target);
      const anchor = decodeURIComponent(target.hash.slice(1));
      const hasAnchor = exists && (!anchor || readFileSync(target, 'utf8').includes(` id="${anchor}"`));
      if (!hasAnchor) dead.push(`${path}: ${href}`);
    }
  }
  assert.deepEqual(dead, []);
});
