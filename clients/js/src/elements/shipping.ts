import type { Quote } from '../types.js';

/** Returns the listed option that `chosen` stands for. As in a node, `locker:4711` is `locker` if that amount is charged. */
export function listedOption({ shipping_options, adjustments }: Quote, chosen = ''): string | undefined {
  if (shipping_options.some(({ id }) => id === chosen)) return chosen;
  const charged = adjustments.filter(({ type }) => type === 'shipping').reduce((sum, { amount }) => sum + amount.amount, 0);
  const hasSuffix = (id: string) => chosen.startsWith(`${id}:`) && chosen !== `${id}:`;
  return shipping_options.find(({ id, amount }) => hasSuffix(id) && amount.amount === charged)?.id;
}
