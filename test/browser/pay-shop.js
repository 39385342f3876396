// @ts-check
// A shop for the tests of <cartd-cart pay>: its pages, its quote, payment and webhook endpoints, and a provider's page.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { after, afterEach } from 'node:test';
import { server } from './harness.js';

/** @typedef {{ state: string, reference: string, url: string, order_id: string, message?: string }} Payment */

/**
 * The payments that the node has asked for, by the email of their checkout. A test changes their `state` as a provider would.
 * @type {Map<string, (Payment & { fields: Record<string, string>, checkout_id: string })[]>}
 */
export const payments = new Map();

/** The HTML of each page, by its path. @type {Map<string, string>} */
export const pages = new Map();

const paymentOf = (/** @type {string} */ reference) => [...payments.values()].flat().find((payment) => payment.reference === reference);

/** The field `page` is where the shopper returns. The field `respond` is JSON that overrides the response, or `error`. */
function create(/** @type {any} */ { checkout, checkout_id, fields }) {
  if (fields.respond === 'error') return {};
  const reference = randomUUID();
  const url = `${server}/bank?${new URLSearchParams({ reference, back: `${fields.page}?tab=1&cartd_checkout=${checkout_id}` })}`;
  const payment = { state: 'open', reference, url, order_id: `A-${reference.slice(0, 6)}`, fields, checkout_id, ...JSON.parse(fields.respond || '{}') };
  payments.set(checkout.email, [...(payments.get(checkout.email) ?? []), payment]);
  return payment;
}

function act(/** @type {any} */ { action, reference }) {
  const payment = paymentOf(reference);
  const ends = action === 'refund' || (action === 'cancel' && payment?.state === 'open');
  if (payment && ends) payment.state = 'failed';
  return payment ?? {};
}

const quote = { adjustments: [{ type: 'shipping', label: 'Shipping', amount: 490 }, { type: 'tax', label: 'VAT', amount: 302, included: true }] };

/** A test can set `quote` to replace the quote endpoint until its end. @type {{ quote?: (cart: any) => unknown }} */
export const endpoints = {};
afterEach(() => void delete endpoints.quote);

const shop = createServer(async (request, response) => {
  const { pathname, searchParams } = new URL(request.url ?? '', server);
  if (pathname === '/webhook') {
    response.writeHead(204).end();
    return;
  }
  if (request.method === 'POST') {
    const body = /** @type {any} */ (await json(request));
    const payment = () => (body.action === 'create' ? create(body) : act(body));
    const result = pathname === '/quote' ? (await endpoints.quote?.(body.cart)) ?? quote : payment();
    response.writeHead(result instanceof Error ? 500 : 200, { 'Content-Type': 'application/json' }).end(JSON.stringify(result));
    return;
  }
  const bank = `<!doctype html><title>Bank</title><a href="${encodeURI(searchParams.get('back') ?? '')}">Return</a>`;
  response.writeHead(200, { 'Content-Type': 'text/html; charset=utf-8' }).end(pathname === '/bank' ? bank : pages.get(pathname));
});
await once(shop.listen(Number(new URL(server).port), '127.0.0.1'), 'listening');
after(() => shop.close().closeAllConnections());
