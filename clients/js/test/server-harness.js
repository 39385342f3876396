// A real cartd with a small shop behind it, for the tests of `cartd-client/server`.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { app, Cartd } from './harness.js';

export const sdk = await import(createRequire(join(app, 'index.js')).resolve('cartd-client/server'));

/**
 * Starts cartd and a shop whose endpoints use the package. Shipping costs 500, the code FREE pays for
 * everything, and a shopper with a tax id pays 100 a unit.
 */
export async function startShop(...flags) {
  const directory = mkdtempSync(`${process.env.CARTD}-shop-`);
  const file = (name, content) => (writeFileSync(join(directory, name), content), join(directory, name));
  const [apiKey, hash] = execFileSync(process.env.CARTD, ['apikey', '--scope', 'storefront'], { encoding: 'utf8', stdio: 'pipe' }).split('\n');
  const secret = `whsec_${randomBytes(32).toString('base64')}`;
  const products = { MUG: { unit_price: 1400 }, TEA: { unit_price: 600 }, RARE: { unit_price: 9000, max_quantity: 2 } };
  const completed = [];
  const endpoints = {
    '/catalog': sdk.catalogEndpoint(({ items }) => ({ items: items.filter(({ sku }) => products[sku]).map(({ sku }) => ({ sku, ...products[sku] })) }), { secret }),
    '/quote': sdk.quoteEndpoint(({ cart }) => ({
      prices: cart.billing_address?.tax_id ? cart.line_items.map(({ id }) => ({ line_item_id: id, unit_price: 100 })) : undefined,
      adjustments: [cart.discount_codes.includes('FREE') ? { type: 'discount', label: 'Free', amount: -cart.subtotal.amount } : { type: 'shipping', label: 'Shipping', amount: 500 }],
    }), { secret }),
    '/webhook': sdk.webhookEndpoint({ 'checkout.completed': (checkout) => completed.push(checkout) }, { secret }),
  };
  const server = createServer(async (incoming, outgoing) => {
    const response = await endpoints[incoming.url](new Request('http://shop.test', { method: 'POST', headers: incoming.headers, body: await buffer(incoming) }));
    outgoing.writeHead(response.status, Object.fromEntries(response.headers)).end(await response.text());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const urls = ['catalog', 'quote', 'webhook'].map((name) => `--${name}-url=http://127.0.0.1:${server.address().port}/${name}`);
  const cartd = await new Cartd().start(`--api-keys-file=${file('keys', hash)}`, `--webhook-secret-file=${file('secret', secret)}`, ...urls, ...flags);

  return {
    url: cartd.url,
    completed,
    /** Sends a request with the shop's rights, and returns the body. */
    asShop: async (method, path, body) =>
      (await fetch(`${cartd.url}/v1${path}`, { method, headers: { Authorization: `Bearer ${apiKey}`, 'Content-Type': 'application/json' }, body: JSON.stringify(body) })).json(),
    browser: (options) => new Browser({ url: cartd.url, apiKey, ...options }),
    async stop() {
      await cartd.kill();
      server.close().closeAllConnections();
    },
  };
}

/** One browser's cookies and login, with a handler that sees them as a framework would show them. */
class Browser {
  cookies = new Map();
  customer;
  /** Makes cookies read-only. */
  rendering = false;
  errors = [];
  requests = [];
  /** Replaces a request to cartd. It gets the request and a function that sends it. */
  intercept = (_, send) => send();

  constructor(options) {
    const jar = {
      get: (name) => (this.cookies.has(name) ? { value: this.cookies.get(name) } : undefined),
      getAll: () => [...this.cookies].map(([name, value]) => ({ name, value })),
      set: (name, value, { maxAge }) => {
        if (this.rendering) throw new Error('cookies are read-only');
        if (maxAge) this.cookies.set(name, value);
        else this.cookies.delete(name);
      },
    };
    this.carts = sdk.createCartHandler({
      currency: 'EUR',
      timeout: 20_000, // Other tests may be loading the machine.
      writeTimeout: 20_000,
      cookies: async () => jar,
      customer: () => this.customer,
      onError: (error) => this.errors.push(error),
      fetch: (url, init) => {
        this.requests.push({ url, ...init });
        return this.intercept({ url, ...init }, () => fetch(url, init));
      },
      ...options,
    });
  }

  /** Sends a request to `routes`, as the page would. */
  async fetch(method, path, body, headers) {
    const init = { method, headers: { Cookie: this.#cookieHeader(), 'Content-Type': 'application/json', ...headers }, body: JSON.stringify(body) };
    const response = await this.carts.routes[method](new Request(`https://shop.test/api/cart${path}`, init));
    this.receive(response.headers);
    return response;
  }

  /** Runs `work` in a request of its own. It returns the response's headers, which the browser has not received yet. */
  async send(work) {
    const headers = new Headers();
    await work(this.carts.for(new Request('https://shop.test', { headers: { Cookie: this.#cookieHeader() } }), headers));
    return headers;
  }

  receive(...responseHeaders) {
    for (const cookie of responseHeaders.flatMap((headers) => headers.getSetCookie())) {
      const [, name, value] = /^(.*?)=(.*?);/.exec(cookie);
      if (value) this.cookies.set(name, decodeURIComponent(value));
      else this.cookies.delete(name);
    }
  }

  #cookieHeader() {
    return [...this.cookies].map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('; ');
  }

  /** Opens a checkout at the quoted total. */
  async checkout() {
    const { context, quote } = await this.carts.quote();
    return this.carts.checkout({ context, expectedTotal: quote.total });
  }
}

/** Returns a matcher for `assert.rejects`. */
export const problemOf = (name) => (error) => error instanceof sdk.CartdError && error.problem.type === `/problems/${name}`;

/** Flags for `startShop` that let cartd wait for a heavily loaded machine. */
export const longTimeouts = ['--quote-timeout=10s', '--ledger-timeout=10s'];
