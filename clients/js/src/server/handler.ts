import { collectAvailability, type AvailabilityList, type AvailabilityStatus } from '../availability.js';
import type { LineFilter } from '../lines.js';
import type { Checkout } from '../types.js';
import { CartCookies, type CookieOptions } from './cookies.js';
import { CartdError } from './error.js';
import type { RouteHandler } from './incoming.js';
import { jarOf, type CookieJar } from './jar.js';
import { Payments, type KnownPaymentResult } from './payments.js';
import type { Payment, PaymentProvider, PaymentResult } from './provider.js';
import { createReminder } from './reminders.js';
import { serve } from './routes.js';
import { Session } from './session.js';
import { createShopper, type Shopper } from './shopper.js';
import { Deadline, Transport, type Connection } from './transport.js';

type CustomerId = string | number | null | undefined;

export interface CartHandlerOptions extends Connection {
  /** The currency of the carts. A shop with several currencies has a handler for each. */
  currency: string;
  /** Returns the cookies of the present request, like `cookies` from `next/headers`. Without it, use `carts.for`. */
  cookies?: () => CookieJar | Promise<CookieJar>;
  /** Returns the id of the logged-in customer, or nothing for a guest. It gets the request from `handle` and `for`. */
  customer?: (request?: Request) => CustomerId | Promise<CustomerId>;
  /** Chooses the lines that `snapshot`, `quote` and `checkout` cover. Give the browser's client the same function. */
  select?: LineFilter;
  /** The cookie's name and attributes. It is always httpOnly. */
  cookie?: CookieOptions;
  /** The deadline of a read, including retries, in ms. The default is 2,000. */
  timeout?: number;
  /** The deadline of a command, quote, checkout or payment step, including retries, in ms. The default is 8,000. */
  writeTimeout?: number;
  /** Returns the `order_id` with which `pay` completes a checkout. It must return the same id on every call. */
  orderId?: (checkout: Checkout) => string | Promise<string>;
  /** Receives the errors that `snapshot`, `submit`, `logOut`, `availability`, `handle` and `pay` handle themselves. The default logs them. */
  onError?: (error: unknown) => void;
}

/** Calls cartd from a shop's server. The methods of `Shopper` act for the request that the `cookies` option returns. */
export interface CartHandler extends Shopper {
  /** Returns the shopper of `request`. Cookies are appended to `responseHeaders`, and are read-only without it. */
  for(request: Request, responseHeaders?: Headers): Shopper;
  /** Serves the browser client. Mount it for all methods and all paths below the client's `url`. */
  handle: RouteHandler;
  /** `handle` under the name of each method, as a route file of Next.js exports it. */
  routes: Record<'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE', RouteHandler>;

  /**
   * Collects the checkout's total and completes it. It throws only if this call has not charged the shopper.
   *
   * The payment methods have the shop's rights. Check an id that comes from a browser with `readCheckout` first.
   */
  pay(checkoutId: string, provider: PaymentProvider): Promise<PaymentResult>;
  /**
   * Finishes a payment whose outcome arrives later, and throws if the outcome is unknown. It never charges the shopper.
   * @param payment the payment that a provider's webhook is about; the default is the checkout's latest
   */
  resumePayment(checkoutId: string, provider: PaymentProvider, payment?: Pick<Payment, 'attempt' | 'reference'>): Promise<KnownPaymentResult>;
  /** Cancels the pending payment, or completes the checkout if it is too late. It throws if the outcome is unknown. */
  cancelPayment(checkoutId: string, provider: PaymentProvider): Promise<KnownPaymentResult>;

  /** Returns the status of each SKU. If cartd is down, all are `unknown`, so that the page still renders. */
  availability(skus: string[]): Promise<Map<string, AvailabilityStatus>>;

  /** Returns a secret code for a link that opens a guest's cart in any browser. See `restore`. */
  createReminder(cartId: string): Promise<{ code: string; expiresAt: Date }>;
}

export function createCartHandler(options: CartHandlerOptions): CartHandler {
  const { currency, cookies, select, timeout = 2000, writeTimeout = 8000, orderId, onError = logError } = options;
  if (!/^[A-Z]{3}$/.test(currency)) throw new TypeError('createCartHandler: `currency` must be an ISO 4217 code, such as "EUR"');
  if (!(timeout > 0 && writeTimeout > 0)) throw new TypeError('createCartHandler: timeouts must be positive');
  const transport = new Transport(options);

  const open = async (jar: CookieJar, request: Request | undefined, kind: 'read' | 'write', given?: string) => {
    const customer = customerId(given ?? (await options.customer?.(request)));
    const deadline = new Deadline(kind === 'read' ? timeout : writeTimeout);
    return new Session(transport, new CartCookies(jar, currency, options.cookie), currency, customer, deadline, !!select);
  };
  const handle: RouteHandler = (request) => serve(request, (headers) => open(jarOf(request, headers), request, 'write'), onError);
  const payments = (checkoutId: string, provider: PaymentProvider) => new Payments({ transport, timeout: writeTimeout, orderId, onError }, checkoutId, provider);

  return {
    ...createShopper(async (kind, customer) => {
      if (!cookies) throw new TypeError('createCartHandler: set the `cookies` option, or use carts.for(request)');
      return open(await cookies(), undefined, kind, customer);
    }, onError, select),
    for(request, responseHeaders) {
      const jar = jarOf(request, responseHeaders);
      return createShopper((kind, customer) => open(jar, request, kind, customer), onError, select);
    },
    handle,
    routes: { GET: handle, POST: handle, PUT: handle, PATCH: handle, DELETE: handle },
    pay: (checkoutId, provider) => payments(checkoutId, provider).pay(),
    resumePayment: (checkoutId, provider, payment) => payments(checkoutId, provider).resume(payment),
    cancelPayment: (checkoutId, provider) => payments(checkoutId, provider).cancel(),
    async availability(skus) {
      const deadline = new Deadline(timeout);
      const get = async (path: string) => (await transport.call<AvailabilityList>({ method: 'GET', path, asShop: true, deadline, rounds: 1 })).body;
      return collectAvailability(skus, currency, get).catch((error) => {
        if (!(error instanceof CartdError)) throw error;
        onError(error);
        return new Map(skus.map((sku) => [sku, 'unknown' as const]));
      });
    },
    createReminder: (cartId) => createReminder(transport, new Deadline(writeTimeout), cartId),
  };
}

const logError = (error: unknown) => console.error('cartd:', error);

/** Rejects ids that HTTP or a conversion would change, because two customers could then share a cart. */
function customerId(value: CustomerId) {
  if (value === undefined || value === null || value === '') return undefined;
  if (Number.isSafeInteger(value)) return `${value}`;
  if (typeof value === 'string' && !/^ | $|[\0-\x1f\x7f]|\p{Surrogate}/u.test(value)) return value;
  throw new TypeError('createCartHandler: a customer id must be an integer, or a string without control characters or outer spaces');
}
