// Links in reminder emails, which open a guest's cart in another browser.
import type { Cart, Snapshot } from '../types.js';
import { asGuest, isGuestKey } from './cookies.js';
import { isRejection, unlessGone } from './error.js';
import type { Session } from './session.js';
import { segment, type Deadline, type Transport } from './transport.js';

/** Returns a secret that `restore` accepts. It is safe to use in a URL without encoding. */
export async function createReminder(transport: Transport, deadline: Deadline, cartId: string) {
  const { body } = await transport.call<{ token: string; expires_at: string }>({ method: 'POST', path: `/carts/${segment(cartId)}/tokens`, asShop: true, deadline });
  return { code: `${cartId}.${body.token}`, expiresAt: new Date(body.expires_at) };
}

/** Makes the reminder's cart the shopper's cart. It returns undefined if the code is invalid or the cart is empty. */
export async function restore(session: Session, code: string): Promise<Snapshot | undefined> {
  const [id, token] = `${code}`.split('.');
  const key = { id, token };
  if (!isGuestKey(key)) return undefined;
  const linked = (await unlessGone(session.call<Cart>('GET', `/carts/${id}`, asGuest(key))))?.body;
  if (!linked?.line_items.length || linked.currency !== session.currency) return undefined;

  const present = await session.load();
  if (present?.cart.id === id) return present; // The browser's own token lasts longer than the link's.
  // A customer's cart takes in the linked cart by a merge. Two guest carts cannot be merged, so the lines are copied.
  const missing = session.customer ? [] : present?.cart.line_items.filter((line) => !linked.line_items.some((other) => other.id === line.id)) ?? [];
  for (const { sku, options, quantity } of missing) {
    await session.call('POST', `/carts/${id}/operations`, asGuest(key), { operations: [{ type: 'set', sku, options, quantity }] }).catch((error) => {
      if (!isRejection(error)) throw error; // Otherwise the product is no longer available.
    });
  }
  session.cookies.update({ guest: key });
  return session.load();
}
