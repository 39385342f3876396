// `cartd-client/shop` extends `cartd-client` with login, checkout, and minimal responses for long carts.
import { checkouts, type Checkouts } from './checkout.js';
import type { CartClient } from './client.js';
import { Login, type Credentials, type ShopOptions } from './login.js';
import { minimal } from './minimal.js';
import { openCart as open } from './open.js';
import { defaultName, defaultStore, serialized, load } from './store.js';
import type { MergeReport } from './types.js';

export type * from './index.js';
export type { Credentials, ShopOptions };

export interface ShopClient extends CartClient, Checkouts {
  /**
   * Switches to the cart of the customer that `credentials` identifies. It resolves with the merge report once the
   * guest cart has been merged. The report is undefined if another tab merged first or there was nothing to merge.
   */
  logIn(): Promise<MergeReport | undefined>;
}

/** Opens this browser's cart: the customer cart if there are credentials, and a guest cart otherwise. */
export async function openCart(options: ShopOptions): Promise<ShopClient> {
  const { url, currency, key, store = defaultStore(), name = defaultName(url, key, currency) } = options;
  const login = new Login({ ...options, store, name });
  const client = await open({ ...options, store, name, fetch: minimal(login.fetch, () => serialized(() => load(store, name))) });
  return Object.assign(client, checkouts(client, login.request), { logIn: login.attach(client) });
}
