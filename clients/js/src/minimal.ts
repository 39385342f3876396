// Spares a long cart being sent again with each change. The sender is handed whole carts all the same.
import type { State } from './queue.js';
import type { Cart, CurrentLine, Fetch } from './types.js';

/** From how many lines on it is worth it. */
const longCart = 20;

/** For how long whole carts are asked for after a request that failed, in ms. */
const pause = 60_000;

/** The whole cart, from the lines before a change and a minimal answer to it. */
function complete(before: CurrentLine[], { removed_line_item_ids: removed = [], line_items: changed, ...cart }: Cart) {
  const outdated = new Set<string | undefined>([...removed, ...changed.map(({ id }) => id)]);
  const line_items = before.filter(({ id }) => !outdated.has(id));
  for (const { position = line_items.length, ...line } of changed) line_items.splice(position, 0, line);
  return { ...cart, line_items };
}

/** Returns a fetch that prefers minimal answers to operations which go under the context of the stored cart. */
export function minimal(send: Fetch, stored: () => Promise<State | undefined>): Fetch {
  let pausedUntil = 0;
  return async (url, init) => {
    const state = url.endsWith('/operations') && performance.now() >= pausedUntil ? await stored() : undefined;
    const lines = state?.cart.line_items ?? [];
    if (lines.length < longCart || new Headers(init.headers).get('Cart-Context') !== state?.context) return send(url, init);

    const response = await send(url, { ...init, headers: { ...init.headers, Prefer: 'return=minimal' } }).catch((error) => {
      pausedUntil = performance.now() + pause; // nodes of the first release let no page of another origin send the header
      throw error;
    });
    if (!response.ok) return response;
    // The body tells which it is: a proxy may not expose Preference-Applied.
    const body = await response.json();
    return Response.json(body.cart?.removed_line_item_ids ? { ...body, cart: complete(lines, body.cart) } : body, { headers: response.headers });
  };
}
