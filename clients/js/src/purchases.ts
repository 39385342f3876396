// A sale leaves the email and addresses in the cart, and the next person at this computer must not see them. A guest
// therefore moves to a new cart after a purchase that emptied the old one. After any other, the details are deleted.
//
// The shop's back end completes a checkout, often while no page is open. The client therefore stores the ids of its
// checkouts, and reads them whenever the cart has changed. A new page hides the details until it has read them once.
import { awaitsPayment, buyerDeletion, hasEnded, isUnpaid, sold, unreadCheckout } from './buyer.js';
import { newCommand } from './commands.js';
import type { Identity } from './identity.js';
import { leavesLines } from './lines.js';
import { overlay } from './overlay.js';
import { leaveCart, nextRound, pendingOf, salesOf, type Change, type State } from './queue.js';
import { backoff, bodyOf, errorOf, noResponse, withJitter, type Failure } from './request.js';
import type { Tab } from './tab.js';
import type { Checkout } from './types.js';

/** How long the previous cart's key is kept, so that an order page can still read its checkout, in ms. */
const receiptLifetime = 3600_000;

/** The longest delay before checkouts that could not be read are read again, in ms. */
const maxBackoff = 10_000;

export type Purchases = Awaited<ReturnType<typeof trackPurchases>>;

const isEmptyGuestCart = (state: State) => !!state.key?.token && state.cart.line_items?.length === 0 && !pendingOf(state).length;

const checkoutsOf = ({ checkouts, key }: State) => (checkouts && checkouts.cart === key?.id ? checkouts.ids : []);

/** Reports whether the guest keeps the cart after a checkout's sale. */
const isPartial = ({ checkouts, key, linked }: State, id: string) => !!checkouts?.partial?.includes(id) || (!!key && linked === key.id);

/** Returns the checkouts that may have been sold without this browser's knowledge. */
const undecidedOf = (state: State) => checkoutsOf(state).filter((id) => !salesOf(state)?.handled.includes(id) && !salesOf(state)?.ended?.includes(id));

const receiptOf = ({ receipt }: State) => (receipt && Math.abs(Date.now() - receipt.at) < receiptLifetime ? receipt : undefined);

const unitsOf = ({ cart, queue }: State) => overlay(cart, queue).total_quantity;

/** Has all checkouts read, even those that have ended. */
const suspectSale: Change = ({ sales }) => ({ sales: sales && { ...sales, units: undefined } });

/**
 * Records the cart's `units`, and the checkouts that have ended `unsold`. If any of the `sales` is new, it also queues the deletion of
 * the buyer's details.
 */
const handleSales = (cart: string, units: number, sales: Checkout[], unsold: string[] = []): Change => (state) => {
  if (state.key?.id !== cart) return undefined;
  const ended = [...new Set([...(salesOf(state)?.ended ?? []), ...unsold])];
  const before = salesOf(state)?.handled ?? [];
  const handled = [...new Set([...before, ...sales.flatMap(({ id, sold_by }) => [id, sold_by ?? id])])];
  const isNew = sales.some(({ id, sold_by }) => !before.includes(sold_by ?? id));
  if (!isNew) return { sales: { cart, units, handled, ended } };

  const edits = [...(state.edits ?? [])];
  const changes = buyerDeletion(overlay(state.cart, pendingOf(state)), sales);
  if (changes) edits.push({ command: newCommand({ type: 'update', changes }), at: Date.now(), cart });
  return { sales: { cart, units, handled, ended }, edits, round: state.round + 1 };
};

/**
 * Looks for a guest's checkouts that are paid or may be paid, before a login merges the cart. If a guest does not return
 * from the provider, cartd notices the payment only later. It reports whether it found any, and has then queued the
 * deletion of the buyer's details and started a new round.
 * @param send sends a request with only the guest's token
 */
export async function forgetPossibleBuyer({ access }: Tab, state: State, send: (method: string, path: string) => Promise<Response>): Promise<boolean> {
  const ids = checkoutsOf(state);
  const sales: Checkout[] = [];
  for (const id of ids) {
    if (salesOf(state)?.handled.includes(id)) continue;
    const path = `/checkouts/${encodeURIComponent(id)}`;
    const response = await send('GET', path);
    const checkout = await bodyOf(response);
    if (checkout.type === '/problems/checkout-unavailable') sales.push(unreadCheckout(id, state.cart));
    else if (!response.ok && response.status !== 404) throw errorOf(noResponse, response);

    const result = awaitsPayment(checkout) && (await send('POST', `${path}/settle`).then(bodyOf, () => ({})));
    const mayBePaid = result ? !isUnpaid(result) : sold(checkout);
    if (mayBePaid) sales.push(checkout);
  }
  if (!sales.length) return false;

  await access(nextRound((now) => {
    const change = handleSales(state.key!.id, unitsOf(now), sales)(now);
    // The buyer may still return from the provider, and needs the guest's token to see the order.
    return change && { ...change, receipt: { key: state.key!, ids, at: Date.now() } };
  }));
  return true;
}

export async function trackPurchases({ client, access, signal, conceal }: Tab, request: Identity['request']) {
  const atLoad = await access();
  /** The checkouts from before this page that it has not found unsold yet. */
  const unverified = new Set(undecidedOf(atLoad));
  const hides = (state: State) => undecidedOf(state).some((id) => unverified.has(id));
  // Details that differ from those at the page's load are this shopper's.
  conceal((state) => (hides(state) ? buyerDeletion(state.cart, [unreadCheckout('', atLoad.cart)]) : undefined));

  /** The context of the last empty cart whose checkouts were read. */
  let checked: string | undefined;
  /** The context at which `forgetBuyer` last read the undecided checkouts. */
  let examined: string | undefined;
  /** The `performance.now()` before which a failed read is not repeated. */
  let retryAt = 0;
  let retry: ReturnType<typeof setTimeout> | undefined;
  let failures = 0;

  /** The latest run of `forgetBuyer`. Each waits for the one before, so that a change is looked into once. */
  let forgetting: Promise<void> = Promise.resolve();

  /** Stops hiding the details for a checkout that is unsold. */
  const verify = (id: string, checkout: Partial<Checkout>) => {
    if (!sold(checkout) && unverified.delete(id)) conceal();
  };

  /** Returns a checkout. One that no longer exists has no `state`. */
  const read = async (state: State, id: string): Promise<Checkout> => {
    const response = await request('GET', `/checkouts/${encodeURIComponent(id)}`, { 'Cart-Token': state.key!.token! });
    const checkout = await bodyOf(response);
    if (!checkout.state && response.status !== 404) throw errorOf(noResponse, response);
    failures = 0;
    verify(id, checkout);
    return { ...checkout, id };
  };

  const hasSale = async (state: State) => {
    for (const id of checkoutsOf(state)) {
      if (!isPartial(state, id) && sold(await read(state, id))) return true;
    }
    return false;
  };

  const forgetBuyer = async () => {
    const state = await access();
    if (!state.cart.line_items || performance.now() < retryAt) return;
    const { units: seen, handled = [] } = salesOf(state) ?? {};
    const units = unitsOf(state);

    // An empty cart is left instead, unless the checkout was partial.
    const isOpen = (id: string) => !handled.includes(id) && (isPartial(state, id) || !isEmptyGuestCart(state));
    const open = checkoutsOf(state).filter(isOpen);
    // Even an expired checkout can be completed. But only a loss of units points to that, so it costs no read at each change.
    const isDue = (id: string) => units < (seen ?? Infinity) || (examined !== state.context && undecidedOf(state).includes(id));
    const due = open.filter(isDue);
    if (!open.length || (!due.length && units === seen)) return;

    const checkouts = await Promise.all(due.map((id) => read(state, id)));
    const unsold = checkouts.filter((checkout) => hasEnded(checkout) && !sold(checkout)).map(({ id }) => id);
    await access(handleSales(state.key!.id, units, checkouts.filter(sold), unsold));
    examined = state.context;
  };

  const renew = async () => {
    const state = await access();
    if (state.receipt && !receiptOf(state)) await access((now) => ({ receipt: receiptOf(now) }));
    if (!isEmptyGuestCart(state) || checked === state.context || performance.now() < retryAt) return;
    checked = state.context;
    if (!(await hasSale(state))) return;
    await access(nextRound((now) => {
      if (now.key?.id !== state.key?.id || !isEmptyGuestCart(now)) return;
      return { ...leaveCart()(now), checkouts: undefined, sales: undefined, receipt: { key: now.key!, ids: checkoutsOf(now), at: Date.now() } };
    }));
    void client.refresh();
  };

  const onFailure = (error?: Failure) => {
    checked = undefined;
    const delay = error?.retryAfter ? withJitter(error.retryAfter) : backoff(failures++, maxBackoff);
    if (error?.retryAfter) retryAt = performance.now() + delay;
    clearTimeout(retry);
    if (signal.aborted) return;
    retry = setTimeout(check, delay + 1);
    Object(retry).unref?.(); // Otherwise an outage would keep Node from exiting.
  };
  signal.addEventListener('abort', () => clearTimeout(retry));
  const check = () => {
    void renew().catch(onFailure);
    forgetting = forgetting.then(forgetBuyer).catch(onFailure);
  };
  client.addEventListener('change', check);
  check();

  return {
    /** Rejects while details are hidden, because a new checkout would have them. */
    async requireShown() {
      if (!hides(await access())) return;
      check();
      await forgetting;
      if (hides(await access())) throw errorOf(noResponse);
    },

    /** Remembers a checkout that the client has opened or read. A failing store does not fail the checkout. */
    async record(checkout: Checkout) {
      const { id, cart_id: cart } = checkout;
      if (cart !== client.key?.id || !client.key.token) return;
      await access((state) => {
        const others = checkoutsOf(state).filter((other) => other !== id);
        const partial = others.filter((other) => isPartial(state, other));
        const soldPart = sold(checkout) && isPartial(state, id);
        const sellsPart = checkout.line_item_ids && leavesLines(checkout, client.current);
        if (soldPart || sellsPart) partial.push(id);
        const sales = salesOf(state) ?? { cart, units: unitsOf(state), handled: [] };
        return { checkouts: { cart, ids: checkout.state === 'cancelled' ? others : [id, ...others], partial }, sales };
      }).catch(() => {});
      verify(id, checkout);
      if (!sold(checkout)) return;
      checked = undefined;
      // The sale has changed the cart, which a page without `follow` has not seen yet.
      void client.refresh().then(() => access(suspectSale)).then(check, onFailure);
    },

    /** Returns the previous cart's key if the checkout is one of that cart's. */
    async keyFor(id: string) {
      const receipt = receiptOf(await access());
      return receipt?.ids.includes(id) ? receipt.key : undefined;
    },
  };
}
