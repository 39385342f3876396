// Starts the built shop, the stand-in for Stripe and a browser. example_test.go starts cartd and sets the environment.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { createHmac, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { chromium } from 'playwright-core';
import { startStripeStandIn } from '../../examples/nextjs/scripts/stripe-stand-in.js';

const { SHOP_URL, CARTD_URL, CARTD_PIDS, CARTD_API_KEY, CARTD_WEBHOOK_SECRET, STRIPE_STAND_IN_PORT, CHROMIUM, SCREENSHOTS } = process.env;
const cwd = fileURLToPath(new URL('../../examples/nextjs', import.meta.url));

/** How long to wait for anything, in ms. It is long because other tests may be loading the machine. */
const defaultTimeout = 45_000;

/** Retries `check` until it stops throwing, and returns its result. */
export async function eventually(check, within = defaultTimeout) {
  for (const deadline = Date.now() + within; ; await setTimeout(50)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

export const nodes = CARTD_PIDS.split(',').map(Number);

export const stripe = await startStripeStandIn({ port: Number(STRIPE_STAND_IN_PORT), webhookURL: `${SHOP_URL}/api/stripe`, webhookSecret: 'whsec_test' });

export const shop = { log: '' };
const server = spawn('node', ['node_modules/next/dist/bin/next', 'start', '--hostname', '127.0.0.1', '--port', new URL(SHOP_URL).port], {
  cwd, env: { ...process.env, STRIPE_SECRET_KEY: 'sk_test_stand_in', STRIPE_WEBHOOK_SECRET: 'whsec_test' },
});
process.on('exit', () => server.kill('SIGKILL'));
for (const output of [server.stdout, server.stderr]) output.on('data', (text) => (shop.log += text));

const browser = await chromium.launch({
  executablePath: CHROMIUM,
  args: ['--no-sandbox', '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'],
});
await eventually(async () => assert.ok((await fetch(SHOP_URL)).ok, shop.log));

after(async () => {
  await browser.close();
  stripe.server.close().closeAllConnections();
  if (server.kill('SIGKILL')) await once(server, 'exit');
});

export const changeProduct = (...args) => promisify(execFile)('node', ['scripts/product.js', ...args], { cwd });

/** Reads a checkout with the shop's key, from a node that no scenario kills. */
export const readCheckout = async (id) =>
  (await fetch(`${CARTD_URL.split(',').at(-1)}/v1/checkouts/${id}`, { headers: { Authorization: `Bearer ${CARTD_API_KEY}` } })).json();

/** Sends the shop a signed event about a checkout, as cartd does. */
export async function sendWebhook(/** @type {string} */ type, /** @type {object} */ checkout) {
  const id = randomUUID();
  const seconds = Math.floor(Date.now() / 1000);
  const body = JSON.stringify({ type, timestamp: new Date(), data: checkout });
  const key = Buffer.from(CARTD_WEBHOOK_SECRET.replace('whsec_', ''), 'base64');
  const signature = createHmac('sha256', key).update(`${id}.${seconds}.${body}`).digest('base64');
  const headers = { 'webhook-id': id, 'webhook-timestamp': `${seconds}`, 'webhook-signature': `v1,${signature}` };
  const response = await fetch(`${SHOP_URL}/api/cartd/webhook`, { method: 'POST', headers, body });
  assert.equal(response.status, 204);
}

/**
 * Declares a test. `body` gets a function that opens the shop on a new device. The test also fails if a page throws,
 * which includes hydration errors, or requests anything from another host.
 */
export function scenario(name, body) {
  test(name, { timeout: 300_000 }, async (t) => {
    const devices = [];
    const faults = [];
    const logged = shop.log.length;
    const visit = async (options) => {
      const device = await browser.newContext({ baseURL: SHOP_URL, viewport: { width: 1280, height: 800 }, ...options });
      devices.push(device);
      device.setDefaultTimeout(defaultTimeout);
      device.on('weberror', (error) => faults.push(error.error().stack));
      device.on('request', (request) => request.url().startsWith('http://127.0.0.1:') || faults.push(`request for ${request.url()}`));
      const page = await device.newPage();
      await page.goto('/');
      return page;
    };
    try {
      await body(visit, t);
      assert.deepEqual(faults, []);
    } catch (error) {
      for (const page of devices.flatMap((device) => device.pages())) t.diagnostic(`${page.url()}: ${JSON.stringify(await page.innerText('body').catch(String))}`);
      t.diagnostic(`the shop's log: ${shop.log.slice(logged, logged + 4000)}`);
      throw error;
    } finally {
      for (const device of devices) await device.close();
    }
  });
}

/** Checks that the page has its images and fits a phone. With SCREENSHOTS=DIR, it saves it at desktop and phone size. */
export async function look(page, name, { fullPage = true } = {}) {
  await page.waitForFunction(() => [...document.images].every((image) => image.naturalWidth));
  for (const [size, width, height] of [['phone', 375, 740], ['desktop', 1280, 800]]) {
    await page.setViewportSize({ width, height });
    assert.ok((await page.evaluate(() => document.documentElement.scrollWidth)) <= width, `${name} is too wide for a ${size}`);
    if (SCREENSHOTS) await page.screenshot({ path: join(SCREENSHOTS, `nextjs-${name}-${size}.png`), fullPage });
  }
}
