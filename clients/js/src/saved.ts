// Moves lines that are saved for later back into the order.
//
// One mark covers a whole line, and a node adds up its quantities. On its own, an add or a login would therefore buy the
// saved units too, or save those that the shopper is buying.
import type { CartClient } from './client.js';
import { uuid } from './commands.js';
import { findLine, isSavedForLater, notSavedForLater, savedForLater } from './lines.js';
import type { Tab } from './tab.js';
import type { Command, CurrentCart, CurrentLine, Line, LineItemAdd } from './types.js';

type Lines = Pick<CurrentCart, 'line_items'>;

const moveBack = ({ sku, options }: Line, quantity: number, { metadata }: Pick<LineItemAdd, 'metadata'> = savedForLater(false)): Command =>
  ({ type: 'set', operation_id: uuid(), sku, options, quantity, metadata });

/** Returns the saved line that adding `item` moves back, if any. */
export function lineMovedBack(cart: Lines, item?: LineItemAdd): CurrentLine | undefined {
  const line = item?.metadata?.saved_for_later === 'false' && findLine(cart, item);
  return line && isSavedForLater(line) ? line : undefined;
}

/** Returns an `add` that gives a line which it moves back the larger of the two quantities, instead of their sum. */
export function addOrMoveBack({ client, submit }: Tab): CartClient['add'] {
  const { add } = client;
  return (item, options?: object) => {
    const line = lineMovedBack(client.current, item);
    const quantity = item?.quantity ?? 1;
    // An invalid quantity is left for the node to reject.
    if (!line || !(quantity > 0)) return add(item, options);
    return submit(moveBack(line, Math.max(line.quantity, quantity), { metadata: { ...item.metadata } }));
  };
}

/** Returns the commands that keep in the order what any of `carts` was about to buy before they were `merged`. */
export function keepInOrder(merged: Lines, carts: Partial<Lines>[]): Command[] {
  return merged.line_items.flatMap((line) => {
    const before = carts.flatMap(({ line_items = [] }) => findLine({ line_items }, line) ?? []);
    // The merged line can also get its mark from a line that was saved and then removed.
    const isMixed = before.some(notSavedForLater) && [line, ...before].some(isSavedForLater);
    if (!isMixed) return [];
    return moveBack(line, before.length > 1 ? Math.max(...before.map(({ quantity }) => quantity)) : line.quantity);
  });
}
