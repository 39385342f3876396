// The shopper's side of a checkout. Only the shop can complete one, from its back end or its payment endpoint.
import type { HeaderMap, Identity } from './identity.js';
import { sameIds, selectionIgnored } from './lines.js';
import { isEdit, lineKey } from './overlay.js';
import type { Purchases } from './purchases.js';
import { bodyOf, closed, contextOf, errorOf, isOverload, noResponse } from './request.js';
import type { QuoteOptions, Selection } from './selection.js';
import type { Tab } from './tab.js';
import type { CartKey, Checkout, CurrentCart, Money, PayOptions, PayResult, Problem, Quote } from './types.js';

export interface CheckoutOptions extends QuoteOptions {
  /** The total that the shopper saw. It defaults to the total of this cart's last quote, if there was one. */
  expected_total?: Money | null;
  /**
   * The `id` of the quote that the shopper saw, or null to send none. It defaults to that of this cart's last quote, if
   * that quote has the expected total and was made for the email, addresses and shipping option in `current`.
   */
  quote_id?: string | null;
}

/** Checkout calls are never queued or retried. On failure they reject with an error that has a `problem` property. */
export interface Checkouts {
  /**
   * Waits for queued commands to be saved, then opens a checkout of the selected lines of `current`. Opening the same
   * offer again returns the same checkout. After a `checkout-conflict`, `current` and `currentQuote` are up to date.
   */
  checkout(options?: CheckoutOptions): Promise<Checkout>;
  // This overload lets `checkout` be an event listener.
  checkout(): Promise<Checkout>;
  readCheckout(id: string): Promise<Checkout>;
  cancelCheckout(id: string): Promise<Checkout>;
  /**
   * Starts or continues a payment through the shop's payment endpoint. If the status is `action-required`, send the
   * shopper to `url`. It is safe to repeat with the same `fields`, and can take 30 s.
   */
  payCheckout(id: string, options?: PayOptions): Promise<PayResult>;
  /** Looks up the payment, as when the shopper returns, and completes the checkout if it is paid. It can take 30 s. */
  settleCheckout(id: string): Promise<PayResult>;
}

/**
 * Reports whether `cart` has the same lines and quantities as `shown`, and the same prices wherever `shown` has one.
 */
function asShown(shown: CurrentCart, cart: CurrentCart) {
  const lines = new Map(cart.line_items.map((line) => [lineKey(line), line]));
  return lines.size === shown.line_items.length && shown.line_items.every((seen) => {
    const line = lines.get(lineKey(seen));
    return line?.quantity === seen.quantity && (!seen.unit_price || seen.unit_price.amount === line.unit_price?.amount);
  });
}

/** Returns a string that changes with everything that a quote's id covers, except the total. */
const deliveryOf = (cart: CurrentCart) => JSON.stringify([cart.email, cart.shipping_address, cart.billing_address, cart.shipping_option]);

export const notAsShown: Problem = { type: '/problems/checkout-conflict', detail: 'The cart has changed.' };

type Adjusted = Partial<Pick<Quote, 'adjustments'>> | undefined;

/** Reports whether each code takes the same amount off both. The total does not imply that: it stays 0 while a gift card pays. */
export function sameCodeAmounts(shown: Adjusted, actual: Adjusted): boolean {
  const before = shown?.adjustments ?? [];
  const after = actual?.adjustments ?? [];
  const sum = (adjustments: Quote['adjustments'], code: string) =>
    adjustments.reduce((sum, { discount_code, amount }) => sum + (discount_code === code ? amount.amount : 0), 0);
  return [...before, ...after].every(({ discount_code: code }) => !code || sum(before, code) === sum(after, code));
}

export function checkouts({ client, signal, saved }: Tab, quotes: Selection, request: Identity['request'], purchases?: Purchases): Checkouts {
  const call = async <T = Checkout>(method: string, path: string, key?: CartKey, headers?: HeaderMap, payload?: object): Promise<T> => {
    if (signal.aborted) throw errorOf(closed);
    const response = await request(method, path, { ...headers, ...(key?.token && { 'Cart-Token': key.token }) }, payload).catch(() => {});
    const body = response && await bodyOf(response);
    const checkout = body?.checkout ?? body;
    if (response?.ok && checkout.id) {
      await purchases?.record(checkout);
      // The sale has changed the cart, which a page without `follow` has not seen yet.
      if (body.status === 'completed') void client.refresh();
      return body;
    }
    if (!response || !body.type) throw errorOf(noResponse, response);
    if (body.cart) await client.refresh({ cart: body.cart, context: contextOf(response) });
    else if (!isOverload(body)) void client.refresh(); // The cart may have been merged or deleted.
    if (body.cart && body.quote) quotes.accept(body.quote, body.cart);
    throw errorOf(body, response);
  };

  const callCheckout = async <T = Checkout>(method: string, id: string, action = '', payload?: object) =>
    call<T>(method, `/checkouts/${encodeURIComponent(id)}${action}`, (await purchases?.keyFor(id)) ?? client.key, {}, payload);

  /** Waits for `first` and the pending commands, and rejects unless the cart is then what the page showed before. */
  const savedAsShown = async (first?: () => Promise<void>) => {
    const shown = client.current;
    const edits = new Set(client.pending.filter(isEdit).map((command) => command.operation_id));
    let editRejected = false;
    const listening = new AbortController();
    client.addEventListener('refused', ({ detail }) => (editRejected ||= edits.has(detail.command.operation_id)), { signal: listening.signal });
    await Promise.resolve(first?.()).then(saved).finally(() => listening.abort());
    if (editRejected || !asShown(shown, client.current)) throw errorOf(notAsShown);
  };

  /** Returns what the shopper confirms by opening a checkout now. */
  const confirmed = (options?: CheckoutOptions): { quote_id?: string; expected_total?: Money; quote?: Quote } => {
    const last = quotes.last(options?.line_item_ids);
    const quote = last?.cart.id === client.key?.id ? last?.quote : undefined;
    const expected_total = (options?.expected_total ?? quote?.total) || undefined;
    if (options?.quote_id !== undefined) return { quote_id: options.quote_id || undefined, expected_total };

    // The id of a quote that the page no longer shows would cause a conflict that the shopper cannot understand.
    const sameTotal = expected_total?.amount === quote?.total?.amount;
    const sameDelivery = last && deliveryOf(last.cart) === deliveryOf(client.current);
    return { quote_id: sameTotal && sameDelivery ? quote?.id : undefined, expected_total, quote: sameTotal ? quote : undefined };
  };

  return {
    async checkout(options?: CheckoutOptions) {
      const shown = client.current;
      let { quote_id, expected_total, quote } = confirmed(options);
      await savedAsShown(purchases?.requireShown);
      const { key, context } = client;
      if (!key) throw errorOf({ type: '/problems/validation-failed', detail: 'The cart is empty.' });
      // A quote's id is valid for one cart, and a login may have moved the shopper to another meanwhile.
      const movedUnchanged = key.id !== shown.id && deliveryOf(client.current) === deliveryOf(shown);
      if (movedUnchanged && expected_total) quote_id = undefined;

      const path = `/carts/${encodeURIComponent(key.id)}/checkout`;
      const line_item_ids = options?.line_item_ids ?? quotes.ids();
      const hasBody = quote_id || expected_total || line_item_ids;
      const opening = hasBody ? { quote_id, expected_total, line_item_ids } : undefined;
      const checkout = await call('POST', path, key, { 'Cart-Context': context }, opening);
      if (line_item_ids && !sameIds(line_item_ids, checkout.line_item_ids)) throw errorOf(selectionIgnored);
      // A total that the response does not confirm must not be charged.
      const unconfirmed = expected_total ? checkout.total?.amount !== expected_total.amount : quote_id && !checkout.total;
      if (unconfirmed) throw errorOf({ type: '/problems/total-unconfirmed', detail: 'The shop could not confirm the total. Try again.' });
      // Without the quote's id, the node has compared only the total.
      if (quote?.total?.amount === 0 && !sameCodeAmounts(quote, checkout)) throw errorOf({ ...notAsShown, quote: await quotes.request(options) });
      return checkout;
    },
    readCheckout: (id) => callCheckout('GET', id),
    cancelCheckout: (id) => callCheckout('POST', id, '/cancel'),
    payCheckout: (id, options) => callCheckout('POST', id, '/pay', { fields: options?.fields }),
    settleCheckout: (id) => callCheckout('POST', id, '/settle'),
  };
}
