// The stream of a cart's events.
import type { CartClient } from './client.js';
import { backoff, cartURL, retryAfterOf, type Requester } from './request.js';
import type { Address, CartKey, Ticket } from './types.js';

/** Hands the events of its cart to a client, until what is returned is called or the client is closed. */
export function follow(client: CartClient, url: Address, request: Requester, closed: AbortSignal) {
  const following = new AbortController();
  const { signal } = following;
  let key: CartKey | undefined;
  let events: EventSource | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let failures = 0;
  let attempts = 0;

  const open = async () => {
    const attempt = ++attempts;
    // An EventSource does not say why it failed. A read finds out whether the cart is gone, and keeps the page up to
    // date while there is no stream to be had.
    const retry = (after = 0) => {
      if (attempt !== attempts) return;
      events?.close();
      timer = setTimeout(() => {
        client.refresh();
        void open();
      }, after + backoff(3 + failures++, 60_000));
    };
    events?.close();
    clearTimeout(timer);
    key = client.key;
    // Browsers have six connections to a host: streams of hidden tabs would leave none for the queue.
    if (!key || signal.aborted || globalThis.document?.hidden) return;
    if (!globalThis.EventSource) return retry();
    try {
      const response = await request(failures, key, '/events/tickets');
      const { ticket }: Partial<Ticket> = await response.json();
      if (!ticket || attempt !== attempts) return retry(retryAfterOf(response));
      events = new EventSource(`${cartURL(url, key)}/events?ticket=${ticket}`);
      events.onerror = () => retry();
      events.addEventListener('cart.merged', () => client.refresh());
      for (const type of ['cart.snapshot', 'cart.updated']) {
        events.addEventListener(type, (event) => {
          failures = 0;
          client.refresh({ cart: JSON.parse(event.data), context: event.lastEventId });
        });
      }
    } catch {
      retry();
    }
  };

  client.addEventListener('change', () => client.key?.id !== key?.id && open(), { signal });
  for (const type of ['online', 'visibilitychange']) globalThis.addEventListener?.(type, open, { signal });
  closed.addEventListener('abort', () => following.abort(), { signal });
  signal.addEventListener('abort', open);
  void open();
  return () => following.abort();
}
