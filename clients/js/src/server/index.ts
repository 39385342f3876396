// `cartd-client/server` runs on a shop's server. It uses only web standards, so it also fits edge runtimes.
export { catalogEndpoint, paymentEndpoint, quoteEndpoint, webhookEndpoint } from './endpoints.js';
export { CartdError } from './error.js';
export { createCartHandler } from './handler.js';

export type { AvailabilityStatus } from '../availability.js';
export type { CheckoutOptions } from './checkout.js';
export type { CommandOptions } from './context.js';
export type { CookieOptions } from './cookies.js';
export type {
  CatalogItem, CatalogRequest, CatalogResponse, CreatePaymentRequest, EndpointOptions, ExistingPaymentRequest, HoldInput, PaymentHandlers,
  PaymentResponse, QuoteRequest, QuoteResponse, WebhookEvent, WebhookHandlers,
} from './endpoints.js';
export type { CartHandler, CartHandlerOptions } from './handler.js';
export type { RouteHandler } from './incoming.js';
export type { CookieAttributes, CookieJar } from './jar.js';
export type { KnownPaymentResult } from './payments.js';
export type { Payment, PaymentProvider, PaymentRequest, PaymentResult, PaymentStatus } from './provider.js';
export type { RestoredSnapshot } from './reminders.js';
export type { QuotedSnapshot, Shopper } from './shopper.js';
export type { Cart, CartPatch, Checkout, Line, LineItem, MergeReport, Money, PayOptions, PayResult, PostalAddress, Problem, Quote, RestoreReport, ServerSnapshot, Snapshot } from '../types.js';
