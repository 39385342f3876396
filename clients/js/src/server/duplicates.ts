// Combines the carts that a new visitor's concurrent requests have created.
//
// Requests without cookies cannot be told from those of different visitors, so each creates a cart, and records it in a
// cookie with a name of its own. A later request sees all of these, and moves their contents into the first cart.
import { findLine } from '../lines.js';
import type { Cart, LineItem } from '../types.js';
import { asGuest, type CartCookies, type CreatedCart, type GuestKey } from './cookies.js';
import { isRejection, unlessGone } from './error.js';
import { segment, type Call, type Reply } from './transport.js';

/** The part of a shopper's session that combining needs. */
interface Session {
  readonly cookies: CartCookies;
  call(method: string, path: string, headers: Call['headers'], body?: object): Promise<Reply<unknown>>;
  readGuest(key: GuestKey): Promise<Reply<Cart>>;
}

/** Limits the work that one request's cookies can cause. Further carts are left for the next request. */
const maxDuplicates = 16;

type Write = [method: string, path: string, body?: object];

const addition = ({ sku, options, quantity, metadata }: LineItem): Write => ['POST', '/line-items', { sku, options, quantity, metadata }];

/** Returns the writes that copy a cart's discount codes and fields to another cart. */
function fieldWrites({ discount_codes, email, note, metadata, shipping_address, billing_address, shipping_option }: Cart): Write[] {
  const writes = discount_codes.map((code): Write => ['PUT', `/discount-codes/${segment(code)}`]);
  const fields = Object.entries({ email, note, shipping_address, billing_address, shipping_option }).filter(([, value]) => value);
  if (fields.length || Object.keys(metadata).length) writes.push(['PATCH', '', { ...Object.fromEntries(fields), metadata }]);
  return writes;
}

/** Returns the writes that move a cart's contents, by their idempotency keys. */
async function writesOf(session: Session, from: CreatedCart, to: CreatedCart): Promise<Map<string, Write>> {
  const { body: cart } = await session.readGuest(from);
  const submittedTwice = from.origin === to.origin;
  if (!submittedTwice) {
    const writes = [...cart.line_items.map(addition), ...fieldWrites(cart)];
    return new Map(writes.map((write, index) => [`${from.origin}.${index}`, write]));
  }
  if (!from.displaced) return new Map();

  // The shopper may have used the incomplete cart before the other response arrived.
  const { body: kept } = await session.readGuest(to);
  const writes = new Map(fieldWrites(cart).map((write, index) => [`${from.id}.${index}`, write]));
  for (const line of cart.line_items) {
    const quantity = line.quantity - (findLine(kept, line)?.quantity ?? 0);
    if (quantity > 0) writes.set(`${from.id}.${line.id}`, addition({ ...line, quantity }));
  }
  return writes;
}

/** Moves a cart's contents. The idempotency keys make it safe to repeat, also concurrently. */
async function move(session: Session, from: CreatedCart, to: CreatedCart): Promise<void> {
  for (const [key, [method, path, body]] of await writesOf(session, from, to)) {
    try {
      const { response } = await session.call(method, `/carts/${to.id}${path}`, { ...asGuest(to), 'Idempotency-Key': key }, body);
      session.cookies.saveContext(to.id, response.headers.get('Cart-Context'));
    } catch (error) {
      // One cart would have rejected this command too, as when the two together exceed the stock.
      const breaksRule = isRejection(error) && error.problem.status === 422;
      if (!breaksRule) throw error;
    }
  }
  await session.call('DELETE', `/carts/${from.id}`, asGuest(from));
}

export async function combineDuplicates(session: Session): Promise<void> {
  const [first, ...duplicates] = session.cookies.created();
  for (const duplicate of duplicates.slice(0, maxDuplicates)) {
    await unlessGone(move(session, duplicate, first));
    session.cookies.forgetDuplicate(duplicate.id);
  }
}
