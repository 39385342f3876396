// The details that a sale leaves in a guest's cart. The next person at this computer must not see them.
import type { CartPatch, Checkout, CurrentCart, PayResult } from './types.js';

const details = ['email', 'shipping_address', 'billing_address', 'shipping_option', 'note'] as const;

/** The fields of a cart without any details. */
export const noDetails = Object.fromEntries(details.map((name) => [name, null]));

/** Reports whether a checkout's cart has had a sale, through this checkout or another. */
export const sold = (checkout: Partial<Checkout>): boolean => checkout.state === 'completed' || !!checkout.sold_by;

export const awaitsPayment = ({ payment }: Partial<Checkout>): boolean => payment?.state === 'pending' || !!payment?.processing;

/** Reports whether a checkout's payment is past, or can no longer begin. */
export const hasEnded = (checkout: Partial<Checkout>): boolean => sold(checkout) || (checkout.state !== 'open' && !awaitsPayment(checkout));

/** Reports whether the result of `settle` shows that a payment has not taken money and is not being processed. */
export const isUnpaid = ({ status, checkout }: Partial<PayResult>): boolean =>
  !!checkout && !checkout.sold_by && status !== 'completed' && status !== 'processing';

/** Returns a substitute for a checkout that cannot be read, and that may therefore have any of the cart's details. */
export const unreadCheckout = (id: string, cart: Partial<CurrentCart>): Checkout => ({ ...cart, id }) as Checkout;

/**
 * Returns the changes that delete the details which `cart` shares with any of the `sales`, or undefined if there are none.
 * Other values were entered for the next order, because a payment can take days.
 */
export function buyerDeletion(cart: Partial<CurrentCart>, sales: Checkout[]): CartPatch | undefined {
  const shared = details.filter((name) => cart[name] && sales.some((sale) => JSON.stringify(sale[name]) === JSON.stringify(cart[name])));
  return shared.length ? Object.fromEntries(shared.map((name) => [name, null])) : undefined;
}
