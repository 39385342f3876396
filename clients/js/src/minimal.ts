// Avoids downloading a long cart after every change. It requests only the changed lines and rebuilds the full cart, so
// the sender always sees full carts.
import type { State } from './queue.js';
import { jsonResponse } from './request.js';
import type { Cart, CurrentLine, Fetch } from './types.js';

/** The number of lines from which minimal responses are worthwhile. */
const longCart = 20;

/** How long to request full carts after a minimal request fails, in ms. */
const pause = 60_000;

/** Rebuilds the full cart from the previous lines and a minimal response. */
function complete(before: CurrentLine[], { removed_line_item_ids: removed = [], line_items: changed, ...cart }: Cart) {
  const outdated = new Set<string | undefined>([...removed, ...changed.map(({ id }) => id)]);
  const line_items = before.filter(({ id }) => !outdated.has(id));
  for (const { position = line_items.length, ...line } of changed) line_items.splice(position, 0, line);
  return { ...cart, line_items };
}

/**
 * Wraps `send` to add `Prefer: return=minimal` to batches of operations, if the stored cart is long and the request
 * carries that cart's context.
 */
export function minimal(send: Fetch, stored: () => Promise<State | undefined>): Fetch {
  let pausedUntil = 0;
  return async (url, init) => {
    const state = init.method === 'POST' && url.endsWith('/operations') && performance.now() >= pausedUntil ? await stored() : undefined;
    const lines = state?.cart.line_items ?? [];
    if (lines.length < longCart || new Headers(init.headers).get('Cart-Context') !== state?.context) return send(url, init);

    const response = await send(url, { ...init, headers: { ...init.headers, Prefer: 'return=minimal' } }).catch((error) => {
      pausedUntil = performance.now() + pause; // A proxy may not allow this header in cross-origin requests.
      throw error;
    });
    if (!response.ok) return response;
    // Detect a minimal response by its body, because a proxy may not expose Preference-Applied.
    const body = await response.json();
    return jsonResponse(body.cart?.removed_line_item_ids ? { ...body, cart: complete(lines, body.cart) } : body, { headers: response.headers });
  };
}
