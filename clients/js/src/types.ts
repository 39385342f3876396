// The types of the API, under the names that the client uses.
import type { components } from './openapi.gen.js';

type Schemas = components['schemas'];

export type Cart = Schemas['Cart'];
export type Checkout = Schemas['Checkout'];
export type MergeReport = Schemas['MergeReport'];
export type LineItem = Schemas['LineItem'];
export type LineItemAdd = Schemas['LineItemAdd'];
export type Money = Schemas['Money'];
export type Ticket = Schemas['Ticket'];

/** What names a line. A line item of the cart will do. */
export type Line = Pick<LineItemAdd, 'sku' | 'options'>;

export type Operation = Schemas['OperationBatch']['operations'][number];

/** An operation as it is queued and sent. */
export type Command = Partial<LineItemAdd> & { type: Operation['type']; operation_id: string };

/** T with the fields K for certain. */
type AtLeast<T, K extends keyof T> = Pick<T, K> & Partial<T>;

/** A line that no node has shown yet has only what its command said. */
export type CurrentLine = AtLeast<LineItem, 'sku' | 'options' | 'quantity'>;

/** A cart that no node has shown yet has only its lines and totals. */
export type CurrentCart = AtLeast<Omit<Cart, 'line_items'>, 'currency' | 'total_quantity' | 'subtotal'> & { line_items: CurrentLine[] };

/** A node's problem. One of the client's own has no `status`, and a proxy's or a store's no `type`. */
export type Problem = AtLeast<Omit<Schemas['Problem'], 'type'>, 'detail'> & { type?: Schemas['ProblemType'] | '/problems/command-expired' };

export interface Refusal {
  command: Command;
  problem: Problem;
}

/** Where cartd is, without `/v1`; '' for the origin of the page. A function is asked before each request. */
export type Address = string | (() => string);

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** What opens a cart. Nodes that run with `--dev` need no token. */
export interface CartKey {
  id: string;
  token?: string;
}

/** A cart as a node showed it, with its `Cart-Context`, which is '' where there was none. */
export interface Snapshot {
  cart: Cart;
  context: string;
}
