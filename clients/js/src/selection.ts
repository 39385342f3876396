// Extends a tab's quotes to some of the cart's lines.
import type { CartClient } from './client.js';
import { peek } from './identity.js';
import { sameIds, selectedIds, selectionIgnored, selectLines, type LineFilter } from './lines.js';
import { createQuotes } from './quote.js';
import { jsonResponse, type Requester } from './request.js';
import type { Cart, CurrentCart, Quote } from './types.js';

export interface QuoteOptions {
  /** The lines to cover, instead of those that `select` chooses. An empty list is an error. */
  line_item_ids?: string[];
}

export type Selection = ReturnType<typeof createSelection>;

/** Is like `createQuotes`, but the current quote covers only the lines that `filter` chooses. */
export function createSelection(filter: LineFilter | undefined, client: CartClient, request: Requester, saved: () => Promise<void>, onChange: () => void) {
  /** Returns a requester for quotes of some lines. */
  const requesterFor = (line_item_ids?: string[]): Requester => async (quoteRequest) => {
    if (!line_item_ids) return request(quoteRequest);
    const response = await request({ ...quoteRequest, body: { line_item_ids } });
    const { quote } = await peek(response);
    const ignored = response.ok && quote && !sameIds(quote.line_item_ids, line_item_ids);
    return ignored ? jsonResponse(selectionIgnored, { status: selectionIgnored.status }) : response;
  };

  const ids = () => selectedIds(client.current, filter);
  const fitsFilter = (quote: Quote, cart: CurrentCart) => sameIds(quote.line_item_ids, selectedIds(cart, filter));

  /** The last quotes for the filter's lines, and for any other lines. */
  const filtered = createQuotes(client, request, saved, onChange);
  const other = createQuotes(client, request, saved, () => {});
  const accept = (quote: Quote, cart: Cart) => (fitsFilter(quote, cart) ? filtered : other).accept(quote, cart);

  return {
    ids,
    accept,
    lines: () => selectLines(client.current, filter),

    select(next?: LineFilter) {
      const before = ids();
      filter = next;
      if (!sameIds(before, ids())) onChange();
    },

    of(cart: CurrentCart) {
      const quote = filtered.of(cart);
      return quote && fitsFilter(quote, cart) ? quote : undefined;
    },

    /** Returns the last quote for the `given` lines, or by default the last one that was current. */
    last(given?: string[]) {
      if (!given) return filtered.last();
      return [filtered.last(), other.last()].find((last) => sameIds(last?.quote.line_item_ids, given));
    },

    async request(options?: QuoteOptions) {
      const given = options?.line_item_ids;
      const before = given ?? ids();
      await saved(); // A pending line has no id.
      const selected = given ?? ids();

      // The shopper may have saved the last line for later during the wait, and a node rejects an empty selection.
      const becameEmpty = selected?.length === 0 && before?.length !== 0;
      if (becameEmpty) return;

      // Each request keeps its own result, so that a late quote for other lines does not replace the current one.
      const own = createQuotes(client, requesterFor(selected), async () => {}, () => {});
      await own.request();
      const result = own.last();
      if (result) accept(result.quote, result.cart);
      return given ? own.of(client.current) : client.currentQuote;
    },
  };
}
