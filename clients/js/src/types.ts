// Short names for the API's types, and the client's own types.
import type { components } from './openapi.gen.js';

type Schemas = components['schemas'];

export type Cart = Schemas['Cart'];
export type CartPatch = Schemas['CartPatch'];
export type Checkout = Schemas['Checkout'];
export type Handoff = Schemas['Handoff'];
export type MergeReport = Schemas['MergeReport'];
export type LineItem = Schemas['LineItem'];
export type LineItemAdd = Schemas['LineItemAdd'];
export type Money = Schemas['Money'];
export type PayResult = Schemas['PaymentResult'];
export type PostalAddress = Schemas['Address'];
export type Quote = Schemas['Quote'];
export type QuoteMessage = Schemas['Message'];
export type RestoreReport = Schemas['RestoreReport'];
export type Ticket = Schemas['Ticket'];

export interface PayOptions {
  /** The shop's own form fields, for its payment endpoint: up to 20 values of 4,096 bytes. */
  fields?: Record<string, string>;
}

/** Identifies a line. A line item from the cart can be passed as is. */
export type Line = Pick<LineItemAdd, 'sku' | 'options'>;

export type Operation = Schemas['OperationBatch']['operations'][number];

/** A queued command: an operation on the lines, or an edit of the cart's other fields or of a line's metadata. */
export type Command = Partial<LineItemAdd> & {
  type: Operation['type'] | 'apply_code' | 'remove_code' | 'update';
  operation_id: string;
  /** The discount code of `apply_code` and `remove_code`. */
  code?: string;
  /** The cart's fields of an `update`. The `update` of a line has `sku`, `options` and `metadata` instead. */
  changes?: CartPatch;
};

/** Values to display for a new line until a node has returned it. They are never sent. */
export type Preview = Pick<LineItemAdd, 'title' | 'unit_price' | 'image_url'>;

/** T with all fields optional except K. */
type AtLeast<T, K extends keyof T> = Pick<T, K> & Partial<T>;

/** A line of `current`. Until a node has returned the line, it has only the fields from its command and preview. */
export type CurrentLine = AtLeast<LineItem, 'sku' | 'options' | 'quantity'>;

/** The type of `current`. Until a node has returned the cart, it has only a currency, lines and totals. */
export type CurrentCart = AtLeast<Omit<Cart, 'line_items'>, 'currency' | 'total_quantity' | 'subtotal'> & { line_items: CurrentLine[] };

/** The types of the problems that only the client creates. */
type ClientProblemType = `/problems/${'cart-replaced' | 'client-closed' | 'command-discarded' | 'command-expired' | 'total-unconfirmed'}`;

/**
 * Describes an error. Problems that the client creates have no `status`, and those from a proxy or the store have no
 * `type`.
 */
export type Problem = AtLeast<Omit<Schemas['Problem'], 'type'>, 'detail'> & {
  type?: Schemas['ProblemType'] | ClientProblemType;
  /** For `client-closed`, whether the command stays in the store, so that the next client sends it. */
  queued?: boolean;
};

export interface Refusal {
  command: Command;
  problem: Problem;
}

/** The base URL of cartd, without `/v1`. Use '' for the page's origin. A function is called before each request. */
export type Address = string | (() => string);

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** A cart's id and token. Nodes that run with `--dev` do not require the token. */
export interface CartKey {
  id: string;
  token?: string;
}

/** A cart as returned by a node, with its `Cart-Context`, or '' if the response had none. */
export interface Snapshot {
  cart: Cart;
  context: string;
}

/** The shopper's session as the shop's server sees it. The server handler's `snapshot` returns it. */
export interface ServerSnapshot {
  currency: string;
  /** The id of the logged-in customer. It is known even if cartd is down. */
  customer: string | null;
  /** Null for a guest who has no cart yet, or if the cart is `unavailable`. */
  cart: Cart | null;
  /** The cart's `Cart-Context`, or '' without a cart. */
  context: string;
  /** A quote for exactly this cart, if the server asked for one. */
  quote?: Quote;
  /** Set if cartd did not respond. */
  unavailable?: true;
}
