// Links from shopping agents, which bring an agent's cart into the shopper's browser.
import { linesToRaise } from '../links.js';
import type { Handoff, Snapshot } from '../types.js';
import { isRejection } from './error.js';
import type { Session } from './session.js';

/** Raises the shopper's lines to the agent's quantities. It skips whatever cartd rejects. */
async function copyIntoOwnCart(session: Session, lines: Handoff['line_items']): Promise<Snapshot | undefined> {
  const { cart, context } = await session.ensure();
  const headers = { ...session.credentials, 'Cart-Context': context };
  for (const { sku, quantity } of linesToRaise(cart, lines)) {
    try {
      const reply = await session.call('POST', `/carts/${cart.id}/operations`, headers, { operations: [{ type: 'set', sku, quantity }] });
      session.wrote(reply.response);
    } catch (error) {
      if (!isRejection(error)) throw error; // Otherwise the product is no longer available, or the cart is full.
    }
  }
  return session.load();
}

/**
 * Gives a guest without lines the cart of `code`, if nobody has claimed it yet. Any other shopper's lines are raised to its
 * quantities. It returns undefined if the code is invalid.
 */
export async function handOff(session: Session, code: string): Promise<Snapshot | undefined> {
  const [, id, key] = `${code}`.match(/^([\w-]{22})\.([\w-]{43})$/) ?? [];
  if (!id) return undefined;
  const { transport, deadline } = session;
  const ask = async (claim: boolean) => {
    try {
      return (await transport.call<Handoff>({ method: 'POST', path: `/carts/${id}/handoff`, body: { key, claim }, asShop: true, deadline })).body;
    } catch (error) {
      const isInvalid = isRejection(error) && [404, 422].includes(error.problem.status);
      if (!isInvalid) throw error;
    }
  };

  const present = await session.load();
  if (present?.cart.id === id) return present;
  let offer = await ask(false);
  const mayClaim = !session.customer && !present?.cart.line_items.length;
  if (mayClaim && offer?.currency === session.currency) {
    session.cookies.update({}); // It throws if cookies are read-only, which would lose the only token.
    offer = await ask(true);
  }
  if (!offer) return undefined;
  if (offer.token) {
    session.cookies.update({ guest: { id, token: offer.token } });
    return session.load();
  }
  return copyIntoOwnCart(session, offer.line_items);
}
