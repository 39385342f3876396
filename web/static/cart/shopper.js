// @ts-check
// The shopper's cart: its id is in the address, its token in the browser.
import { effect, signal } from '../vendor/signals.js';
import { exists } from '../lib/api.js';
import { currency } from '../lib/catalogue.js';
import { address, go, to } from '../lib/page.js';

/** @import { CartKey, Options } from '../vendor/cartd-client.js' */

/** The cart that the demo is about; null while it is being looked for. */
export const shopper = signal(/** @type {CartKey | null} */ (null));

// A link may lead to another cart, which is then to be found.
effect(() => {
  const id = address.value.searchParams.get('cart');
  if (id && id !== shopper.peek()?.id) shopper.value = null;
});

/** Under what name the browser keeps the key of the last cart. */
const name = 'cartd-cart';

const last = () => /** @type {CartKey | undefined} */ (JSON.parse(localStorage.getItem(name) ?? 'null') ?? undefined);

/** The cart of the address, where that is not the last one. */
function linked() {
  const id = address.value.searchParams.get('cart');
  return id && id !== last()?.id ? { id } : undefined;
}

/** The carts that may be meant, the likeliest first. */
export const candidates = () => [linked(), last()].filter((key) => key !== undefined);

/** Takes a cart as the shopper's. */
export function take(/** @type {CartKey} */ { id, token }) {
  localStorage.setItem(name, JSON.stringify({ id, token }));
  shopper.value = { id, token };
  go(to(address.value.pathname, { cart: id }), true);
}

/**
 * How the shop of a node opens its cart: that of a link, which needs --dev, or else the browser's own.
 * @returns {Promise<Options>}
 */
export async function storefrontCart() {
  const key = linked();
  // The id is what somebody has put into a link, and must not lead anywhere else.
  if (key && (await exists(`/v1/carts/${encodeURIComponent(key.id)}`).catch(() => false))) return { url: '', key };
  return { url: '', currency, key: last(), name };
}
