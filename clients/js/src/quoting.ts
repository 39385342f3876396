// Keeps a client's quote up to date as the cart changes.
import type { CartClient } from './client.js';
import { idsOf } from './lines.js';
import { contentsOf } from './quote.js';
import { backoff, isOverload, withJitter, type Failure } from './request.js';
import type { CurrentLine, Quote } from './types.js';

/**
 * - `empty`: the cart has no selected lines, so it is not quoted.
 * - `loading`: the cart has changed, and its quote has not arrived yet.
 * - `current`: `currentQuote` belongs to the cart.
 * - `outdated`: prices have changed since the last quote. Let the shopper ask for a new one.
 * - `failed`: the last request failed, and will be retried.
 */
export type QuoteStatus = 'empty' | 'loading' | 'current' | 'outdated' | 'failed';

export interface Quoting {
  readonly status: QuoteStatus;
  /** Requests a quote now. It resolves like the client's `quote`, but with undefined if that fails. */
  request(): Promise<Quote | undefined>;
  stop(): void;
}

export interface PacedQuoting extends Quoting {
  /** Schedules the retry of a `pricing_unavailable` quote anew, because its delay has changed. */
  reschedule(): void;
  /** Requests the quote that `defers` has held up, if any. */
  resume(): void;
}

interface Pace {
  /** Returns the delay after a `pricing_unavailable` quote in ms, which replaces the usual backoff. */
  pricingDelay?(): number;
  /** Reports whether the quote for a change must wait for `resume`. */
  defers?(): boolean;
}

type QuotedClient = CartClient & { selectedLines?(): CurrentLine[] };

/** Reports whether the shop's back end failed to price a quote, or was too busy to be asked. */
export const lacksPricing = (quote?: Quote): boolean => !!quote?.messages.some(({ code }) => code === 'pricing_unavailable');

/**
 * Requests a quote whenever the contents of the cart have changed and are saved. It never does so in response to a
 * change of prices alone: two regions with different prices would otherwise reprice the cart back and forth.
 * @param onStatus called when a request starts or ends. The client's `change` event covers other changes of `status`.
 */
export function keepQuoted(client: QuotedClient, onStatus?: () => void): Quoting {
  return keepQuotedAtPace(client, onStatus);
}

/** Is like `keepQuoted`, but lets the caller delay requests. */
export function keepQuotedAtPace(client: QuotedClient, onStatus?: () => void, { pricingDelay, defers }: Pace = {}): PacedQuoting {
  const stopping = new AbortController();
  const { signal } = stopping;
  /** The contents of the cart at the last request or current quote. */
  let quoted: string | undefined;
  let requests = 0;
  let loading = false;
  let failed = false;
  let failures = 0;
  let lastError: Failure | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;

  const lines = () => client.selectedLines?.() ?? client.current.line_items;
  const contents = () => contentsOf(client.current) + idsOf(lines());

  const status = (): QuoteStatus => {
    if (!lines().length) return 'empty';
    if (client.currentQuote) return 'current';
    if (failed || client.retrying) return 'failed';
    return loading || client.pending.length || quoted !== contents() ? 'loading' : 'outdated';
  };

  const quotable = () => !signal.aborted && status() !== 'empty' && !client.pending.length && !globalThis.document?.hidden;

  const shopIsDown = () => lacksPricing(client.currentQuote);

  /** Requests a quote unless the last one is both current and complete. */
  const retry = () => {
    if (quotable() && !loading && (!client.currentQuote || shopIsDown())) void request();
  };

  /** A refusal costs a node little, and the shopper needs the total to buy, so the delay does not grow under overload. */
  const delayAfter = ({ problem, retryAfter = 0 }: Partial<Failure> = {}) =>
    (retryAfter && isOverload(problem) ? withJitter(retryAfter) : retryAfter + backoff(3 + failures++, 60_000));

  const scheduleRetry = (error?: Failure) => {
    clearTimeout(timer);
    lastError = error;
    const needsRetry = !signal.aborted && (failed || shopIsDown());
    if (!needsRetry) failures = 0;
    else if (pricingDelay && !error) timer = setTimeout(retry, pricingDelay());
    else timer = setTimeout(retry, delayAfter(error));
  };

  const request = async () => {
    const number = ++requests;
    clearTimeout(timer);
    quoted = contents();
    loading = true;
    onStatus?.();
    const error = await client.quote().then(() => undefined, (error: Failure) => error);
    if (number === requests) {
      loading = false;
      failed = !!error;
      scheduleRetry(error);
      onStatus?.();
    }
    return error ? undefined : client.currentQuote;
  };

  let wasRetrying = client.retrying;
  const onChange = () => {
    const recovered = wasRetrying && !client.retrying;
    wasRetrying = client.retrying;
    if (client.pending.length) quoted = undefined; // Even if the commands cancel out, a quote in flight may be dropped.
    else if (client.currentQuote) {
      quoted = contents();
      failed = false;
    } else if (!lines().length) {
      quoted = undefined; // The same lines may be selected again, after their quote was dropped.
    } else if (quotable()) {
      const mayRetry = failed && recovered;
      const changeIsDue = quoted !== contents() && !defers?.();
      if (mayRetry || changeIsDue) void request();
    }
  };

  client.addEventListener('change', onChange, { signal });
  for (const type of ['online', 'visibilitychange']) globalThis.addEventListener?.(type, retry, { signal });
  signal.addEventListener('abort', () => clearTimeout(timer));
  scheduleRetry();
  queueMicrotask(onChange); // Deferred, so that `onStatus` can use the result of this function.
  return {
    get status() {
      return status();
    },
    request,
    reschedule() {
      // A failed request keeps its delay, which may be a `Retry-After`.
      if (!loading && !lastError) scheduleRetry();
    },
    resume: onChange,
    stop: () => stopping.abort(),
  };
}
