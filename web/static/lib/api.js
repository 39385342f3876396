// @ts-check
// Single requests, as the demo and its tour make them. What a shopper clicks goes through cartd-client instead.

/**
 * @typedef {object} Options
 * @property {unknown} [body]
 * @property {string} [token]
 * @property {string} [context] what the client has seen
 * @property {string} [key] the Idempotency-Key: under one key a request counts once, at whatever nodes
 */

/** Whether callers may set prices and titles, as they may with --dev. */
export const mayPrice = document.querySelector('meta[name=cartd-prices]')?.getAttribute('content') === 'true';

/** What an answer other than 2xx says, or why there was none. */
export class Problem extends Error {
  /**
   * @param {string} name as in /problems/<name>; 'unreachable' where there was no answer
   * @param {string} detail
   * @param {number} [status]
   * @param {number} [retryAfter] in ms, where repeating the request may help
   */
  constructor(name, detail, status = 0, retryAfter) {
    super(detail);
    this.name = name;
    this.status = status;
    this.retryAfter = retryAfter;
  }
}

/** A new Idempotency-Key of 128 bits; crypto.randomUUID is there on https and localhost alone. */
export const newKey = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join('');

/**
 * Sends a request, and returns an answer of 2xx.
 * @param {string} method
 * @param {string} url
 * @param {Options} [options]
 * @returns {Promise<Response>}
 * @throws {Problem}
 */
export async function send(method, url, { body, token, context, key = newKey() } = {}) {
  const headers = new Headers();
  if (body !== undefined) headers.set('Content-Type', 'application/json');
  if (method !== 'GET') headers.set('Idempotency-Key', key);
  if (token) headers.set('Cart-Token', token);
  if (context) headers.set('Cart-Context', context);
  const answer = await fetch(url, {
    method, headers, body: body === undefined ? undefined : JSON.stringify(body),
    keepalive: method !== 'GET', // a change is made also when the page is closed at once
  }).catch(() => null);
  if (!answer?.ok) throw await problemOf(answer);
  return answer;
}

/** @param {Response | null} answer */
async function problemOf(answer) {
  if (!answer) return new Problem('unreachable', 'The node does not answer.', 0, 1000);
  const { type = '', title = '', detail = '' } = await answer.json().catch(() => ({}));
  const after = answer.headers.get('Retry-After');
  return new Problem(type.split('/').at(-1), detail || title || `The node answered ${answer.status}.`, answer.status, after === null ? undefined : Number(after) * 1000);
}
