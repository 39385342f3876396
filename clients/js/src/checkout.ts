// The shopper's side of a checkout. Completing it is for the shop's back end.
import type { CartClient } from './client.js';
import type { Ask } from './login.js';
import { lineKey } from './overlay.js';
import { errorOf } from './request.js';
import type { Checkout, CurrentCart } from './types.js';

/** None of these is queued or repeated: their promises are rejected with an error that has the `problem`. */
export interface Checkouts {
  /** Opens a checkout of exactly what `current` shows, once that is saved. The same offer is the same checkout. */
  checkout(): Promise<Checkout>;
  readCheckout(id: string): Promise<Checkout>;
  cancelCheckout(id: string): Promise<Checkout>;
}

/** Whether a cart has the lines that were shown, at their prices as far as these were known. */
function asShown(shown: CurrentCart, cart: CurrentCart) {
  const lines = new Map(cart.line_items.map((line) => [lineKey(line), line]));
  return lines.size === shown.line_items.length && shown.line_items.every((seen) => {
    const line = lines.get(lineKey(seen));
    return line?.quantity === seen.quantity && (!seen.unit_price || seen.unit_price.amount === line.unit_price?.amount);
  });
}

export function checkouts(client: CartClient, ask: Ask): Checkouts {
  const call = async (method: string, path: string, headers = {}): Promise<Checkout> => {
    const token = client.key?.token;
    const response = await ask(method, path, { ...headers, ...(token && { 'Cart-Token': token }) }).catch(() => {});
    const body = await response?.json().catch(() => {});
    if (response?.ok && body?.id) return body;
    if (body?.type) client.refresh(); // the cart may have changed, or gone
    throw errorOf(body?.type ? body : { detail: 'The shop does not answer.' });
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
