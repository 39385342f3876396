// cartd counts in the minor units of ISO 4217. Stripe's exceptions are at https://docs.stripe.com/currencies.
import type { Money } from 'cartd-client/server';

/** Returns the amount in Stripe's units, or undefined if Stripe cannot charge exactly that much. */
export function stripeAmount({ amount, currency }: Money) {
  switch (currency) {
    case 'ISK':
    case 'UGX':
      // These have no decimals, but Stripe expects two.
      return amount * 100;
    case 'MGA':
      // It has two decimals, but Stripe expects none.
      return amount % 100 === 0 ? amount / 100 : undefined;
    case 'BHD':
    case 'JOD':
    case 'KWD':
    case 'OMR':
    case 'TND':
      // Stripe expects all three decimals, and the last must be zero.
      return amount % 10 === 0 ? amount : undefined;
    default:
      return amount;
  }
}
