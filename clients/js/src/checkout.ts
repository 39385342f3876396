// The shopper's side of a checkout. Only the shop's back end can complete one.
import type { CartClient } from './client.js';
import type { ApiRequest } from './login.js';
import { lineKey } from './overlay.js';
import { errorOf } from './request.js';
import type { Checkout, CurrentCart } from './types.js';

/** Checkout calls are never queued or retried. On failure they reject with an error that has a `problem` property. */
export interface Checkouts {
  /**
   * Waits for queued commands to be saved, then opens a checkout of exactly the lines in `current`. Opening the same
   * offer again returns the same checkout.
   */
  checkout(): Promise<Checkout>;
  readCheckout(id: string): Promise<Checkout>;
  cancelCheckout(id: string): Promise<Checkout>;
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

export function checkouts(client: CartClient, request: ApiRequest): Checkouts {
  const call = async (method: string, path: string, headers = {}): Promise<Checkout> => {
    const token = client.key?.token;
    const response = await request(method, path, { ...headers, ...(token && { 'Cart-Token': token }) }).catch(() => {});
    const body = await response?.json().catch(() => {});
    if (response?.ok && body?.id) return body;
    if (body?.type) client.refresh(); // The cart may have changed or been deleted.
    throw errorOf(body?.type ? body : { detail: 'The shop is not responding.' });
  };

  return {
    async checkout() {
      const shown = client.current;
      while (client.pending.length && !client.retrying) await new Promise((changed) => client.addEventListener('change', changed, { once: true }));
      if (client.pending.length || !client.key) throw errorOf({ detail: 'The cart is not saved yet.' });
      if (!asShown(shown, client.current)) throw errorOf({ type: '/problems/checkout-conflict', detail: 'The cart has changed.' });
      return call('POST', `/carts/${encodeURIComponent(client.key.id)}/checkout`, { 'Cart-Context': client.context });
    },
    readCheckout: (id) => call('GET', `/checkouts/${encodeURIComponent(id)}`),
    cancelCheckout: (id) => call('POST', `/checkouts/${encodeURIComponent(id)}/cancel`),
  };
}
