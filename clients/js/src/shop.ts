// `cartd-client/shop`: the cart of `cartd-client`, with login, checkout, and minimal answers for long carts.
import { checkouts, type Checkouts } from './checkout.js';
import type { CartClient } from './client.js';
import { Login, type Credentials, type ShopOptions } from './login.js';
import { minimal } from './minimal.js';
import { openCart as open } from './open.js';
import { defaultName, defaultStore, inTurn, load } from './store.js';
import type { MergeReport } from './types.js';

export type * from './index.js';
export type { Credentials, ShopOptions };

export interface ShopClient extends CartClient, Checkouts {
  /**
   * Goes on with the customer's cart, now that `credentials` name her. It resolves once the guest's cart is merged into hers:
   * with the report, unless another tab was first or there was nothing to merge.
   */
  logIn(): Promise<MergeReport | undefined>;
}

/** Finds the cart of this browser, which is the customer's while there are credentials. */
export async function openCart(options: ShopOptions): Promise<ShopClient> {
  const { url, currency, key, store = defaultStore(), name = defaultName(url, key, currency) } = options;
  const login = new Login({ ...options, store, name });
  const client = await open({ ...options, store, name, fetch: minimal(login.fetch, () => inTurn(() => load(store, name))) });
  return Object.assign(client, checkouts(client, login.ask), { logIn: login.attach(client) });
}
