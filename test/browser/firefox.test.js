// Takes the main path in Debian's Firefox, which Playwright drives with WebDriver BiDi.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { firefox } from 'playwright-core';
import { checkBackButton, playwrightDriver } from './back-button.js';
import { orderInGerman } from './german.js';
import { server } from './harness.js';

/** Turns off the background services that Playwright's own preferences leave on. */
const quiet = {
  'app.normandy.enabled': false,
  'browser.newtab.preload': false,
  'browser.region.network.url': '',
  'browser.region.update.enabled': false,
  'browser.safebrowsing.update.enabled': false,
  'browser.topsites.contile.enabled': false,
  'datareporting.usage.uploadEnabled': false,
  'dom.push.connection.enabled': false,
  'extensions.systemAddon.update.enabled': false,
  'media.gmp-manager.updateEnabled': false,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'network.dns.disabled': true,
  'network.trr.mode': 5,
  'services.settings.server': 'data:,#remote-settings-dummy/v1',
};

/** Returns the preferences that send every request to a proxy, except those for loopback. */
const proxiedTo = (/** @type {number} */ port) => ({
  'network.proxy.type': 1,
  'network.proxy.http': '127.0.0.1',
  'network.proxy.http_port': port,
  'network.proxy.ssl': '127.0.0.1',
  'network.proxy.ssl_port': port,
  'network.proxy.allow_bypass': false,
  'network.proxy.failover_direct': false,
});

test('a customer orders in Firefox, and Back does not restore the input after a logout', { timeout: 180_000 }, async (t) => {
  // This proxy forwards nothing, so that a later Firefox with a new background service cannot reach the network either.
  const attempts = [];
  const proxy = createServer((socket) => socket.on('error', () => {}).once('data', (request) => {
    attempts.push(`${request}`.split('\r')[0]);
    socket.destroy();
  }));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close());

  const browser = await firefox.launch({
    channel: 'moz-firefox',
    executablePath: process.env.FIREFOX,
    firefoxUserPrefs: { ...quiet, ...proxiedTo(proxy.address().port) },
    env: { ...process.env, MOZ_REMOTE_SETTINGS_DEVTOOLS: '1' }, // Otherwise services.settings.server is ignored.
  });
  t.after(() => browser.close());
  const page = await browser.newPage();
  const errors = [];
  page.on('pageerror', (error) => errors.push(error.message));
  await orderInGerman(page);
  await page.close();
  await checkBackButton(playwrightDriver(await browser.newPage(), server));
  assert.deepEqual(errors, []);
  assert.deepEqual(attempts, [], `Firefox made background requests; turn off their services: ${attempts}`);
});
