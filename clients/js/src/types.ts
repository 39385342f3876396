// Short names for the API's types, and the client's own types.
import type { components } from './openapi.gen.js';

type Schemas = components['schemas'];

export type Cart = Schemas['Cart'];
export type Checkout = Schemas['Checkout'];
export type MergeReport = Schemas['MergeReport'];
export type LineItem = Schemas['LineItem'];
export type LineItemAdd = Schemas['LineItemAdd'];
export type Money = Schemas['Money'];
export type Ticket = Schemas['Ticket'];

/** Identifies a line. A line item from the cart can be passed as is. */
export type Line = Pick<LineItemAdd, 'sku' | 'options'>;

export type Operation = Schemas['OperationBatch']['operations'][number];

/** An operation with its id, in the form in which it is queued and sent. */
export type Command = Partial<LineItemAdd> & { type: Operation['type']; operation_id: string };

/** T with all fields optional except K. */
type AtLeast<T, K extends keyof T> = Pick<T, K> & Partial<T>;

/** A line of `current`. Until a node has returned the line, it has only the fields from its command. */
export type CurrentLine = AtLeast<LineItem, 'sku' | 'options' | 'quantity'>;

/** The type of `current`. Until a node has returned the cart, it has only a currency, lines and totals. */
export type CurrentCart = AtLeast<Omit<Cart, 'line_items'>, 'currency' | 'total_quantity' | 'subtotal'> & { line_items: CurrentLine[] };

/**
 * Describes an error. Problems that the client creates have no `status`, and those from a proxy or the store have no
 * `type`.
 */
export type Problem = AtLeast<Omit<Schemas['Problem'], 'type'>, 'detail'> & { type?: Schemas['ProblemType'] | '/problems/command-expired' };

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
