// Copies the cart of a reminder link. The browser never uses that cart itself: anyone can send a link to their own cart, and
// would then read what the recipient enters.
import { requestInit } from '../identity.js';
import { findLine } from '../lines.js';
import { linesToRaise } from '../links.js';
import { bodyOf, cartURL, errorOf, noResponse } from '../request.js';
import type { ShopClient } from '../shop.js';
import { transact, type Store } from '../store.js';
import type { Address, Cart } from '../types.js';
import { despiteOverload } from './busy.js';

/** How many characters of a token are stored. They tell two links apart, but open no cart. */
const markLength = 8;

/** Returns undefined if the link is invalid or has expired. */
async function readLinked(url: Address, id: string, token: string): Promise<Cart | undefined> {
  const response = await fetch(cartURL(url, { id }), requestInit('GET', { 'Cart-Token': token })).catch(() => {});
  if (!response) throw errorOf(noResponse);
  if (response.ok) return response.json();

  const isTemporary = response.status === 429 || response.status >= 500;
  if (isTemporary) throw errorOf(await bodyOf(response), response);
  return undefined;
}

/**
 * Records that this browser has used a link, and reports whether that is news. The linked cart keeps its lines, so a reload
 * would otherwise restore what the shopper has removed or bought.
 */
async function markUsed(store: Store | undefined, name: string, token: string): Promise<boolean> {
  const mark = token.slice(0, markLength);
  let isFirstUse = false;
  await transact<string>(store, `${name} reminder`, (last) => {
    isFirstUse = last !== mark;
    return mark;
  });
  return isFirstUse;
}

/** Copies the lines and discount codes of the cart in `code`, once per browser. A guest's cart that has lines stays as it is. */
export async function copyReminder(client: ShopClient, code: string, url: Address, store: Store | undefined, name: string): Promise<void> {
  const [, id, token] = code.match(/^([\w-]+)\.([\w-]+)$/) ?? [];
  if (!id) return;
  if (client.key?.id === id) {
    await markUsed(store, name, token);
    return;
  }

  await client.refresh();
  const linked = await despiteOverload(() => readLinked(url, id, token));
  const inUse = client.current.line_items.length && !client.current.customer_id;
  if (!linked?.line_items.length || inUse) return;
  if (!(await markUsed(store, name, token))) return;

  const own = client.current;
  const lines = linesToRaise(own, linked.line_items).map((line) => (findLine(own, line) ? client.set(line, line.quantity) : client.add(line)));
  const codes = linked.discount_codes.map((discountCode) => client.applyCode(discountCode));
  // The client reports a rejection in its `refused` event.
  void Promise.allSettled([...lines, ...codes]);
}
