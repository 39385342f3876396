import type { Identity } from './identity.js';
import { findLine, lineNotFound, type LineChanges } from './lines.js';
import { bodyOf, contextOf, errorOf, isOverload, noResponse } from './request.js';
import type { Tab } from './tab.js';
import type { CurrentCart, Line } from './types.js';

/** Changes a line's metadata. It bypasses the queue, which tabs of older releases share and would misread. */
export async function updateLine({ client, saved }: Tab, request: Identity['request'], line: Line, { metadata }: LineChanges): Promise<CurrentCart> {
  await saved();
  const { key, context, current } = client;
  const id = findLine(current, line)?.id;
  if (!key || !id) throw errorOf(lineNotFound);

  const headers = { ...(key.token && { 'Cart-Token': key.token }), ...(context && { 'Cart-Context': context }) };
  const response = await request('PATCH', `/carts/${encodeURIComponent(key.id)}/line-items/${id}`, headers, { metadata }).catch(() => {});
  const body = response && await bodyOf(response);
  if (!response?.ok || !body.line_items) {
    if (!isOverload(body)) void client.refresh(); // The line or the cart may be gone, or only the response may have been lost.
    throw errorOf(body?.type ? body : noResponse, response);
  }
  await client.refresh({ cart: body, context: contextOf(response) });
  return client.current;
}
