// Opens a checkout for the shopper of a request.
import { sameIds, selectedIds, selectionIgnored, type LineFilter } from '../lines.js';
import type { Checkout, Money, Snapshot } from '../types.js';
import { requireShown } from './buyer.js';
import { headersOf, isForeignContext, type CommandOptions } from './context.js';
import { digest } from './digest.js';
import type { HoldInput } from './endpoints.js';
import { CartdError, cartdError, isRejection } from './error.js';
import type { Session } from './session.js';
import { strict, type Call } from './transport.js';

export interface CheckoutOptions extends CommandOptions {
  /** The total that the shopper saw. A number is in minor units. If cartd has a quote endpoint, set this or `quoteId`. */
  expectedTotal?: Money | number;
  /**
   * The `id` of the quote that the shopper saw, which also covers the email, both addresses and the shipping option. An
   * empty value is ignored.
   */
  quoteId?: string | null;
  /** The lines to buy, instead of those that `select` chooses. An empty list is an error. */
  lineItemIds?: string[];
  /**
   * Holds in addition to those of the catalog and the quote endpoint. They are sent with the shop's rights, so never take
   * them from a form. They require `expectedTotal` or `quoteId`. Without `context`, the checkout is for the cart as it
   * is now. A browser can open a checkout through `routes` without them.
   */
  holds?: HoldInput[];
}

/** Opens a checkout. If the same form has already been paid for, it returns that checkout instead of an error. */
export async function checkout(session: Session, options: CheckoutOptions, select?: LineFilter): Promise<Checkout> {
  const { context, idempotencyKey, expectedTotal, quoteId, lineItemIds, holds } = options;
  // cartd lets the shop omit the total, but these values come from a form.
  const hasExpectation = Boolean(quoteId) || (expectedTotal ?? null) !== null;
  if (holds?.length && !hasExpectation) throw new TypeError('checkout: `holds` requires `expectedTotal` or `quoteId`');

  const form = await digest(context || idempotencyKey, quoteId, expectedTotal, lineItemIds);
  const snapshot = await session.load();
  requireShown(session);
  try {
    if (!snapshot) throw cartdError(404, '/problems/cart-not-found', 'The cart is empty.');
    const ids = lineItemIds ?? selectedIds(snapshot.cart, select);
    const opened = await open(session, snapshot, { ...options, lineItemIds: ids });
    if (ids && !sameIds(ids, opened.line_item_ids)) throw new CartdError(selectionIgnored);
    await session.opened(opened);
    session.cookies.updateIfWritable({ confirmed: { form, checkout: opened.id } });
    return opened;
  } catch (error) {
    // Without a context, the form for a second purchase of the same goods looks like the first.
    const mayBeRepeat = context || !snapshot?.cart.line_items.length;
    const order = isRejection(error) && mayBeRepeat && (await orderOf(session, form));
    if (order) return order;
    if (isForeignContext(error)) throw cartdError(409, '/problems/checkout-conflict', 'The cart has changed.', { cart: snapshot?.cart });
    throw error;
  }
}

/** Returns the checkout that a form opened, if it has been completed. */
async function orderOf(session: Session, form: string): Promise<Checkout | undefined> {
  const { confirmed } = session.cookies.read();
  if (confirmed?.form !== form) return undefined;
  const earlier = await session.callCheckout('GET', confirmed.checkout);
  return earlier?.state === 'completed' ? earlier : undefined;
}

async function open(session: Session, { cart, context }: Snapshot, options: CheckoutOptions): Promise<Checkout> {
  const { expectedTotal, quoteId, lineItemIds, holds } = options;
  const expected_total = typeof expectedTotal === 'number' ? { amount: strict(expectedTotal) as number, currency: session.currency } : expectedTotal;
  const headers = headersOf(session, context, options);
  const path = `/carts/${cart.id}/checkout`;
  const contextIsFromForm = headers['Cart-Context'] !== context;
  if (holds?.length && contextIsFromForm) await verifyContext(session, path, headers, lineItemIds);

  const opening = { quote_id: quoteId || undefined, expected_total, line_item_ids: lineItemIds };
  const { body } = holds?.length
    ? await openWithHolds(session, path, headers, { ...opening, holds })
    : await session.call<Checkout>('POST', path, headers, opening);
  return body;
}

/**
 * Throws unless the shopper may open a checkout with the context in `headers`. cartd trusts a context from the shop, and a
 * forged one can restore units at a back end's price.
 *
 * The check is an opening with the shopper's rights and an id that no quote has. A node compares that id after it has accepted
 * the context, so no checkout without the holds is opened. The request succeeds only as the replay of an idempotency key.
 */
async function verifyContext(session: Session, path: string, headers: Call['headers'], line_item_ids?: string[]): Promise<void> {
  try {
    await session.call('POST', path, headers, { quote_id: 'none', line_item_ids });
  } catch (error) {
    const isConflict = error instanceof CartdError && error.problem.type === '/problems/checkout-conflict';
    const onlyQuoteDiffers = isConflict && error.problem.detail.startsWith('The total, a price, ');
    if (!onlyQuoteDiffers) throw error;
  }
}

/**
 * Opens a checkout with the shop's rights, which holds require, so the caller must have loaded the cart as the shopper. It
 * returns the checkout as the shopper sees it, because the opening's response has the holds and the private metadata.
 */
async function openWithHolds(session: Session, path: string, headers: Call['headers'], body: object) {
  const opened = await session.transport.call<Checkout>({ method: 'POST', path, headers, body, asShop: true, deadline: session.deadline });
  return session.call<Checkout>('GET', `/checkouts/${opened.body.id}`, session.credentials);
}
