// @ts-check
// The shopper's cart: its id is in the address, its token in the browser.
import { effect, signal } from '../vendor/signals.js';
import { Problem, send } from './api.js';
import { currency } from './catalogue.js';
import { address, go, to } from './page.js';

/** @import { CartKey, LineItemAdd, Options } from '../vendor/cartd-client.js' */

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
  if (key && (await exists('', key).catch(() => false))) return { url: '', key };
  return { url: '', currency, key: last(), name };
}

/**
 * Finds the cart of the demo: that of the address, or else the last one, or else it makes one.
 * @param {() => string} base where to ask, each time anew
 * @param {LineItemAdd[]} items what is in a new one
 */
export async function findCart(base, items) {
  for (;;) {
    try {
      for (const key of [linked(), last()]) {
        if (key && (await exists(base(), key))) return take(key);
      }
      return take(await (await send('POST', `${base()}/v1/carts`, { body: { currency, line_items: items } })).json());
    } catch (error) {
      if (!(error instanceof Problem) || error.retryAfter === undefined) throw error;
      await new Promise((done) => setTimeout(done, error.retryAfter));
    }
  }
}

async function exists(/** @type {string} */ base, /** @type {CartKey} */ { id, token }) {
  try {
    // The id may be what somebody has put into a link, and must not lead anywhere else.
    await send('GET', `${base}/v1/carts/${encodeURIComponent(id)}`, { token });
    return true;
  } catch (error) {
    if (error instanceof Problem && [400, 404, 410].includes(error.status)) return false;
    throw error;
  }
}
