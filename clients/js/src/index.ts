export { openCart } from './open.js';
export type { CartClient, Options } from './client.js';
export type { components, paths } from './openapi.gen.js';
export type { Store } from './store.js';
export type { Address, Cart, CartKey, Checkout, Command, CurrentCart, CurrentLine, Fetch, Line, LineItem, LineItemAdd, MergeReport, Money, Problem, Refusal, Snapshot } from './types.js';
