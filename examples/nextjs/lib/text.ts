import type { Problem, Quote } from 'cartd-client';

const euros = new Intl.NumberFormat('en', { style: 'currency', currency: 'EUR' });

/** Formats an amount in cents. A line has no amount until it is priced. */
export const format = (money?: { amount: number } | null) => (money ? euros.format(money.amount / 100) : '…');

export const tooMany = (stock: number) => (stock ? `Sorry, we have only ${stock} of those.` : 'Sorry, that is sold out.');

type Shortage = Pick<Problem, 'line_item_id' | 'discount_code' | 'available' | 'payments_pending'>;

/** Explains why a payment cannot start for one of `lines`, or for a single-use code. */
export function describeShortage({ line_item_id, discount_code, available, payments_pending }: Shortage, lines: { id: string; title?: string | null }[]) {
  if (discount_code && payments_pending) return `The code ${discount_code} is being used in another payment. Remove it, or try again in a few minutes.`;
  if (discount_code) return `The code ${discount_code} has already been used. Remove it from your cart.`;
  const title = lines.find(({ id }) => id === line_item_id)?.title ?? 'One of your items';
  if (payments_pending) return `${title}: Other shoppers are paying for the last ones. Please try again in a few minutes.`;
  return `${title}: ${tooMany(available ?? 0)}`;
}

/** Returns a quote's message in the shop's words. */
export function describe({ code, severity, detail, was, now, discount_code }: Quote['messages'][number]) {
  if (was && now) return `The price has changed from ${format(was)} to ${format(now)}.`;
  if (code === 'email_doubtful') return 'Check your email address. It looks incomplete.';
  if (code === 'shipping_option_unavailable' && severity === 'error') return 'That shipping option is not available. Choose another.';
  if (code === 'discount_exceeds_total' && discount_code) return `The code ${discount_code} is worth more than your order. Remove it, or add something.`;
  return detail;
}
