// @ts-check
// A column of the shop: a region, the node that it shows, and a cart as it is there.
import { computed, signal } from '../vendor/signals.js';
import { Replica } from '../cart/replica.js';
import { Till } from '../cart/till.js';
import { newKey } from '../lib/api.js';
import { baseOf, isCutOff, isHalfCut, nearest, state } from '../lib/demo.js';
import { traced } from '../lib/exchange.js';
import { capital } from '../lib/format.js';

/** @import { Product } from '../lib/catalogue.js' */
/** @import { Region } from '../lib/demo.js' */
/** @import { CartKey, Credentials } from '../vendor/cartd-client.js' */

export class Column {
  /** The node that was picked; '' for the nearest that is up. */
  picked = signal('');
  node = computed(() => this.picked.value || nearest(this.region));
  /** Whether the node does not run. */
  down = computed(() => state.value?.nodes.find(({ name }) => name === this.node.value)?.state !== 'running');
  /** How it is cut off from other regions. */
  cut = computed(() => (isCutOff(this.region.name) ? 'alone' : isHalfCut(this.region.name) ? 'half' : ''));
  /** Whether the region has a second node that runs. Without, it can save nothing while it is cut off. */
  paired = computed(() => (state.value?.nodes.filter((node) => node.region === this.region.name && node.state === 'running').length ?? 0) > 1);
  /** Whether a node of the region has shown the cart. */
  heard = signal(false);
  /** Why there is no cart to show, or ''. */
  lack = computed(() => (this.heard.value ? '' : this.down.value ? `${this.node.value} does not answer.` : `${capital(this.region.place)} has not heard of this cart yet.`));

  /** Where the API of the node begins. */
  base = () => baseOf(this.node.peek());

  /** @param {Region} region @param {CartKey} key @param {Credentials} [credentials] */
  constructor(region, key, credentials) {
    this.region = region;
    // A column stands for a device of its own: it shares its queue with no other one, and with no other tab.
    const replica = new Replica({ url: this.base, key, credentials, fetch: traced, store: new Map(), name: newKey() });
    this.replica = replica;
    this.till = new Till(replica, this.base, region.place);
    /** The id of its cart, which a login changes. */
    this.cart = computed(() => replica.key.value?.id ?? key.id);
  }

  add(/** @type {Product} */ product) {
    if (this.heard.value) this.replica.add(product);
    else this.replica.refusal.value = `Not added: ${product.title}. A region can only change a cart that it has.`;
  }
}
