// Decides which of a quote's shipping options is chosen.
import type { Quote } from '../types.js';

/** Returns the listed option that `chosen` stands for. As in a node, `locker:4711` is `locker` if that amount is charged. */
export function listedOption({ shipping_options, adjustments }: Quote, chosen = ''): string | undefined {
  if (shipping_options.some(({ id }) => id === chosen)) return chosen;
  const charged = adjustments.filter(({ type }) => type === 'shipping').reduce((sum, { amount }) => sum + amount.amount, 0);
  const hasSuffix = (id: string) => chosen.startsWith(`${id}:`) && chosen !== `${id}:`;
  return shipping_options.find(({ id, amount }) => hasSuffix(id) && amount.amount === charged)?.id;
}

/** Returns the option to choose for the shopper, if there is only one. A choice of that option with a suffix stays. */
export function onlyOption({ shipping_options: [first, second] }: Quote, chosen = ''): string | undefined {
  return first && !second && !`${chosen}:`.startsWith(`${first.id}:`) ? first.id : undefined;
}

export const chargesShipping = (quote?: Quote): boolean => !!quote?.adjustments.some(({ type }) => type === 'shipping');

/** Reports whether an order at this quote would skip the choice of an option, and so its charge. */
export function skipsShipping(quote: Quote, chosen = ''): boolean {
  const [first, second] = quote.shipping_options;
  const choiceMatters = !!second || !!first?.amount.amount;
  return choiceMatters && !chargesShipping(quote) && !listedOption(quote, chosen);
}
