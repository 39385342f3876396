// Predicts the effect of commands on a cart, for optimistic updates.
import type { Command, CurrentCart, CurrentLine, Line } from './types.js';

// Nothing in this file may throw on a malformed command, which stays in the queue until a node rejects it.
const optionEntries = (options: Line['options']) => Object.entries({ ...options }).filter(([, value]) => value !== null);

export const lineKey = ({ sku, options }: Partial<Line>) => JSON.stringify([`${sku}`.trim().normalize(), optionEntries(options).sort()]);

/** Reports whether `command` affects the same line as `other`, which is a line or another command. */
export const touches = (command: Command, other: Partial<Command>) =>
  command.type === 'clear' || other.type === 'clear' || lineKey(command) === lineKey(other);

/** Returns the cart with the commands applied. */
export function overlay(cart: Partial<CurrentCart>, commands: Command[]): CurrentCart {
  const currency = cart.currency as string;
  const lines = new Map(cart.line_items?.map((line) => [lineKey(line), line]));
  for (const { type, operation_id, quantity: units, ...item } of commands) {
    const line = { ...item, options: Object.fromEntries(optionEntries(item.options)), quantity: 0, ...lines.get(lineKey(item)) } as CurrentLine;
    const by = +(units ?? 1);
    line.quantity = type === 'add' ? line.quantity + by : type === 'decrement' ? line.quantity - by : type === 'set' ? by : 0;
    line.subtotal = line.unit_price && { currency, amount: line.unit_price.amount * line.quantity };
    if (type === 'clear') lines.clear();
    else if (line.quantity > 0) lines.set(lineKey(item), line);
    else lines.delete(lineKey(item));
  }
  const line_items = [...lines.values()];
  return {
    ...cart,
    currency,
    line_items,
    total_quantity: line_items.reduce((sum, line) => sum + line.quantity, 0),
    subtotal: { currency, amount: line_items.reduce((sum, line) => sum + (line.subtotal?.amount ?? 0), 0) },
  };
}
