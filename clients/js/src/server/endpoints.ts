// Handlers for the requests that cartd sends to the shop.
import { Webhook } from 'standardwebhooks';
import type { components } from '../openapi.gen.js';
import type { Cart, Checkout } from '../types.js';
import { readBody } from './body.js';
import { environment } from './environment.js';
import type { RouteHandler } from './incoming.js';

type Schemas = components['schemas'];

export type CatalogRequest = Schemas['CatalogRequest'];
export type CatalogResponse = Schemas['CatalogResponse'];
export type CatalogItem = Schemas['CatalogItem'];
export type HoldInput = Schemas['HoldInput'];
export type PaymentResponse = Schemas['PaymentResponse'] & Required<Pick<Schemas['PaymentResponse'], 'state'>>;
export type QuoteRequest = Schemas['QuoteRequest'];
export type QuoteResponse = Schemas['QuoteResponse'];

export interface EndpointOptions {
  /** The contents of cartd's `--webhook-secret-file`. The default is the variable `CARTD_WEBHOOK_SECRET`. */
  secret?: string;
  /** Receives errors that the endpoint turns into a 500. The default logs them. */
  onError?: (error: unknown) => void;
}

export interface WebhookEvent {
  /** The same for each delivery of an event. */
  id: string;
  type: string;
  timestamp: string;
}

/** Events arrive at least once, in any order. cartd delivers an event again if its handler throws. */
export type WebhookHandlers = {
  [Type in Schemas['CheckoutWebhook']['type']]?: (checkout: Checkout, event: WebhookEvent) => unknown;
} & {
  'cart.abandoned'?: (cart: Cart, event: WebhookEvent) => unknown;
};

type PaymentMessage = Schemas['PaymentRequest'];

/** A request to the payment endpoint in which the fields K are set too. */
type PaymentMessageWith<K extends keyof PaymentMessage> = Required<Pick<PaymentMessage, 'type' | 'action' | 'checkout_id' | 'attempt' | 'idempotency_key' | K>>;

export type CreatePaymentRequest = PaymentMessageWith<'checkout' | 'amount' | 'fields'> & Pick<PaymentMessage, 'client_address'>;
export type ExistingPaymentRequest = PaymentMessageWith<'reference'>;

type PaymentHandler<T> = (request: T) => PaymentResponse | Promise<PaymentResponse>;

/**
 * Each handler returns the payment's state after its action, and throws if it does not know that state. All but `create`
 * can be called again, also concurrently.
 */
export interface PaymentHandlers {
  /** Creates a payment on the provider's page, or refuses it. It must not charge, because its response can be lost. */
  create: PaymentHandler<CreatePaymentRequest>;
  status: PaymentHandler<ExistingPaymentRequest>;
  /** Keeps the payment from taking money, if that is still possible. It never refunds. */
  cancel: PaymentHandler<ExistingPaymentRequest>;
  /** Returns the money of a payment that bought nothing. It must refund a payment only once. */
  refund: PaymentHandler<ExistingPaymentRequest>;
}

/** Enough for the largest cart, in bytes. The body must be read before its signature can be checked. */
const maxBody = 16 << 20;

/** Returns the handler for `--catalog-url`. An item that `lookUp` leaves out is not for sale. */
export function catalogEndpoint(lookUp: (request: CatalogRequest) => CatalogResponse | Promise<CatalogResponse>, options?: EndpointOptions) {
  return endpoint<CatalogRequest>('catalog.lookup', options, async (request) => Response.json(await lookUp(request)));
}

/** Returns the handler for `--quote-url`. `quote` computes unit prices, discounts, shipping and tax for exactly the given cart. */
export function quoteEndpoint(quote: (request: QuoteRequest) => QuoteResponse | Promise<QuoteResponse>, options?: EndpointOptions) {
  return endpoint<QuoteRequest>('cart.quote', options, async (request) => Response.json(await quote(request)));
}

/** Returns the handler for `--payment-url`. It responds to `check`, and to the actions of later releases, with `{}`. */
export function paymentEndpoint(handlers: PaymentHandlers, options?: EndpointOptions) {
  return endpoint<CreatePaymentRequest & ExistingPaymentRequest>('payment', options, async (request) => {
    const action = (['create', 'status', 'cancel', 'refund'] as const).find((name) => name === request.action);
    return Response.json(action ? await handlers[action](request) : {});
  });
}

/** Returns the handler for `--webhook-url`. It acknowledges events that have no handler. */
export function webhookEndpoint(handlers: WebhookHandlers, options?: EndpointOptions) {
  return endpoint<{ type: string; timestamp: string; data: Cart & Checkout }>(undefined, options, async ({ type, timestamp, data }, id) => {
    if (!data) return text(400, 'This is the webhook endpoint, but the request is not an event. Check the URLs in the settings of cartd.');
    if (Object.hasOwn(handlers, type)) await handlers[type as keyof WebhookHandlers]?.(data, { id, type, timestamp });
    return new Response(null, { status: 204 });
  });
}

function endpoint<T extends { type: string }>(type: string | undefined, options: EndpointOptions = {}, respond: (message: T, id: string) => Promise<Response>): RouteHandler {
  const { onError = (error) => console.error('cartd:', error) } = options;
  return async (request) => {
    try {
      if (request.method !== 'POST') return new Response(null, { status: 405, headers: { Allow: 'POST' } });
      const verifiers = verifiersOf(options.secret ?? environment('CARTD_WEBHOOK_SECRET'));
      const headers = Object.fromEntries(['webhook-id', 'webhook-timestamp', 'webhook-signature'].map((name) => [name, request.headers.get(name) ?? '']));
      if (!headers['webhook-signature']) return text(401, 'The request is not signed.');
      const body = await readBody(request, maxBody);
      if (!body) return text(413, `The body is larger than ${maxBody} bytes.`);
      const message = verify(verifiers, new TextDecoder().decode(body), headers) as T | undefined;
      if (!message) return text(401, 'The signature is invalid or too old. Check the secret and the clock.');
      if (type && message.type !== type) return text(400, `This endpoint handles only ${type}. Check the URLs in the settings of cartd.`);
      return await respond(message, headers['webhook-id']);
    } catch (error) {
      onError(error);
      return text(500, "The endpoint failed. The shop's log has the cause.");
    }
  };
}

/** Parses a secret file, which has two secrets during a rotation. */
function verifiersOf(secrets = '') {
  const words = secrets.replace(/#.*/g, '').match(/\S+/g);
  if (!words) throw new TypeError('the signing secret is not set; pass the `secret` option, or set CARTD_WEBHOOK_SECRET');
  // cartd accepts base64 without padding, and the library does not.
  return words.map((word) => word.replace(/^whsec_|=+$/g, '')).map((key) => new Webhook(key.padEnd(4 * Math.ceil(key.length / 4), '=')));
}

function verify(verifiers: Webhook[], body: string, headers: Record<string, string>) {
  for (const verifier of verifiers) {
    try {
      return verifier.verify(body, headers);
    } catch {} // Try the next secret.
  }
}

const text = (status: number, message: string) => new Response(message, { status });
