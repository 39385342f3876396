// Moves a guest to a new cart after a purchase that emptied the old one. A sale leaves the email and addresses in the
// cart, and the next person at this computer must not see them.
//
// The shop's back end completes a checkout, often while no page is open. The client therefore stores the ids of its
// checkouts, and reads them whenever it finds the cart empty.
import type { Identity } from './identity.js';
import { leavesLines } from './lines.js';
import { leaveCart, nextRound, pendingOf, type State } from './queue.js';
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

export function trackPurchases({ client, access }: Tab, request: Identity['request']) {
  /** The context of the last empty cart whose checkouts were read. */
  let checked: string | undefined;
  /** The `performance.now()` before which a failed read is not repeated. */
  let retryAt = 0;

  const hasSale = async (state: State) => {
    for (const id of checkoutsOf(state)) {
      if (isPartial(state, id)) continue;
      const response = await request('GET', `/checkouts/${encodeURIComponent(id)}`, { 'Cart-Token': state.key!.token! });
      if (sold(await bodyOf(response))) return true;
      if (!response.ok && response.status !== 404) throw errorOf(noResponse, response);
    }
    return false;
  };

  const renew = async () => {
    const state = await access();
    if (state.receipt && !receiptOf(state)) await access((now) => ({ receipt: receiptOf(now) }));
    if (!isEmptyGuestCart(state) || checked === state.context || performance.now() < retryAt) return;
    checked = state.context;
    if (!(await hasSale(state))) return;
    await access(nextRound((now) => {
      if (now.key?.id !== state.key?.id || !isEmptyGuestCart(now)) return;
      return { ...leaveCart()(now), checkouts: undefined, receipt: { key: now.key!, ids: checkoutsOf(now), at: Date.now() } };
    }));
    void client.refresh();
  };

  // After a failure, the next change or visit tries again.
  const check = () => void renew().catch((error?: Failure) => {
    checked = undefined;
    if (error?.retryAfter) retryAt = performance.now() + withJitter(error.retryAfter);
  });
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
        return { checkouts: { cart, ids: checkout.state === 'cancelled' ? others : [id, ...others], partial } };
      }).catch(() => {});
      if (!sold(checkout)) return;
      checked = undefined;
      void client.refresh(); // The sale has emptied the cart, which a page without `follow` has not seen yet.
    },

    /** Returns the previous cart's key if the checkout is one of that cart's. */
    async keyFor(id: string) {
      const receipt = receiptOf(await access());
      return receipt?.ids.includes(id) ? receipt.key : undefined;
    },
  };
}
