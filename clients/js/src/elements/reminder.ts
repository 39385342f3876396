// Opens a reminder link. The node copies the linked cart's lines, so the browser never uses that cart itself: anyone can send a
// link to their own cart, and would then read what the recipient enters.
import { requestInit, type HeaderMap } from '../identity.js';
import type { State } from '../queue.js';
import { keyOfLink, type RestoredCart } from '../reminders.js';
import { backoff, bodyOf, cartURL, contextOf, errorOf, noResponse, sleep, withJitter, type Failure } from '../request.js';
import type { ShopClient } from '../shop.js';
import { serialized, transact, type Store } from '../store.js';
import type { Address, RestoreReport } from '../types.js';

/** The longest delay between attempts without a `Retry-After`, in ms. */
const maxBackoff = 10_000;

export interface ReminderOptions {
  url: Address;
  currency: string;
  store: Store | undefined;
  /** The cart's name in the store. */
  name: string;
  credentials(): Promise<HeaderMap | undefined>;
  /** Called after each attempt that must be repeated. */
  onDelay(): void;
}

const reportOf = (status: RestoreReport['status']): RestoreReport => ({ status, copied: [], left_out: [] });

/** Returns the code of a link that an earlier page of this tab could not finish, if any. */
export function unfinishedReminder(name: string): string | undefined {
  try {
    return sessionStorage.getItem(`${name} reminder`) ?? undefined;
  } catch {
    return undefined; // The browser blocks site data.
  }
}

function setUnfinished(name: string, code?: string): void {
  try {
    if (code) sessionStorage.setItem(`${name} reminder`, code);
    else sessionStorage.removeItem(`${name} reminder`);
  } catch {
    // The link then completes only while this page is open.
  }
}

async function send(url: string, init: RequestInit) {
  const response = await fetch(url, init).catch(() => {});
  if (!response) throw errorOf(noResponse);
  return { response, body: await bodyOf(response) };
}

/** Returns the status that a link would have for a new cart. */
async function checkLink({ url, currency }: ReminderOptions, { id, token }: { id: string; token: string }): Promise<RestoreReport['status']> {
  const { response, body } = await send(cartURL(url, { id }), requestInit('GET', { 'Cart-Token': token }));
  if (body.type === '/problems/cart-merged') return 'merged';
  if (body.type === '/problems/cart-not-found' || body.type === '/problems/cart-expired') return 'invalid';
  if (!body.line_items) throw errorOf(body, response);
  if (!body.line_items.length) return 'empty';
  return body.currency === currency ? 'restored' : 'other_currency';
}

async function attempt(client: ShopClient, code: string, options: ReminderOptions): Promise<RestoreReport> {
  const linked = keyOfLink(code);
  if (!linked) return reportOf('invalid');
  await client.refresh();
  if (client.retrying) throw errorOf(noResponse);

  if (!client.key) {
    const status = await checkLink(options, linked);
    if (status !== 'restored') return reportOf(status);
    await client.update({}); // The first command creates the cart.
  }

  const { key, context } = client;
  const identity = key?.token ? { 'Cart-Token': key.token } : await options.credentials();
  const init = requestInit('POST', { ...identity, ...(context && { 'Cart-Context': context }) }, { code });
  const { response, body } = await send(`${cartURL(options.url, key)}/restore`, init);
  if (!body.restore_report) throw errorOf(body, response);

  const { restore_report: report, ...cart }: RestoredCart = body;
  const hasReceipts = report.status === 'restored' && cart.id !== linked.id;
  if (hasReceipts) await serialized(() => transact<State>(options.store, options.name, (state) => ({ ...state!, linked: cart.id })));
  await client.refresh({ cart, context: contextOf(response) });
  return report;
}

/**
 * Reports whether a later attempt can succeed. The client replaces a cart that is gone, the page may renew a login, and a node of an
 * earlier release, which responds with 404, will be upgraded.
 */
function mayPass({ problem }: Failure): boolean {
  const status = problem?.status ?? 500;
  return !!problem && (!problem.type || status >= 500 || [401, 404, 410, 429].includes(status));
}

/** Copies the lines and discount codes of the cart in `code` into the shopper's. It waits for the end of an outage. */
export async function openReminder(client: ShopClient, code: string, options: ReminderOptions): Promise<RestoreReport> {
  setUnfinished(options.name, code);
  try {
    for (let failures = 0; ; failures++) {
      try {
        return await attempt(client, code, options);
      } catch (error) {
        if (!mayPass(error as Failure)) throw error;
        options.onDelay();
        const { retryAfter } = error as Failure;
        await sleep(retryAfter ? withJitter(retryAfter) : backoff(failures, maxBackoff));
      }
    }
  } finally {
    setUnfinished(options.name);
  }
}
