// @ts-check
// Starts WebKitGTK's MiniBrowser on a display of its own.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { server } from './harness.js';
import { Remote } from './remote.js';

/** Below the toolbar, this leaves the 375 × 667 pixels of a small iPhone. */
const windowSize = '375x705';

/** Creates a home directory whose theme lets the toolbar be that narrow. */
function createHome() {
  const home = mkdtempSync(`${tmpdir()}/cartd-webkit-`);
  mkdirSync(`${home}/.config/gtk-3.0`, { recursive: true });
  writeFileSync(`${home}/.config/gtk-3.0/gtk.css`, '* { min-width: 0; margin: 0; padding: 0; }');
  return home;
}

/**
 * Declares a test that starts on the shop's first page, with a new profile. It fails if a page has an uncaught error.
 * @param {string} name
 * @param {(tab: Remote, display: string) => Promise<void>} body
 */
export function inWebKit(name, body) {
  test(name, async (t) => {
    const screen = spawn('Xvfb', ['-displayfd', '1', '-nolisten', 'tcp', '-screen', '0', `${windowSize}x24`], { stdio: ['ignore', 'pipe', 'ignore'] });
    t.after(() => screen.kill());
    const display = `:${await once(screen.stdout, 'data')}`.trim();
    const tab = new Remote();
    const home = createHome();
    const flags = [`--proxy=http://127.0.0.1:${await tab.listen()}`, '--enable-page-cache=true'];
    const env = { HOME: home, DISPLAY: display, NO_AT_BRIDGE: '1', WEBKIT_DISABLE_COMPOSITING_MODE: '1', DBUS_SESSION_BUS_ADDRESS: 'disabled:' };
    const browser = spawn(process.env.MINIBROWSER ?? 'MiniBrowser', [...flags, server], { env, stdio: 'ignore', detached: true });
    try {
      await tab.report();
      execFileSync('xdotool', ['search', '--onlyvisible', '--class', 'MiniBrowser', 'windowsize', ...windowSize.split('x'), 'windowfocus'], { env });
      await tab.run(({ until }) => until(() => innerWidth === 375));
      // The example keeps its wide layout until it is loaded again.
      await tab.leave(() => location.reload());
      await body(tab, display);
      assert.deepEqual(tab.errors, []);
    } finally {
      tab.close();
      if (browser.pid) process.kill(-browser.pid, 'SIGKILL'); // The group has its web and network processes.
      rmSync(home, { recursive: true, maxRetries: 5 });
    }
  });
}
