// Runs a real cartd behind fault-injecting proxies. `../check` sets the environment variables.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

/** The directory in which the package is installed. */
export const app = process.env.APP;

export class Cartd {
  #data = mkdtempSync(`${process.env.CARTD}-data-`);
  #process;

  async start(...more) {
    const flags = ['--listen=127.0.0.1:0', '--admin-listen=127.0.0.1:0', '--rate-limit=0', '--cors-origin=*', `--data-dir=${this.#data}`];
    this.#process = spawn(process.env.CARTD, ['serve', ...flags, ...more]);
    let log = '';
    for (const output of [this.#process.stdout, this.#process.stderr]) output.on('data', (piece) => (log += piece));
    this.url = `http://${await until(() => {
      if (this.#process.exitCode !== null) throw new Error(log);
      return /"listen":"([^"]+)"/.exec(log)?.[1];
    })}`;
    return this;
  }

  async kill() {
    this.url = undefined;
    if (this.#process.kill('SIGKILL')) await once(this.#process, 'exit');
  }

  /** Sends a request for a cart directly to the node, as another device would. */
  send({ id, token }, method = 'GET', path = '', body = undefined) {
    return fetch(`${this.url}/v1/carts/${id}${path}`, { method, headers: { 'Cart-Token': token, 'Content-Type': 'application/json' }, body: JSON.stringify(body) });
  }

  add(key, sku, quantity) {
    return this.send(key, 'POST', '/line-items', { sku, quantity });
  }

  async readQuantities(key) {
    return quantities(await (await this.send(key)).json());
  }
}

/** Starts Chromium. Playwright is imported here because most tests do not need it. */
export async function launchBrowser() {
  const { chromium } = await import('playwright-core');
  const args = ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'];
  return chromium.launch({ executablePath: process.env.CHROMIUM, args });
}

export const quantities = (cart) => Object.fromEntries(cart.line_items.map(({ sku, quantity }) => [sku, quantity]));

/** Returns a problem response for the proxy to inject. */
export const problem = (status, name, headers = {}) => ({ status, headers, body: JSON.stringify({ type: `/problems/${name}`, status, detail: name }) });

const imports = { 'cartd-client': '/node_modules/cartd-client/dist/index.js', 'idb-keyval': '/node_modules/idb-keyval/dist/index.js' };

/**
 * Starts a proxy that runs until the test ends. It also serves a page that can import the package. Its `fault` callback
 * is called for each request, and may return:
 * - 'drop' to drop the request
 * - 'short' to truncate the request body
 * - 'cut' to truncate the response
 * - an object, which is sent as the response
 */
export async function startProxy(t, cartd) {
  const proxy = { requests: [], fault: undefined, batches: () => proxy.requests.filter(({ operations }) => operations) };
  const server = createServer(async (incoming, outgoing) => {
    const { url, method, headers } = incoming;
    if (url.startsWith('/node_modules/')) return outgoing.writeHead(200, { 'Content-Type': 'text/javascript' }).end(readFileSync(join(app, url)));
    if (url === '/released.js') return outgoing.writeHead(200, { 'Content-Type': 'text/javascript' }).end(readFileSync(new URL('released/cc22f60.js', import.meta.url)));
    if (!url.startsWith('/v1/')) return outgoing.writeHead(200, { 'Content-Type': 'text/html' }).end(`<script type="importmap">${JSON.stringify({ imports })}</script>`);
    const body = await text(incoming).catch(() => '');
    const sent = JSON.parse(body || '{}');
    const seen = { url, method, at: performance.now(), context: headers['cart-context'], body: sent, operations: sent.operations };
    proxy.requests.push(seen);
    const fault = await proxy.fault?.(seen);
    if (fault === 'drop' || !cartd.url) return outgoing.destroy();
    if (fault?.status) return outgoing.writeHead(fault.status, fault.headers).end(fault.body);
    const passed = request(cartd.url + url, { method, headers }, (response) => {
      seen.status = response.statusCode;
      if (outgoing.destroyed) return response.destroy(); // pipeline throws if the client has disconnected
      outgoing.writeHead(response.statusCode, response.headers);
      if (fault !== 'cut') return pipeline(response, outgoing, () => {});
      response.resume();
      outgoing.write('{', () => outgoing.destroy());
    }).on('error', () => outgoing.destroy());
    if (fault === 'short') passed.write(body.slice(0, -1), () => passed.socket.end());
    else passed.end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  proxy.url = `http://127.0.0.1:${server.address().port}`;
  return proxy;
}

/** Polls `condition` for up to a minute, and returns its first truthy result. */
export async function until(condition) {
  for (const deadline = performance.now() + 60_000; performance.now() < deadline; await setTimeout(10)) {
    const value = await condition();
    if (value) return value;
  }
  throw new Error(`timed out waiting for ${condition}`);
}
