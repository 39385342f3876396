// Requests to cartd, with deadlines, retries and failover between nodes.
import { backoff, isOverload, retryAfterOf, sleep, type Failure } from '../request.js';
import type { Fetch, Problem } from '../types.js';
import { CartdError, cartUnavailable } from './error.js';

/** The time limit of one call, which may make several requests. */
export class Deadline {
  readonly timeout: number;
  readonly #end: number;

  constructor(timeout: number) {
    this.timeout = timeout;
    this.#end = performance.now() + timeout;
  }

  /** The time left, in ms. */
  get remaining() {
    return this.#end - performance.now();
  }
}

export interface Call {
  method: string;
  /** The path after `/v1`. */
  path: string;
  deadline: Deadline;
  /** Gives the request the rights of the API key. By default it has the rights of the shopper that `headers` names. */
  asShop?: boolean;
  /** Headers without a value are omitted. */
  headers?: Record<string, string | null | undefined>;
  /** An object to encode as JSON, or bytes to send unchanged. */
  body?: object;
  /** How many times to try each node. The default is twice for a read, and until the deadline for a write. */
  rounds?: number;
  /** Requests an event stream, which stays open until this signal aborts. */
  stream?: AbortSignal;
}

export interface Reply<T = unknown> {
  /** Its body has been consumed, unless it is an event stream. */
  response: Response;
  body: T;
}

export interface Connection {
  /** The base URL of cartd, without `/v1`. Give several nodes as an array or separated by commas. */
  url: string | string[] | undefined;
  /** An API key with the `storefront` scope. */
  apiKey: string | undefined;
  /** Replaces the global `fetch`. */
  fetch?: Fetch;
}

/** Problems that last longer than a shopper waits, or for which the caller has a fallback. They get only one round. */
const lasting = ['/problems/context-unavailable', '/problems/pricing-unavailable', '/problems/upgrade-pending'];

export class Transport {
  readonly #urls: string[];
  readonly #apiKey: string;
  readonly #fetch?: Fetch;
  /** The index of the node to try first. It moves on when that node fails. */
  #preferred = 0;

  constructor({ url = [], apiKey = '', fetch }: Connection) {
    this.#urls = [url].flat().flatMap((list) => list.split(',')).map((one) => one.trim().replace(/\/+$/, '')).filter(Boolean);
    this.#apiKey = apiKey.trim();
    this.#fetch = fetch;
  }

  /** Sends a request and returns the successful response. It throws a `CartdError` otherwise. */
  async call<T>(call: Call): Promise<Reply<T>> {
    const reply = await this.send(call);
    if (!reply.response.ok) throw errorOf(reply);
    return reply as Reply<T>;
  }

  /**
   * Sends a request until a node gives a final response. If the time or the rounds run out, it returns the last problem
   * that a node reported, or throws if there was none.
   */
  async send(call: Call): Promise<Reply> {
    // The settings are checked here because frameworks load modules at build time, when secrets are not set.
    if (!this.#urls.length || !this.#urls.every((url) => /^https?:\/\//.test(url))) throw new TypeError('createCartHandler: `url` must be the http(s) URL of cartd');
    if (!/^[!-~]+$/.test(this.#apiKey)) throw new TypeError('createCartHandler: `apiKey` must be the first line that `cartd apikey` prints');

    const { deadline, rounds = call.method === 'GET' ? 2 : Infinity } = call;
    const init = this.#init(call);
    const nodes = this.#urls.length;
    let last: Reply | undefined;
    let cause: unknown;
    let retryAfter = 0;
    for (let round = 1; ; round++) {
      retryAfter = 0;
      for (let i = 0, first = this.#preferred; i < nodes && deadline.remaining > 0; i++) {
        const node = (first + i) % nodes;
        let overloaded = false;
        try {
          last = await this.#attempt(this.#urls[node], call, init);
          retryAfter = Math.max(retryAfter, retryAfterOf(last.response));
          overloaded = isOverload(last.body as Problem | undefined);
          if (last.response.status === 429) break; // Another node would only evade the limit.
          if (last.response.status < 500) return last;
        } catch (error) {
          cause = error;
          retryAfter = Math.max(retryAfter, (error as Failure | undefined)?.retryAfter ?? 0);
        }
        if (this.#preferred === node) this.#preferred = (node + 1) % nodes;
        if (overloaded) break; // The next node gets the retry, but asking it at once would multiply the load.
      }
      const delay = retryAfter ? delayWithin(deadline, retryAfter) : backoff(round - 2, 1000);
      if (round >= rounds || delay >= deadline.remaining || (last && lasting.includes(errorOf(last).problem.type ?? ''))) break;
      await sleep(delay);
    }
    if (last) return last;
    throw new CartdError({ ...cartUnavailable }, { cause, retryAfter });
  }

  /** Returns an AES-GCM key that depends only on the API key and on `purpose`, so that all of a shop's servers have it. */
  async deriveKey(purpose: string): Promise<CryptoKey> {
    const encoder = new TextEncoder();
    const secret = await crypto.subtle.importKey('raw', encoder.encode(`cartd secret for ${this.#apiKey}`), 'HKDF', false, ['deriveKey']);
    const derivation: HkdfParams = { name: 'HKDF', hash: 'SHA-256', salt: new Uint8Array(), info: encoder.encode(purpose) };
    return crypto.subtle.deriveKey(derivation, secret, { name: 'AES-GCM', length: 256 }, false, ['encrypt', 'decrypt']);
  }

  /** Builds the request once, so that all attempts have the same idempotency key. */
  #init({ method, asShop, headers: given = {}, body }: Call): RequestInit {
    const headers = new Headers({ Authorization: `${asShop ? 'Bearer' : 'Shopper'} ${this.#apiKey}` });
    if (body) headers.set('Content-Type', 'application/json');
    if (method !== 'GET') headers.set('Idempotency-Key', crypto.randomUUID());
    for (const [name, value] of Object.entries(given)) if (value) headers.set(name, value);
    return { method, headers, body: body instanceof Uint8Array ? (body as BodyInit) : JSON.stringify(body), cache: 'no-store', redirect: 'manual' };
  }

  /** Sends one request. It throws unless a complete response arrives from cartd, as opposed to a proxy. */
  async #attempt(url: string, { path, deadline, stream }: Call, init: RequestInit): Promise<Reply> {
    // A node that hangs must leave time for another.
    const limit = Math.min(deadline.remaining, deadline.timeout / Math.min(this.#urls.length, 2));
    const attempt = new AbortController();
    const timer = setTimeout(() => attempt.abort(new Error(`${url} did not respond within ${Math.round(limit)} ms`)), limit);
    stream?.addEventListener('abort', () => attempt.abort());
    try {
      stream?.throwIfAborted();
      const response = await (this.#fetch ?? fetch)(`${url}/v1${path}`, { ...init, signal: attempt.signal });
      const { ok, status, headers } = response;
      if (status === 204 || status === 304 || (stream && ok && headers.get('Content-Type')?.startsWith('text/event-stream'))) return { response, body: undefined };
      const body = parse(await response.text());
      if (ok ? body && !stream : status >= 400 && body?.type?.startsWith?.('/problems/')) return { response, body };
      throw Object.assign(new Error(`${url} returned a ${status} response that is not from cartd`), { retryAfter: retryAfterOf(response) });
    } finally {
      clearTimeout(timer);
    }
  }
}

/** Adds jitter to `retryAfter`. The jitter takes at most half of the time that is left after that, so that the request still fits. */
function delayWithin(deadline: Deadline, retryAfter: number) {
  const spare = Math.max(0, deadline.remaining - retryAfter);
  return retryAfter + Math.min(retryAfter, spare / 2) * Math.random();
}

export const errorOf = ({ response, body }: Reply) =>
  new CartdError({ detail: `HTTP ${response.status}`, ...(body as object), status: response.status }, { retryAfter: retryAfterOf(response) });

function parse(text: string) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Encodes one segment of a path. It rejects values that would make the URL name another route. */
export function segment(value: string) {
  if (typeof value === 'string' && !/^\.{0,2}$/.test(value) && !/\p{Surrogate}/u.test(value)) return encodeURIComponent(value);
  throw new CartdError({ type: '/problems/validation-failed', status: 422, detail: `${JSON.stringify(value)} is not a valid id or code.` });
}

/** Turns NaN and Infinity into strings, which cartd rejects. JSON would turn them into null, which means "omitted". */
export const strict = (value?: number | null) => (typeof value === 'number' && !Number.isFinite(value) ? `${value}` : value);
