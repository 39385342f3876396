// HTTP requests to cartd, and retry delays.
import type { Address, CartKey, Fetch, Problem } from './types.js';

export const baseURL = (url: Address) => (typeof url === 'string' ? url : url()).replace(/\/$/, '');

export const cartURL = (url: Address, key?: CartKey) => `${baseURL(url)}/v1/carts${key ? `/${encodeURIComponent(key.id)}` : ''}`;

/** An error of the client. `retryAfter` is the response's `Retry-After` in ms, or 0. */
export type Failure = Error & { problem?: Problem; retryAfter?: number };

export const errorOf = (problem: Problem, response?: Response | void): Failure =>
  Object.assign(Error(problem.detail), { problem, retryAfter: retryAfterOf(response) });

/** Reports whether a node refused a request because it has too many. Such a request had no effect. */
export const isOverload = (problem?: Problem) => problem?.type === '/problems/overloaded';

export const closed: Problem = { type: '/problems/client-closed', detail: 'The cart client is closed.' };

export const noResponse: Problem = { detail: 'The shop is not responding.' };

/** A request for a cart, or for a new cart if there is no `key`. */
export interface CartRequest {
  method: string;
  key?: CartKey;
  /** The path below the cart's URL. */
  path?: string;
  context?: string;
  /** The id of an edit, which is its idempotency key. */
  operation_id?: string;
  body?: object;
}

export type Requester = ReturnType<typeof requester>;

/**
 * Returns a function that sends one request. The timeout is 10 s plus 10 s per previous failure, up to 60 s, to allow
 * for slow networks.
 */
export const requester = (url: Address, send?: Fetch) => ({ method, key, path = '', context, operation_id, body }: CartRequest, failures = 0) =>
  (send ?? fetch)(cartURL(url, key) + path, {
    method,
    headers: {
      ...(body && { 'Content-Type': 'application/json' }),
      ...(key?.token && { 'Cart-Token': key.token }),
      ...(context && { 'Cart-Context': context }),
      ...(operation_id && { 'Idempotency-Key': operation_id }),
    },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(10_000 * Math.min(failures + 1, 6)),
  });

/** Returns the response's JSON, or a problem without a type if the body is anything else, such as an error page. */
export const bodyOf = async (response: Response) =>
  (await response.json().catch(() => {})) ?? { status: response.status, detail: `HTTP ${response.status}` };

/** Replaces `Response.json`, which Safari 16 lacks. Only the client reads the response, so it needs no content type. */
export const jsonResponse = (body: object, init: ResponseInit) => new Response(JSON.stringify(body), init);

export const contextOf = (response: Response) => response.headers.get('Cart-Context') ?? '';

/** Returns the response's `Retry-After` in ms, or 0 if it has none. */
export const retryAfterOf = (response?: Response | void) => 1000 * Number(response?.headers.get('Retry-After')) || 0;

/** Returns the exponential backoff in ms after `failures` failures. Jitter keeps pages from all retrying at once. */
export const backoff = (failures: number, maxDelay: number) => Math.min(250 * 2 ** failures, maxDelay) * (1 - Math.random() / 2);

/** Adds up to a second to a `Retry-After` in ms, so that pages that were refused together do not retry together. */
export const withJitter = (retryAfter: number) => retryAfter + 1000 * Math.random();

export const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
