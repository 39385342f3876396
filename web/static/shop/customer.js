// @ts-check
// A customer with one device per region. Each device starts with a guest cart, and switches to the customer cart at
// login.
import { signal } from '../vendor/signals.js';
import { Aside } from '../cart/aside.js';
import { send } from '../lib/api.js';
import { keep } from './carts.js';
import { Column } from './column.js';
import { Columns } from './columns.js';

/** @import { Region } from '../lib/demo.js' */
/** @import { CartKey, MergeReport } from '../vendor/cartd-client.js' */
/** @import { Signal } from '../vendor/signals.js' */
/** @import { Standing, Visit } from './carts.js' */

/** @typedef {{ name: string, guest: CartKey, is: Signal<Standing>, column: Column, aside: Aside }} Device */

export class Customer {
  #id;
  #cart;
  /** The device of the latest login, while its receipt is shown. */
  latest = signal(/** @type {Device | null} */ (null));

  constructor(/** @type {Region[]} */ regions, /** @type {Visit} */ { customer, cart = '', devices }) {
    this.#id = customer;
    this.#cart = signal(cart);
    /** @type {Device[]} */
    this.devices = devices.map(({ name, guest, is: was }, i) => {
      const is = signal(was);
      const column = new Column(regions[i], was === 'customer' ? { id: cart } : guest, () => (is.peek() === 'guest' ? undefined : { 'Cart-Customer': customer }));
      return { name, guest, is, column, aside: new Aside(column.replica, `${customer} ${name}`) };
    });
    this.columns = new Columns(this.devices.map(({ column }) => column), this.#cart);
    this.columns.purchase.sales.subscribe((sales) => sales.length > 0 && (this.latest.value = null));
    for (const device of this.devices) if (device.is.value === 'merging') void this.logIn(device); // Resume after a reload.
  }

  deviceOf(/** @type {Column} */ column) {
    return this.devices.find((device) => device.column === column);
  }

  async logIn(/** @type {Device} */ device) {
    const { replica, cart } = device.column;
    this.#become(device, 'merging');
    try {
      await (await replica.client).logIn();
      this.#cart.value = cart.value;
      this.#become(device, 'customer');
      this.columns.purchase.close();
      this.latest.value = device;
    } catch (error) {
      this.#become(device, 'guest');
      replica.errorMessage.value = /** @type {Error} */ (error).message;
    }
  }

  /**
   * Repeats a device's login merge.
   * @returns {Promise<MergeReport>}
   */
  async mergeAgain(/** @type {Device} */ { column, guest: { id, token } }) {
    const response = await send('POST', `${column.base()}/v1/me/cart/merge`, { customer: this.#id, body: { cart_id: id, token } });
    return (await response.json()).merge_report;
  }

  #become(/** @type {Device} */ device, /** @type {Standing} */ is) {
    device.is.value = is;
    const devices = this.devices.map(({ name, guest, is }) => ({ name, guest, is: is.value }));
    keep({ customer: this.#id, cart: this.#cart.value, devices });
  }
}
