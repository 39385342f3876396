// The body that opens a checkout, and what to do if a node does not support all of it.
import type { Money, Problem } from './types.js';

/** What the shopper confirmed. */
export interface Opening {
  quote_id?: string;
  expected_total?: Money;
  line_item_ids?: string[];
}

/** Reports whether a node may have rejected an opening only because it has a `quote_id`. */
const rejectsQuoteId = (problem?: Problem) =>
  problem?.type === '/problems/upgrade-pending' || (problem?.type === '/problems/malformed-request' && problem.detail.includes('unknown field "quote_id"'));

/**
 * Calls `send` with `opening`. A quote's id can outlast the release that made it, as after a rollback. If a node does
 * not support it, `send` is called again without it. Without a total there is no second call, because nothing
 * would be checked.
 */
export async function sendOpening<T>(opening: Opening, send: (body: Opening) => Promise<T>): Promise<T> {
  const { quote_id, expected_total } = opening;
  try {
    return await send(opening);
  } catch (error) {
    const canFallBack = quote_id && expected_total;
    if (!canFallBack || !rejectsQuoteId((error as { problem?: Problem }).problem)) throw error;
    return send({ ...opening, quote_id: undefined });
  }
}
