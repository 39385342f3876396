// Adapts a client to an overloaded node, which refuses reads first, then writes and quotes, and checkouts last.
import { peek, type Identity } from './identity.js';
import { errorOf, isOverload, jsonResponse, retryAfterOf, type Failure } from './request.js';
import type { Tab } from './tab.js';
import type { Fetch, Problem } from './types.js';

/** The longest wait that tabs share, in ms. A later time in the store means that the clock was set back. */
const maxSharedWait = 60_000;

const overloaded: Problem = { type: '/problems/overloaded', status: 503, detail: 'The shop is busy. Try again in a moment.' };

export class Overload {
  /** Set before the first request. */
  tab!: Tab;
  readonly #identity: Identity;
  readonly #send: Fetch;
  /** Set if the sender's last request was refused. */
  #refusal?: Failure;

  constructor(identity: Identity, send: Fetch) {
    this.#identity = identity;
    this.#send = send;
  }

  /**
   * Sends a request, unless one of its kind was refused and `Retry-After` has not passed. It then repeats the refusal.
   * Otherwise every tab would send the shared queue in turn, and a page that becomes visible would not wait either.
   */
  fetch: Fetch = async (url, init) => {
    const other = init.method === 'POST' && /\/(tickets|quote)$/.exec(url)?.[1];
    const kind = other || (init.method === 'GET' ? 'read' : 'write');
    const wait = ((await this.tab.access()).retryAt?.[kind] ?? 0) - Date.now();
    const waits = wait > 0 && wait <= maxSharedWait;
    if (!other) this.#refusal = undefined;
    const response = waits ? jsonResponse(overloaded, { status: 503, headers: { 'Retry-After': `${wait / 1000}` } }) : await this.#send(url, init);
    const problem = response.status === 503 ? await peek(response) : undefined;
    if (!isOverload(problem)) return response;

    if (!other) this.#refusal = errorOf(problem, response);
    if (!waits) await this.tab.access(({ retryAt }) => ({ retryAt: { ...retryAt, [kind]: Date.now() + retryAfterOf(response) } }));
    return response;
  };

  /**
   * Is like the tab's `saved`, but rejects with the refusal, and succeeds if only a read was refused. A quote or a checkout
   * needs no fresh read, because the node compares the cart with the request's context.
   */
  saved = async (): Promise<void> => {
    const { client, signal, saved } = this.tab;
    try {
      await saved();
    } catch (error) {
      const refusal = this.#refusal;
      if (!refusal || signal.aborted) throw error;
      const awaitsLogin = client.key?.token && (await this.#identity.hasCart?.());
      if (client.pending.length || !client.context || awaitsLogin) throw refusal;
    }
  };
}
