// Handles the `key` option for shops whose server chooses the cart.
import type { CartClient, Options } from './client.js';
import { cartReplaced, leaveCart, pendingOf, type Change } from './queue.js';
import { errorOf, noResponse, sleep } from './request.js';
import type { CartKey } from './types.js';

export interface KeyOptions extends Options {
  /** Whether a changed `key` also replaces a stored cart that has lines or pending commands. */
  replace?: boolean;
}

/** How long to retry before giving up on a cart that can be neither shown nor stored, in ms. */
const giveUpAfter = 2000;

const retryDelay = 250;

/**
 * Switches to the cart of `key` if the option has changed. An unchanged key is ignored, because the client may have left
 * that cart at a login or after a purchase. A cart in use stays unless `replace` is set, because a page may offer a new
 * cart at every visit and rely on the stored one taking precedence.
 */
export const adoptKey = (key: CartKey, replace?: boolean): Change => (state) => {
  if (state.given === key.id) return undefined;
  if (state.given === undefined || key.id === state.key?.id) return { given: key.id };
  if (!replace && state.key && (state.cart.line_items?.length || pendingOf(state).length)) return undefined;
  // Without a previous cart, no command has been sent, so all of them can move.
  return { ...leaveCart(state.key && cartReplaced, key)(state), given: key.id };
};

/**
 * Waits until a node has responded, and otherwise closes the client and rejects. A server must not render an unread
 * cart as empty, or queue commands that end with its request.
 */
export async function requireResponse(client: CartClient) {
  for (const deadline = Date.now() + giveUpAfter; client.retrying; await client.refresh()) {
    if (Date.now() >= deadline) {
      client.close();
      throw errorOf(noResponse);
    }
    await sleep(retryDelay);
  }
}
