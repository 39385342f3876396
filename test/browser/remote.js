// @ts-check
// Controls a browser without a driver, so that its storage and its back/forward cache are those of a shopper's browser.
// The browser gets a proxy that adds remote-page.js to every page, and that reaches only the shop and the node.
import { EventEmitter, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { pipeline } from 'node:stream';
import { json, text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { server } from './harness.js';
import { node } from './static.js';

/** @import { IncomingMessage, ServerResponse } from 'node:http' */
/** @typedef {(actions: any, argument: any) => unknown} Step A function that runs in the page, with the actions of remote-page.js. */

const pageScript = `<script type="module">${readFileSync(new URL('remote-page.js', import.meta.url))}</script>`;

export class Remote {
  /** The delay of the API's responses, in ms. */
  latency = 0;
  /** The pages' uncaught errors. @type {unknown[]} */
  errors = [];
  #reports = new EventEmitter();
  /** The page's request for its next step. @type {ServerResponse | undefined} */
  #waiting;
  #proxy = createServer((incoming, outgoing) => this.#serve(incoming, outgoing).catch(() => outgoing.destroy()));

  /** Starts the proxy, and returns its port. */
  async listen() {
    await once(this.#proxy.listen(0, '127.0.0.1'), 'listening');
    return /** @type {import('node:net').AddressInfo} */ (this.#proxy.address()).port;
  }

  close() {
    this.#proxy.close().closeAllConnections();
  }

  /** Waits for a page to be shown, or for the result of its step. */
  async report() {
    const [{ value, error }] = await once(this.#reports, 'report', { signal: AbortSignal.timeout(90_000) });
    if (error) throw new Error(error);
    return value;
  }

  /** Runs a step, and returns its result. */
  run(/** @type {Step} */ step, /** @type {unknown} */ argument) {
    this.#waiting?.end(JSON.stringify({ source: `${step}`, argument }));
    return this.report();
  }

  /** Runs a step that navigates, and waits for the next page. @returns {Promise<{ cached: boolean }>} */
  leave(/** @type {Step} */ step, /** @type {unknown} */ argument) {
    this.#waiting?.end(JSON.stringify({ source: `${step}`, argument, leaves: true }));
    return this.report();
  }

  async #serve(/** @type {IncomingMessage} */ incoming, /** @type {ServerResponse} */ outgoing) {
    const url = new URL(incoming.url ?? '');
    if (url.origin !== server && url.origin !== node) {
      outgoing.destroy();
    } else if (url.pathname === '/remote/next') {
      this.#waiting = outgoing;
      this.#reports.emit('report', await json(incoming));
    } else if (url.pathname === '/remote/error') {
      this.errors.push(await json(incoming));
      outgoing.end();
    } else {
      await this.#forward(url, incoming, outgoing);
    }
  }

  async #forward(/** @type {URL} */ url, /** @type {IncomingMessage} */ incoming, /** @type {ServerResponse} */ outgoing) {
    const forwarded = request(url, { method: incoming.method, headers: incoming.headers, agent: false });
    forwarded.on('error', () => outgoing.destroy());
    outgoing.on('close', () => forwarded.destroy());
    const [response] = await once(incoming.pipe(forwarded), 'response');
    const { statusCode, headers } = response;
    if (headers['content-type']?.startsWith('text/html')) {
      delete headers['content-length'];
      delete headers['content-security-policy'];
      outgoing.writeHead(statusCode, headers).end((await text(response)) + pageScript);
      return;
    }
    if (url.pathname.startsWith('/v1/')) await setTimeout(this.latency);
    if (outgoing.destroyed) return response.destroy(); // pipeline throws if the client has disconnected
    pipeline(response, outgoing.writeHead(statusCode, headers), () => {});
  }
}
