// Deletes the buyer's details from a guest cart after a sale or before a login merge, because the computer may be shared.
import { awaitsPayment, buyerDeletion, hasEnded, isUnpaid, noDetails, sold, unreadCheckout } from '../buyer.js';
import { isOverload } from '../request.js';
import type { Cart, Checkout, PayResult, Snapshot } from '../types.js';
import { isKeyReused } from './context.js';
import { asGuest, type Guest } from './cookies.js';
import { CartdError, cartUnavailable, isGone, unlessGone } from './error.js';
import type { CookieJar } from './jar.js';
import type { Session } from './session.js';
import { Deadline, segment, type Reply } from './transport.js';

/** The requests whose guest cart has changed elsewhere, while a checkout of it cannot be read. That change may be a sale. */
const unsure = new WeakSet<CookieJar>();

export const hidesDetails = (session: Session): boolean => unsure.has(session.cookies.jar);

/** Throws while the details are hidden, for a call whose result would have them. */
export function requireShown(session: Session): void {
  if (hidesDetails(session)) throw new CartdError(cartUnavailable);
}

/** Returns a snapshot or a response's body without the details that may be those of an earlier buyer. */
export function conceal<S extends { cart?: Cart } | undefined>(session: Session, shown: S): S {
  return shown?.cart && hidesDetails(session) ? { ...shown, cart: { ...shown.cart, ...noDetails } } : shown;
}

/** Deletes the details of `sales` from the cart in `reply`, and returns the cart as it is afterward. */
async function deleteDetails(session: Session, guest: Guest, reply: Reply<Cart>, sales: Checkout[]): Promise<Reply<Cart>> {
  const changes = buyerDeletion(reply.body, sales);
  if (!changes) return reply;

  // The key makes this count once, even if the cookie cannot record it now.
  const { id, sold_by } = sales[sales.length - 1];
  const headers = { ...asGuest(guest), 'Cart-Context': reply.response.headers.get('Cart-Context'), 'Idempotency-Key': `buyer-${sold_by ?? id}` };
  try {
    const changed = await session.call<Cart>('PATCH', `/carts/${segment(guest.id)}`, headers, changes);
    session.cookies.saveContext(guest.id, changed.response.headers.get('Cart-Context'));
    return changed;
  } catch (error) {
    if (!isKeyReused(error)) throw error;
    return reply; // Some of the details were entered again after their deletion.
  }
}

/** Looks for a sale among the guest's undecided checkouts. It returns the cart in `reply` as it is afterward. */
export async function forgetBuyer(session: Session, guest: Guest, reply: Reply<Cart>): Promise<Reply<Cart>> {
  const { undecided = [] } = guest;
  if (!undecided.length) return reply;
  const ownContext = session.cookies.context(guest.id);

  // The shopper must be able to go on while the ledger is down, so this leaves time for the rest of the call. A later request
  // reads the checkout again.
  const deadline = new Deadline(session.deadline.remaining / 2);
  const results = await Promise.allSettled(undecided.map((id) => session.readGuestCheckout(guest, id, deadline)));
  const checkouts = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const after = await deleteDetails(session, guest, reply, checkouts.filter(sold));

  const isUnread = results.some((result) => result.status === 'rejected' && !isGone(result.reason));
  const changedElsewhere = reply.response.headers.get('Cart-Context') !== ownContext;
  if (isUnread && changedElsewhere && !session.customer) unsure.add(session.cookies.jar);
  else unsure.delete(session.cookies.jar);

  const isUndecided = (result: PromiseSettledResult<Checkout>) => (result.status === 'fulfilled' ? !hasEnded(result.value) : !isGone(result.reason));
  const rest = undecided.filter((_, i) => isUndecided(results[i]));
  if (rest.length < undecided.length) session.cookies.updateIfWritable({ guest: { ...guest, undecided: rest } });
  return after;
}

/** Reports whether a node has asked for fewer requests, which says nothing about the ledger. */
const isThrottled = (error: unknown): boolean => error instanceof CartdError && (error.problem.status === 429 || isOverload(error.problem));

/** Settles a checkout's payment, and reports whether it is paid, is being processed, or has an unknown outcome. */
async function mayBePaid(session: Session, guest: Guest, id: string, deadline: Deadline): Promise<boolean> {
  const settling = session.transport.call<PayResult>({ method: 'POST', path: `/checkouts/${id}/settle`, headers: asGuest(guest), deadline, rounds: 1 });
  return settling.then(({ body }) => !isUnpaid(body), () => true);
}

/**
 * Returns the guest's undecided checkouts that are paid or may be paid. If a guest does not return from the provider,
 * cartd notices the payment only later.
 * @param cart the guest cart, or undefined if it is gone, as after a merge that the cookie could not record
 */
export async function findPossibleSales(session: Session, guest: Guest, cart?: Cart): Promise<Checkout[]> {
  // The login must succeed while the ledger or the provider is down, so this leaves time for the merge.
  const deadline = new Deadline(session.deadline.remaining / 2);
  const check = async (id: string): Promise<Checkout[]> => {
    try {
      const checkout = await session.readGuestCheckout(guest, id, deadline);
      if (sold(checkout)) return [checkout];
      if (!awaitsPayment(checkout)) return [];
      const isPossible = !cart || (await mayBePaid(session, guest, id, deadline));
      return isPossible ? [checkout] : [];
    } catch (error) {
      if (isThrottled(error)) throw error;
      return isGone(error) ? [] : [unreadCheckout(id, cart ?? {})];
    }
  };
  const found = await Promise.all((guest.undecided ?? []).map(check));
  return found.flat();
}

/** Deletes the details of `sales` from a guest cart that is about to be merged. It returns the context for that merge. */
export async function deleteBeforeMerge(session: Session, guest: Guest, { cart, context }: Snapshot, sales: Checkout[]): Promise<string> {
  const changes = buyerDeletion(cart, sales);
  if (!changes) return context;
  const headers = { ...asGuest(guest), 'Cart-Context': context };
  const changed = await unlessGone(session.call<Cart>('PATCH', `/carts/${segment(guest.id)}`, headers, changes));
  return changed?.response.headers.get('Cart-Context') ?? context;
}
