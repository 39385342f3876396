// Subscribes to a cart's server-sent events.
import type { CartClient } from './client.js';
import { backoff, bodyOf, cartURL, retryAfterOf, type Requester } from './request.js';
import type { Address, CartKey, Ticket } from './types.js';

/** Closes a stream once it has connected or failed, or `signal` aborts. Firefox logs a CORS error if it is closed earlier. */
function closeOnceConnected(events: EventSource, signal: AbortSignal): void {
  const close = () => events.close();
  if (events.readyState !== EventSource.CONNECTING) return close();
  events.onopen = close;
  events.onerror = close;
  signal.addEventListener('abort', close);
}

/** Passes the cart's events to `client` until `closed` aborts or the returned function is called. */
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
    // EventSource does not report why it failed. Reading the cart detects whether it is gone, and keeps the page up to
    // date while streaming is unavailable.
    const retry = (after = 0) => {
      if (attempt !== attempts) return;
      events?.close();
      timer = setTimeout(() => {
        void client.refresh();
        void open();
      }, after + backoff(3 + failures++, 60_000));
    };
    events?.close();
    clearTimeout(timer);
    key = client.key;
    // Browsers allow six connections per host, so streams in hidden tabs could leave none for sending commands.
    if (!key || signal.aborted || globalThis.document?.hidden) return;
    if (!globalThis.EventSource) return retry();
    try {
      const response = await request({ method: 'POST', key, path: '/events/tickets' }, failures);
      const { ticket }: Partial<Ticket> = await bodyOf(response);
      if (!ticket || attempt !== attempts) return retry(retryAfterOf(response));
      events = new EventSource(`${cartURL(url, key)}/events?ticket=${ticket}`);
      events.onerror = () => retry();
      events.addEventListener('cart.merged', () => client.refresh());
      for (const type of ['cart.snapshot', 'cart.updated']) {
        events.addEventListener(type, (event) => {
          failures = 0;
          void client.refresh({ cart: JSON.parse(event.data), context: event.lastEventId });
        });
      }
    } catch {
      retry();
    }
  };

  const followNewCart = () => {
    if (client.key?.id === key?.id) return;
    if (events) closeOnceConnected(events, signal);
    events = undefined;
    void open();
  };

  client.addEventListener('change', followNewCart, { signal });
  for (const type of ['online', 'visibilitychange']) globalThis.addEventListener?.(type, open, { signal });
  closed.addEventListener('abort', () => following.abort(), { signal });
  signal.addEventListener('abort', open);
  if (closed.aborted) following.abort();
  void open();
  return () => following.abort();
}
