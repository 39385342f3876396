// HTTP requests to cartd, and retry delays.
import type { Address, CartKey, Fetch, Problem } from './types.js';

export const baseURL = (url: Address) => (typeof url === 'string' ? url : url()).replace(/\/$/, '');

export const cartURL = (url: Address, key?: CartKey) => `${baseURL(url)}/v1/carts${key ? `/${encodeURIComponent(key.id)}` : ''}`;

export const errorOf = (problem: Problem) => Object.assign(new Error(problem.detail), { problem });

export type Requester = ReturnType<typeof requester>;

/**
 * Returns a function that sends one request. With a `key`, it reads that cart or posts to `path` under it. Without one,
 * it creates a cart. The timeout is 10 s plus 10 s per previous failure, up to 60 s, to allow for slow networks.
 */
export const requester = (url: Address, send?: Fetch) => (failures: number, key?: CartKey, path = '', context?: string, body?: object) =>
  (send ?? fetch)(cartURL(url, key) + path, {
    method: body || path ? 'POST' : 'GET',
    headers: {
      ...(body && { 'Content-Type': 'application/json' }),
      ...(key?.token && { 'Cart-Token': key.token }),
      ...(context && { 'Cart-Context': context }),
    },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(10_000 * Math.min(failures + 1, 6)),
  });

/** Returns the response's `Retry-After` in ms, or 0 if it has none. */
export const retryAfterOf = (response: Response) => 1000 * Number(response.headers.get('Retry-After')) || 0;

/** Returns the exponential backoff in ms after `failures` failures. Jitter keeps pages from all retrying at once. */
export const backoff = (failures: number, maxDelay: number) => Math.min(250 * 2 ** failures, maxDelay) * (1 - Math.random() / 2);
