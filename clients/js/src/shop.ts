// `cartd-client/shop` extends `cartd-client` with login, checkout, selections of lines, the server handler's routes, and
// minimal responses for long carts.
import { checkouts, type CheckoutOptions, type Checkouts } from './checkout.js';
import type { CartClient } from './client.js';
import { newCommand } from './commands.js';
import { adoptKey, requireResponse, type KeyOptions } from './keys.js';
import { finishLeftovers } from './leftovers.js';
import type { LineChanges, LineFilter } from './lines.js';
import { Login, type Credentials, type LoginOptions } from './login.js';
import { minimal } from './minimal.js';
import { open, withDefaults } from './open.js';
import { Overload } from './overload.js';
import { trackPurchases } from './purchases.js';
import { nextRound } from './queue.js';
import { addOrMoveBack } from './saved.js';
import { createSelection, type QuoteOptions, type Selection } from './selection.js';
import { Session, type SessionOptions } from './session.js';
import { load, serialized } from './store.js';
import type { CurrentCart, CurrentLine, Line, MergeReport, Quote, ServerSnapshot } from './types.js';

export type * from './index.js';
export type { CheckoutOptions, Credentials, LineChanges, LineFilter, QuoteOptions };
export { fetchAvailability, type AvailabilityOptions, type AvailabilityStatus } from './availability.js';
export { keepQuoted, type QuoteStatus, type Quoting } from './quoting.js';

export interface ShopOptions extends KeyOptions, LoginOptions, SessionOptions {
  /** Chooses the lines that quotes and checkouts cover. By default they cover all. */
  select?: LineFilter;
}

export interface ShopClient extends CartClient, Checkouts {
  /** With `line_item_ids`, it resolves with a quote of those lines, and `currentQuote` stays that of the selected lines. */
  quote(options?: QuoteOptions): Promise<Quote | undefined>;
  // This overload lets `quote` be an event listener.
  quote(): Promise<Quote | undefined>;
  /** Replaces the `select` option in this tab. */
  select(filter?: LineFilter): void;
  /** Returns the lines of `current` that `select` chooses. */
  selectedLines(): CurrentLine[];
  /** Changes a line's metadata. It is queued like any other command. */
  updateLine(line: Line, changes: LineChanges): Promise<CurrentCart>;
  /**
   * Switches to the cart of the customer that `credentials` identifies. It resolves with the merge report once the
   * guest cart has been merged. The report is undefined if another tab or the shop's server merged first, or there was
   * nothing to merge.
   */
  logIn(): Promise<MergeReport | undefined>;
  /** Shows a newer snapshot from the server, as after a form or a login, and then refreshes. It needs `routes`. */
  hydrate(snapshot: ServerSnapshot): Promise<void>;
}

/** Opens this browser's cart: the customer cart if there are credentials, and a guest cart otherwise. */
export async function openCart(given: ShopOptions): Promise<ShopClient> {
  const { key, replace, initial, routes = !!initial, currency = initial?.currency } = given;
  const options = { ...given, ...(await withDefaults({ ...given, currency, lazy: routes || given.lazy })) };
  const session = routes ? new Session(options) : undefined;
  const identity = session ?? new Login(options);
  const overload = new Overload(identity, minimal(identity.fetch, () => serialized(() => load(options.store, options.name))));
  const { fetch, saved } = overload;
  let selection!: Selection;
  const tab = await open(options, {
    ...identity,
    fetch,
    quoter: (client, request, _, onChange) => (selection = createSelection(given.select, client, request, saved, onChange)),
    async prepare(tab, stored) {
      overload.tab = tab;
      await identity.prepare(tab, stored);
      if (key) await tab.access(nextRound(adoptKey(key, replace)));
    },
  });
  if (key && !given.store && !globalThis.indexedDB) await requireResponse(tab.client);

  if (given.name === undefined) finishLeftovers(tab, options).catch(() => {});
  // With `routes`, the server starts the new cart. Without `currency`, the client cannot.
  const purchases = !routes && currency ? await trackPurchases(tab, identity.request) : undefined;
  return Object.assign(tab.client, checkouts({ ...tab, saved }, selection, identity.request, purchases), {
    add: addOrMoveBack(tab),
    select: selection.select,
    selectedLines: selection.lines,
    updateLine: ({ sku = '', options }: Line, { metadata }: LineChanges) => tab.submit(newCommand({ type: 'update', sku, options, metadata })),
    logIn: identity.logIn,
    async hydrate(snapshot: ServerSnapshot) {
      if (!session) throw new TypeError('hydrate needs the option `routes` or `initial`');
      await session.show(snapshot);
      await tab.client.refresh();
    },
  });
}
