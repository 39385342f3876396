// @ts-check
// The agent's API key, and the requests that carry it. The key is kept only in memory, because a proxy may put this page
// on the shop's origin, whose other scripts could read any storage.
import { signal } from '../vendor/signals.js';
import { inDemo, Problem, problemOf, read, trusted } from '../lib/api.js';
import { pauseAtLeast } from '../lib/wait.js';
import { forgetSearches } from './route.js';

/** @import { Cart, Checkout, components } from '../vendor/cartd-client.js' */
/** @typedef {Record<string, string>} Query */
/** @typedef {{ carts: Cart, checkouts: Checkout, tasks: components['schemas']['Task'] }} Items the items of each list */

/** The signed-in agent, or null. With --dev, no key is needed. */
export const session = signal(trusted ? { key: '', isAdmin: true } : null);

/** Returns the prefix of the API's paths. The demo has one for each node, and visitors can kill any of them. */
async function apiPrefix() {
  if (!inDemo) return '';
  /** @type {{ nodes: { name: string, state: string }[] }} */
  const { nodes } = await read('/demo/state');
  const node = nodes.find(({ state }) => state === 'running') ?? nodes[0];
  return `/demo/nodes/${node.name}`;
}

const maxRetries = 2;

/** The longest Retry-After that an agent waits for, in ms. */
const maxRetryAfter = 5000;

/** @typedef {{ query?: Query | string[][], signal?: AbortSignal, key?: string }} Options */

/**
 * Is like {@link exchange}, but returns the JSON of the response, if any.
 * @param {string} method
 * @param {string} path
 * @param {Options} [options]
 * @returns {Promise<any>}
 */
export async function request(method, path, options) {
  const response = await exchange(method, path, options);
  return response.status === 204 ? undefined : response.json();
}

/**
 * Sends a request without a body, and returns the response. It retries after 503, so the request must be idempotent.
 * @param {string} method
 * @param {string} path
 * @param {Options} [options]
 * @throws {Problem}
 */
export async function exchange(method, path, { query, signal, key = session.peek()?.key } = {}) {
  const url = new URL((await apiPrefix()) + path, location.origin);
  url.search = new URLSearchParams(query).toString();
  const headers = key ? { Authorization: `Bearer ${key}` } : undefined;
  const send = () => fetch(url, { method, headers, signal, cache: 'no-store' }).catch(() => null);
  let response = await send();
  for (let retries = 0; response?.status === 503 && retries < maxRetries; retries++) {
    const { retryAfter = 0 } = await problemOf(response.clone());
    if (retryAfter > maxRetryAfter) break;
    await pauseAtLeast(retryAfter);
    response = await send();
  }
  if (response?.status === 401) throw new Problem('unauthorized', 'This key is unknown or has been revoked. Sign in with another one.', 401);
  // An incomplete erasure has taken effect, and its headers say what remains.
  const isPartial = response?.status === 409 && response.headers.has('Cart-Unsearched-Regions');
  if (response && isPartial) return response;
  if (!response?.ok) throw await problemOf(response);
  return response;
}

/** Reports whether an error is a response with one of the given statuses. */
export const hasStatus = (/** @type {unknown} */ error, /** @type {number[]} */ ...statuses) => error instanceof Problem && statuses.includes(error.status);

/**
 * Reports whether a key's scopes permit reading a path. The query is invalid on purpose: a node checks the scope first,
 * so the request reads no data, and works while the database is down.
 */
async function permits(/** @type {string} */ key, /** @type {string} */ path) {
  try {
    await request('GET', path, { key, query: { limit: '0' } });
  } catch (error) {
    if (hasStatus(error, 403)) return false;
    const awaitsUpgrade = error instanceof Problem && error.name === 'upgrade-pending';
    if (!hasStatus(error, 400, 422) && !awaitsUpgrade) throw error;
  }
  return true;
}

/** Starts a session, or throws an error that says why the key cannot be used. */
export async function signIn(/** @type {string} */ key) {
  if (!/^cartd_\w+$/.test(key)) throw new Error('This is not an API key. A key is one word that starts with cartd_.');
  const [isStaff, isAdmin] = await Promise.all([permits(key, '/v1/carts'), permits(key, '/v1/guests')]);
  if (!isStaff) throw new Error('This key has neither the support nor the admin scope.');
  session.value = { key, isAdmin };
}

export function signOut() {
  session.value = null;
  forgetSearches();
  location.hash = '';
}

/** Names the regions whose carts a search may have missed. */
export function unsearchedNotice(/** @type {Headers} */ headers) {
  const regions = headers.get('Cart-Unsearched-Regions');
  if (!regions) return '';
  return `These regions were not searched, and may have more carts: ${regions}. Repeat this later, once they are back.`;
}

/**
 * Reads a list from `cursor` on, until it has enough items or ends. Any page may be empty.
 * @template {keyof Items} Name
 * @param {Name} name
 * @param {Query} filters
 * @param {{ signal?: AbortSignal, cursor?: string, enough?: number, keep?: (item: Items[Name]) => boolean }} options
 * @returns {Promise<{ items: Items[Name][], cursor: string, unsearched: string }>} the cursor is
 *   empty at the end; `unsearched` is the first {@link unsearchedNotice} of any page
 */
export async function list(name, filters, { signal, cursor = '', enough = Infinity, keep = () => true }) {
  const items = [];
  let unsearched = '';
  do {
    const response = await exchange('GET', `/v1/${name}`, { query: { ...filters, cursor }, signal });
    const page = await response.json();
    unsearched ||= unsearchedNotice(response.headers);
    items.push(...page[name].filter(keep));
    cursor = page.next_cursor ?? '';
  } while (cursor && items.length < enough);
  return { items, cursor, unsearched };
}
