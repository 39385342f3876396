export { openCart } from './open.js';
export type { CartClient, Options } from './client.js';
export type { components, paths } from './openapi.gen.js';
export type { Store } from './store.js';
export type {
  Address, Cart, CartKey, CartPatch, Checkout, Command, CurrentCart, CurrentLine, Fetch, Line, LineItem, LineItemAdd, MergeReport, Money,
  PayOptions, PayResult, PostalAddress, Preview, Problem, Quote, QuoteMessage, Refusal, ServerSnapshot, Snapshot,
} from './types.js';
