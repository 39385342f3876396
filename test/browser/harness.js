// @ts-check
// What the tests of the page share: a page of its own for each, in one browser, which fails its test also by what it
// logs as an error or what its content security policy refuses.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { chromium } from 'playwright-core';

/** @import { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core' */

/** Where the server is that the tests look at, without a slash at the end. */
export const server = process.env.CARTD_URL ?? 'http://127.0.0.1:8080';

/** How long something may take to appear. A machine that runs other tests as well is slow. */
export const patience = 15_000;

/** @type {Promise<Browser> | undefined} */
let browser;
after(async () => (await browser)?.close());

/** The browser of the tests of one file, which starts with the first of them. */
const started = () =>
  (browser ??= chromium.launch({
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
    args: [
      '--no-sandbox', // root, which tests often are, has none
      '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync',
    ],
  }));

/**
 * Declares a test that has a page of its own.
 * @param {string} name
 * @param {BrowserContextOptions & { expected?: RegExp }} options of the page, and which of its errors are expected
 * @param {(page: Page) => Promise<void>} body
 */
export function inBrowser(name, { expected, ...options }, body) {
  test(name, { timeout: 180_000 }, async (t) => {
    const context = await (await started()).newContext({ baseURL: server, ...options });
    context.setDefaultTimeout(patience);
    const page = await context.newPage();
    /** @type {string[]} */
    const errors = [];
    page.on('pageerror', (error) => errors.push(String(error.stack)));
    page.on('console', (message) => {
      // The browser logs a violation of the policy as an error, too.
      if (message.type() === 'error') errors.push(`${message.text()} (${message.location().url})`);
    });
    try {
      await body(page);
      assert.deepEqual(errors.filter((error) => !expected?.test(error)), [], 'the page has logged errors');
    } catch (error) {
      const path = join(mkdtempSync(join(tmpdir(), 'cartd-page-')), 'page.png');
      await page.screenshot({ path, fullPage: true }).catch(() => {});
      t.diagnostic(`${page.url()} looked like ${path}; its errors: ${errors.join('\n') || 'none'}`);
      throw error;
    } finally {
      await context.close();
    }
  });
}

/**
 * Awaits that check passes.
 * @template T
 * @param {() => Promise<T>} check
 * @returns {Promise<T>}
 */
export async function eventually(check, within = patience) {
  for (const deadline = Date.now() + within; ; ) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

/**
 * Declares a test of how soon the browser has painted something, as it says itself, with an empty cache. Other tests may
 * keep the machine busy: a page is fast if it once was, within a minute.
 */
export function paintsWithin(/** @type {number} */ ms, /** @type {string} */ path) {
  test(`something of ${path} is painted within ${ms} ms`, async () => {
    await eventually(async () => {
      const context = await (await started()).newContext({ baseURL: server });
      try {
        const page = await context.newPage();
        await page.goto(path);
        const paint = await eventually(async () => {
          const [entry] = await page.evaluate(() => performance.getEntriesByName('first-contentful-paint').map(({ startTime }) => startTime));
          assert.ok(entry, 'nothing has been painted');
          return entry;
        });
        assert.ok(paint <= ms, `it was painted after ${paint} ms`);
      } finally {
        await context.close();
      }
    }, 60_000);
  });
}

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

/** What axe finds on the page. @returns {Promise<{ id: string, impact: string }[]>} */
async function violations(/** @type {Page} */ page, rules = {}) {
  if (!(await page.evaluate(() => 'axe' in globalThis))) await page.evaluate(axe);
  return page.evaluate(async (rules) => {
    // Text that is fading in has no contrast yet.
    for (const animation of document.getAnimations()) if (animation.effect?.getTiming().iterations === 1) animation.finish();
    // To preload means to make style elements of style sheets, which the page's policy refuses.
    const found = await /** @type {any} */ (globalThis).axe.run({ preload: false, resultTypes: ['violations'], ...rules });
    return found.violations.map((/** @type {any} */ { id, impact, help, nodes }) => ({
      id, impact, help, at: nodes.map((/** @type {any} */ node) => `${node.target}: ${node.failureSummary}`),
    }));
  }, rules);
}

/** Fails for anything that axe finds in a state of the page, light or dark. With SCREENSHOTS=DIR it leaves pictures of both. */
export async function flawless(/** @type {Page} */ page, /** @type {string} */ state) {
  for (const colorScheme of /** @type {const} */ (['dark', 'light'])) {
    await page.emulateMedia({ colorScheme });
    const found = await violations(page, colorScheme === 'dark' ? { runOnly: ['color-contrast', 'link-in-text-block'] } : {}); // nothing else differs
    if (process.env.SCREENSHOTS) await page.screenshot({ path: join(process.env.SCREENSHOTS, `${state}-${colorScheme}.png`) });
    assert.deepEqual(found, [], `axe has found something in ${state}, ${colorScheme}: ${JSON.stringify(found)}`);
  }
}

/** Fails for what axe finds serious on a page that is not ours, but by the rules in except. */
export async function accessible(/** @type {Page} */ page, /** @type {string[]} */ ...except) {
  const serious = (await violations(page)).filter(({ id, impact }) => (impact === 'serious' || impact === 'critical') && !except.includes(id));
  assert.deepEqual(serious, [], 'axe has found something');
}

/** Moves the focus to an element as people do who have no mouse, who must also see where it is. */
export async function tabTo(/** @type {Page} */ page, /** @type {Locator} */ target) {
  await target.waitFor();
  for (let presses = 0; presses < 300; presses++) {
    if (await target.evaluate((element) => element === document.activeElement)) {
      const seen = await target.evaluate((element) => {
        const style = getComputedStyle(element);
        return style.outlineStyle !== 'none' || style.boxShadow !== 'none';
      });
      assert.ok(seen, `${target} does not show that it has the focus`);
      return;
    }
    await page.keyboard.press('Tab');
  }
  assert.fail(`the key Tab does not lead to ${target}`);
}
