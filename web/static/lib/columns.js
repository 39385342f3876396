// @ts-check
// The columns of the shop: for each region the node that it shows, and the cart as it is there.
import { computed, effect, signal } from '../vendor/signals.js';
import { Agreement } from './agreement.js';
import { newKey } from './api.js';
import { baseOf, followed, isAlone, isHalfCut, onCart, state } from './demo.js';
import { Replica } from './replica.js';

/** @import { Region } from './demo.js' */
/** @import { CartKey } from '../vendor/cartd-client.js' */

/** The node of a region that is up, or its first one where none is. */
export const nearest = (/** @type {Region} */ { nodes }) => nodes.find((name) => state.value?.nodes.some((node) => node.name === name && node.state === 'running' && node.ready)) ?? nodes[0];

export class Column {
  /** The node that was picked; '' for the nearest that is up. */
  picked = signal('');
  node = computed(() => this.picked.value || nearest(this.region));
  /** Whether the node does not answer. */
  down = signal(false);
  /** How it is cut off from other regions. */
  cut = computed(() => {
    if (!state.value) return '';
    return isAlone(state.value, this.region.name) ? 'alone' : isHalfCut(state.value, this.region.name) ? 'half' : '';
  });
  /** What the network carried last: 'up' to the others, 'down' from them. */
  carried = signal({ count: 0, way: /** @type {'up' | 'down'} */ ('up') });

  /**
   * @param {Region} region
   * @param {CartKey} cart
   */
  constructor(region, cart) {
    this.region = region;
    // A column stands for a device of its own: it shares its queue with no other one, and with no other tab.
    this.replica = new Replica({ url: () => baseOf(this.node.peek()), key: cart, store: new Map(), name: newKey() });
  }
}

export class Columns {
  agreement = new Agreement();
  #cuts = 0;

  /**
   * @param {Region[]} regions
   * @param {CartKey} cart
   */
  constructor(regions, cart) {
    this.columns = regions.map((region) => new Column(region, cart));
    this.cart = cart;
  }

  /** Follows the cart in all regions, until what is returned is called. */
  follow() {
    const stops = [
      onCart(({ node, type, at = NaN, context = '', cart }) => {
        const column = this.columns.find((column) => column.node.value === node);
        if (!column) return;
        column.down.value = type === 'down';
        if (cart) {
          column.replica.receive(cart, context);
          const first = this.agreement.show(column.region.name, context, type === 'cart.updated' ? at : NaN);
          if (type === 'cart.updated') column.carried.value = { count: column.carried.value.count + 1, way: first ? 'up' : 'down' };
        } else this.agreement.lose(column.region.name);
      }),
      ...this.columns.map(({ replica }) => () => replica.close()),
      // What a cut kept apart comes together when it is healed, wherever that was done.
      effect(() => {
        const cuts = state.value?.links.filter(({ cut }) => cut).length ?? 0;
        if (cuts < this.#cuts) this.agreement.heal(1000 * (state.value?.uptime_seconds ?? NaN));
        this.#cuts = cuts;
      }),
      effect(() => {
        followed.value = { cart: this.cart.id, nodes: this.columns.map(({ node }) => node.value).join() };
      }),
      () => {
        followed.value = { cart: '', nodes: '' };
      },
    ];
    return () => stops.forEach((stop) => stop());
  }
}
