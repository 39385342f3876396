// Only opening a checkout reports `hold_unavailable`. Later quotes lack the message, although nothing is resolved.
import { isLimitWarning } from '../texts.js';
import type { CurrentCart, Problem, QuoteMessage } from '../types.js';

const unitsOf = (cart: CurrentCart, sku: string): number =>
  cart.line_items.filter((line) => line.sku === sku).reduce((sum, line) => sum + line.quantity, 0);

function isResolved({ line_item_id, discount_code, available = 0 }: QuoteMessage, before: CurrentCart, now: CurrentCart): boolean {
  if (discount_code) return !now.discount_codes?.includes(discount_code);
  if (!line_item_id) return now.shipping_option !== before.shipping_option; // It may have been a delivery slot.
  const line = now.line_items.find(({ id }) => id === line_item_id);
  if (!line) return true;
  const units = unitsOf(now, line.sku);
  return units < unitsOf(before, line.sku) && units <= available;
}

/** Returns the `hold_unavailable` messages of a rejected checkout that the shopper has not acted on. */
export function unresolvedHolds(rejection: Problem | undefined, now: CurrentCart): QuoteMessage[] {
  const { cart, quote } = rejection ?? {};
  if (!cart || !quote || cart.id !== now.id) return [];
  return quote.messages.filter((message) => message.code === 'hold_unavailable' && !isResolved(message, cart, now));
}

/** Reports whether a quote's message adds nothing to the result of `unresolvedHolds`. */
export function repeatsHold(message: QuoteMessage, holds: QuoteMessage[]): boolean {
  if (isLimitWarning(message)) return holds.some((hold) => hold.line_item_id === message.line_item_id);
  return message.code === 'hold_unavailable';
}
