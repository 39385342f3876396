// A sale leaves the email and addresses in the cart, and the next person at this computer must not see them. A guest
// therefore moves to a new cart after a purchase that emptied the old one. After any other, the details are deleted.
//
// The shop's back end completes a checkout, often while no page is open. The client therefore stores the ids of its
// checkouts, and reads them whenever it finds that the cart is empty or has lost units.
import { awaitsPayment, buyerDeletion, isUnpaid, unreadCheckout } from './buyer.js';
import { newCommand } from './commands.js';
import type { Identity } from './identity.js';
import { leavesLines } from './lines.js';
import { overlay } from './overlay.js';
import { leaveCart, nextRound, pendingOf, salesOf, type Change, type State } from './queue.js';
import { bodyOf, errorOf, noResponse, withJitter, type Failure } from './request.js';
import type { Tab } from './tab.js';
import type { Checkout } from './types.js';

/** How long the previous cart's key is kept, so that an order page can still read its checkout, in ms. */
const receiptLifetime = 3600_000;

export type Purchases = ReturnType<typeof trackPurchases>;

const isEmptyGuestCart = (state: State) => !!state.key?.token && state.cart.line_items?.length === 0 && !pendingOf(state).length;

const checkoutsOf = ({ checkouts, key }: State) => (checkouts && checkouts.cart === key?.id ? checkouts.ids : []);

const isPartial = ({ checkouts }: State, id: string) => !!checkouts?.partial?.includes(id);

const receiptOf = ({ receipt }: State) => (receipt && Math.abs(Date.now() - receipt.at) < receiptLifetime ? receipt : undefined);

/** Reports whether a checkout's cart has had a sale, through this checkout or another. */
export const sold = (checkout: Partial<Checkout>) => checkout.state === 'completed' || !!checkout.sold_by;

const unitsOf = ({ cart, queue }: State) => overlay(cart, queue).total_quantity;

/** Has the checkouts read even if the cart has lost no units, as when another device has added as many as were sold. */
const suspectSale: Change = ({ sales }) => ({ sales: sales && { ...sales, units: undefined } });

/** Records the cart's `units`. If any of the `sales` is new, it also queues the deletion of the buyer's details. */
const handleSales = (cart: string, units: number, sales: Checkout[]): Change => (state) => {
  if (state.key?.id !== cart) return undefined;
  const before = salesOf(state)?.handled ?? [];
  const handled = [...new Set([...before, ...sales.flatMap(({ id, sold_by }) => [id, sold_by ?? id])])];
  const isNew = sales.some(({ id, sold_by }) => !before.includes(sold_by ?? id));
  if (!isNew) return { sales: { cart, units, handled } };

  const edits = [...(state.edits ?? [])];
  const changes = buyerDeletion(overlay(state.cart, pendingOf(state)), sales);
  if (changes) edits.push({ command: newCommand({ type: 'update', changes }), at: Date.now(), cart });
  return { sales: { cart, units, handled }, edits, round: state.round + 1 };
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

export function trackPurchases({ client, access }: Tab, request: Identity['request']) {
  /** The context of the last empty cart whose checkouts were read. */
  let checked: string | undefined;
  /** The `performance.now()` before which a failed read is not repeated. */
  let retryAt = 0;

  /** The latest run of `forgetBuyer`. Each waits for the one before, so that a change is looked into once. */
  let forgetting: Promise<void> = Promise.resolve();

  /** Returns a checkout if it was sold. */
  const readSale = async (state: State, id: string): Promise<Checkout | undefined> => {
    const response = await request('GET', `/checkouts/${encodeURIComponent(id)}`, { 'Cart-Token': state.key!.token! });
    const checkout = await bodyOf(response);
    if (sold(checkout)) return checkout;
    if (!response.ok && response.status !== 404) throw errorOf(noResponse, response);
    return undefined;
  };

  const hasSale = async (state: State) => {
    for (const id of checkoutsOf(state)) {
      if (!isPartial(state, id) && (await readSale(state, id))) return true;
    }
    return false;
  };

  const forgetBuyer = async () => {
    const state = await access();
    const { units: seen, handled = [] } = salesOf(state) ?? {};
    // An empty cart is left instead, unless the checkout was partial.
    const isOpen = (id: string) => !handled.includes(id) && (isPartial(state, id) || !isEmptyGuestCart(state));
    const ids = checkoutsOf(state).filter(isOpen);
    const units = unitsOf(state);
    if (!ids.length || !state.cart.line_items || units === seen || performance.now() < retryAt) return;

    const mayBeSold = units < (seen ?? Infinity);
    const read = await Promise.all(mayBeSold ? ids.map((id) => readSale(state, id)) : []);
    await access(handleSales(state.key!.id, units, read.flatMap((sale) => sale ?? [])));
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

  // After a failure, the next change or visit tries again.
  const onFailure = (error?: Failure) => {
    checked = undefined;
    if (error?.retryAfter) retryAt = performance.now() + withJitter(error.retryAfter);
  };
  const check = () => {
    void renew().catch(onFailure);
    forgetting = forgetting.then(forgetBuyer).catch(onFailure);
  };
  client.addEventListener('change', check);
  check();

  return {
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
