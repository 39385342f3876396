// @ts-check
// One-off requests for the demo and its tour. A shopper's changes go through cartd-client instead.
import { traced } from './exchange.js';
import { pauseAtLeast } from './wait.js';

/**
 * @typedef {object} Options
 * @property {unknown} [body]
 * @property {string} [token]
 * @property {string} [customer]
 * @property {string} [context] the Cart-Context
 * @property {string} [key] the Idempotency-Key, which makes a request count once across all nodes
 */

/** Whether the page is served by `cartd demo`. */
export const inDemo = document.querySelector('meta[name=cartd]')?.getAttribute('content') === 'demo';

/** Whether callers may set prices, name customers and complete checkouts, as with --dev. */
export const trusted = document.querySelector('meta[name=cartd-prices]')?.getAttribute('content') === 'true';

/** Whether the nodes get prices and totals from the built-in sample shop. */
export const sampleShop = document.querySelector('meta[name=cartd-sample-shop]') !== null;

/** The error for a non-2xx response or a network failure. */
export class Problem extends Error {
  /**
   * The full problem document.
   * @type {object | undefined}
   */
  problem;

  /**
   * @param {string} name as in /problems/<name>; 'unreachable' if there was no response
   * @param {string} detail
   * @param {number} [status]
   * @param {number} [retryAfter] in ms; set if the request can be retried
   */
  constructor(name, detail, status = 0, retryAfter) {
    super(detail);
    this.name = name;
    this.status = status;
    this.retryAfter = retryAfter;
  }
}

/** Returns a random 128-bit Idempotency-Key. crypto.randomUUID needs HTTPS or localhost. */
export const newKey = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join('');

/**
 * Sends a request and returns the response if its status is 2xx. It repeats the request while an overloaded node refuses it.
 * @param {string} method
 * @param {string} url
 * @param {Options} [options]
 * @returns {Promise<Response>}
 * @throws {Problem}
 */
export async function send(method, url, { body, token, customer, context, key = newKey() } = {}) {
  const headers = new Headers();
  if (body !== undefined) headers.set('Content-Type', 'application/json');
  if (method !== 'GET') headers.set('Idempotency-Key', key);
  if (token) headers.set('Cart-Token', token);
  if (customer) headers.set('Cart-Customer', customer);
  if (context) headers.set('Cart-Context', context);
  const init = {
    method, headers, body: body === undefined ? undefined : JSON.stringify(body),
    keepalive: method !== 'GET', // Finish a write even if the page closes.
  };
  for (;;) {
    const response = await traced(url, init).catch(() => null);
    if (response?.ok) return response;
    const error = await problemOf(response);
    if (error.name !== 'overloaded') throw error;
    await pauseAtLeast(error.retryAfter);
  }
}

export const read = async (/** @type {string} */ url) => (await send('GET', url)).json();

/** Reports whether the resource at a URL exists. It throws a Problem if the response is inconclusive. */
export const exists = (/** @type {string} */ url) =>
  send('GET', url).then(() => true, (error) => {
    if ([400, 404, 410].includes(error.status)) return false;
    throw error;
  });

/** Returns the error for a failed request. The response is null after a network failure. */
export async function problemOf(/** @type {Response | null} */ response) {
  if (!response) return new Problem('unreachable', 'The node is not responding.', 0, 1000);
  const problem = await response.json().catch(() => undefined);
  const { type = '', title = '', detail = '' } = problem ?? {};
  const after = response.headers.get('Retry-After');
  const error = new Problem(type.split('/').at(-1), detail || title || `The node returned status ${response.status}.`, response.status, after === null ? undefined : Number(after) * 1000);
  return Object.assign(error, { problem });
}

/** The address of MCP, at which a node with the sample shop serves shopping agents. */
export const agentsURL = `${location.origin}/ucp/2026-08-25/mcp`;
