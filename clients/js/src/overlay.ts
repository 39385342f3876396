// What commands will make of a cart, as far as a client can tell.
import type { Command, CurrentCart, CurrentLine, Line } from './types.js';

// Nothing here may throw for a malformed command: it is in the queue until a node refuses it.
const chosen = (options: Line['options']) => Object.entries({ ...options }).filter(([, value]) => value !== null);

export const lineKey = ({ sku, options }: Partial<Line>) => JSON.stringify([`${sku}`.trim().normalize(), chosen(options).sort()]);

/** Whether a command is about a line, or about a line that another command is about. */
export const touches = (command: Command, other: Partial<Command>) =>
  command.type === 'clear' || other.type === 'clear' || lineKey(command) === lineKey(other);

/** The cart after the commands. */
export function overlay(cart: Partial<CurrentCart>, commands: Command[]): CurrentCart {
  const currency = cart.currency as string;
  const lines = new Map(cart.line_items?.map((line) => [lineKey(line), line]));
  for (const { type, operation_id, quantity: units, ...item } of commands) {
    const line = { ...item, options: Object.fromEntries(chosen(item.options)), quantity: 0, ...lines.get(lineKey(item)) } as CurrentLine;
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
