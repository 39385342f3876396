// What the elements and the server library share for reminder links.
import type { Cart, CartKey, RestoreReport } from './types.js';

export type RestoredCart = Cart & { restore_report: RestoreReport };

/** Returns the key of the cart in a link's code, or undefined if the code is malformed. */
export function keyOfLink(code: string): Required<CartKey> | undefined {
  const [, id, token] = /^([\w-]{22})\.([\w-]{43})$/.exec(code) ?? [];
  return id ? { id, token } : undefined;
}
