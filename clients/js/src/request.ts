// A request to cartd, and when to make the next.
import type { Address, CartKey, Fetch, Problem } from './types.js';

export const baseURL = (url: Address) => (typeof url === 'string' ? url : url()).replace(/\/$/, '');

export const cartURL = (url: Address, key?: CartKey) => `${baseURL(url)}/v1/carts${key ? `/${encodeURIComponent(key.id)}` : ''}`;

export const errorOf = (problem: Problem) => Object.assign(new Error(problem.detail), { problem });

export type Requester = ReturnType<typeof requester>;

/**
 * Returns what reads the cart of key, posts to a path below it or, without a key, makes a cart. Each of the failures before it gives
 * a request more time, for the sake of slow networks.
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

/** How long an answer says to wait, in ms; 0 where it does not. */
export const retryAfterOf = (response: Response) => 1000 * Number(response.headers.get('Retry-After')) || 0;

/** How long to wait after so many failures, in ms. It is random, so that pages do not all come back at once. */
export const backoff = (failures: number, most: number) => Math.min(250 * 2 ** failures, most) * (1 - Math.random() / 2);
