// Selects the lines that a quote or checkout covers, and shows them at a quote's prices.
import { lineKey } from './overlay.js';
import type { CurrentCart, CurrentLine, Line, Money, Problem, Quote } from './types.js';

type Lines = Pick<CurrentCart, 'line_items'>;

/** Reports whether the shopper is buying a line now. */
export type LineFilter = (line: CurrentLine) => boolean;

/** The changes that `updateLine` takes. A null value deletes its key. */
export interface LineChanges {
  metadata: Record<string, string | null>;
}

export interface QuotedLine extends CurrentLine {
  /** The cart's own unit price, if the quote has another. */
  list_price?: Money;
}

/** Returns the metadata that saves a line for later, or moves it back. Pass it to `updateLine`, or spread it into an add. */
export const savedForLater = (saved: boolean) => ({ metadata: { saved_for_later: `${saved}` } });

export const isSavedForLater: LineFilter = (line) => line.metadata?.saved_for_later === 'true';

/** The `select` option of a shop that lets shoppers save lines for later. */
export const notSavedForLater: LineFilter = (line) => !isSavedForLater(line);

/** Returns the lines that a quote covers, at its prices. Without a quote, it returns all lines as they are. */
export function quotedLines({ line_items }: Lines, quote?: Quote): QuotedLine[] {
  const prices = new Map(quote?.prices?.map((price) => [price.line_item_id, price]));
  const ids = new Set(quote?.line_item_ids ?? idsOf(line_items));
  const covered = line_items.filter((line) => ids.has(line.id!));
  return covered.map((line) => {
    const price = prices.get(line.id!);
    if (!price || price.unit_price.amount === line.unit_price?.amount) return line;
    return { ...line, unit_price: price.unit_price, subtotal: price.subtotal, list_price: line.unit_price ?? undefined };
  });
}

export const idsOf = (lines: CurrentLine[]): string[] => lines.map((line) => line.id!);

export const findLine = ({ line_items }: Lines, line: Line) => line_items.find((other) => lineKey(other) === lineKey(line));

export const selectLines = ({ line_items }: Lines, select?: LineFilter): CurrentLine[] => (select ? line_items.filter(select) : line_items);

/** Returns the `line_item_ids` to send. It returns undefined for all lines, which nodes of every release support. */
export function selectedIds(cart: Lines, select?: LineFilter): string[] | undefined {
  const lines = selectLines(cart, select);
  return lines.length < cart.line_items.length ? idsOf(lines) : undefined;
}

/** Reports whether two selections have the same ids, in any order, or are both absent. */
export function sameIds(a?: string[] | null, b?: string[] | null): boolean {
  if (!a || !b) return !a && !b;
  const ids = new Set(a);
  return ids.size === new Set(b).size && b.every((id) => ids.has(id));
}

/** Reports whether a cart has lines that a checkout does not sell. */
export function leavesLines(checkout: Lines, cart: Lines): boolean {
  const sold = new Set(idsOf(checkout.line_items));
  return idsOf(cart.line_items).some((id) => !sold.has(id));
}

export const selectionIgnored = {
  type: '/problems/upgrade-pending',
  status: 503,
  detail: 'The response does not repeat line_item_ids, so it may cover other lines.',
} satisfies Problem;

export const lineNotFound = { type: '/problems/line-item-not-found', status: 404, detail: 'The cart has no such line.' } satisfies Problem;
