// Keeps the lines of a customer who logs out before the guest cart has been merged.
//
// A logout tries the merge itself. If that fails, the cart's cookies are sealed: encrypted with a key for that customer,
// so that the browser's next user cannot use them. The customer's next login on this browser repeats the merge.
import type { MergeReport } from '../types.js';
import { CartCookies, type UnmergedCart } from './cookies.js';
import { isRejection } from './error.js';
import { ifWritable } from './jar.js';
import type { Merged, Session } from './session.js';

/** The length of an AES-GCM nonce, in bytes. */
const nonceLength = 12;

const keyOf = ({ transport, customer }: Session): Promise<CryptoKey> => transport.deriveKey(`guest cart of ${customer}`);

/** Returns a nonce and the encrypted cart, in base64. */
async function seal(key: CryptoKey, cart: UnmergedCart): Promise<string> {
  const iv = crypto.getRandomValues(new Uint8Array(nonceLength));
  const encrypted = await crypto.subtle.encrypt({ name: 'AES-GCM', iv }, key, new TextEncoder().encode(JSON.stringify(cart)));
  return btoa(String.fromCharCode(...iv, ...new Uint8Array(encrypted)));
}

/** Reverses `seal`. It returns undefined if the value is damaged or belongs to another customer. */
async function unseal(key: CryptoKey, sealed: string): Promise<UnmergedCart | undefined> {
  try {
    const bytes = Uint8Array.from(atob(sealed), (byte) => byte.charCodeAt(0));
    const decrypted = await crypto.subtle.decrypt({ name: 'AES-GCM', iv: bytes.slice(0, nonceLength) }, key, bytes.slice(nonceLength));
    return JSON.parse(new TextDecoder().decode(decrypted));
  } catch {
    return undefined;
  }
}

/** Merges a cart that is no longer in the browser's cookies. */
function merge(session: Session, cart: UnmergedCart): Promise<Merged | undefined> {
  return session.withCookies(CartCookies.of(cart), cart.currency).merge();
}

/** Deletes the browser's cookies, and then merges or seals a customer's guest carts. `onError` learns why a merge failed. */
export async function logOut(session: Session, onError: (error: unknown) => void): Promise<void> {
  const { cookies, customer } = session;
  const carts = customer ? cookies.unmerged() : [];
  cookies.clear();

  for (const cart of carts) {
    try {
      await merge(session, cart);
    } catch (error) {
      const sealed = await seal(await keyOf(session), cart);
      ifWritable(() => cookies.saveSealed([...cookies.sealed(), sealed]));
      onError(error);
    }
  }
}

/** Merges the carts that were sealed for the customer. It returns the last report in the session's currency, if any. */
export async function mergeSealed(session: Session): Promise<MergeReport | undefined> {
  const { cookies, currency } = session;
  let report: MergeReport | undefined;
  for (const sealed of cookies.sealed()) {
    const cart = await unseal(await keyOf(session), sealed);
    if (!cart) continue;
    try {
      const merged = await merge(session, cart);
      ifWritable(() => cookies.saveSealed(cookies.sealed().filter((other) => other !== sealed)));
      if (!merged || cart.currency !== currency) continue;
      cookies.saveContext(undefined, merged.snapshot.context);
      report = merged.report;
    } catch (error) {
      // If cartd rejects the merge, as for carts far over the limits, the customer must still be able to shop.
      if (!isRejection(error)) throw error;
    }
  }
  return report;
}
