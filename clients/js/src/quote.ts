// Requests quotes, and decides whether a quote belongs to the cart that the page shows.
import type { CartClient } from './client.js';
import { bodyOf, contextOf, errorOf, isOverload, noResponse, type Requester } from './request.js';
import type { Cart, CurrentCart, Quote } from './types.js';

/** Returns a string that changes with everything that can affect a quote, except prices. */
export const contentsOf = (cart: CurrentCart) => JSON.stringify([
  cart.id, cart.discount_codes, cart.email, cart.note, cart.metadata, cart.shipping_address, cart.billing_address, cart.shipping_option,
  cart.line_items.map((line) => [line.id, line.quantity, line.metadata]),
]);

const pricedContentsOf = (cart: CurrentCart) => contentsOf(cart) + cart.line_items.map((line) => line.unit_price?.amount);

/**
 * Keeps a tab's last quote in memory.
 * @param saved waits until no command is pending, and rejects if that fails
 * @param onChange called when there is a new quote
 */
export function createQuotes(client: CartClient, request: Requester, saved: () => Promise<void>, onChange: () => void) {
  let last: { quote: Quote; cart: Cart } | undefined;

  /** Keeps a quote, unless the cart that it was computed for is not the one shown. */
  const accept = (quote: Quote, cart: Cart) => {
    if (pricedContentsOf(cart) !== pricedContentsOf(client.current)) return;
    last = { cart, quote };
    onChange();
  };

  return {
    accept,

    /** Returns the last quote if it belongs to `cart`. */
    of: (cart: CurrentCart) => (last && pricedContentsOf(cart) === pricedContentsOf(last.cart) ? last.quote : undefined),

    /** Returns the last quote that was current, with the cart that it was computed for. */
    last: () => last,

    async request() {
      await saved();
      const { key, context } = client;
      if (!key) return;
      const response = await request({ method: 'POST', key, path: '/quote', context }).catch(() => {});
      const body = response && await bodyOf(response);
      if (!response?.ok || !body.quote) {
        if (body?.type && !isOverload(body)) void client.refresh(); // The cart may be gone, or its context lost.
        throw errorOf(body?.type ? body : noResponse, response);
      }
      const { quote, ...cart } = body;
      await client.refresh({ cart, context: contextOf(response) });
      accept(quote, cart);
      return client.currentQuote;
    },
  };
}
