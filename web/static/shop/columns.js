// @ts-check
// The columns of the shop together: the cart that they share, whether they agree on it, and how it came to be.
import { computed, effect, signal, untracked } from '../vendor/signals.js';
import { followed, onCart, state } from '../lib/demo.js';
import { coalesced } from '../lib/wait.js';
import { Agreement } from './agreement.js';
import { historyOf } from './history.js';
import { Purchase } from './purchase.js';

/** @import { Line } from '../cart/replica.js' */
/** @import { ReadonlySignal } from '../vendor/signals.js' */
/** @import { Column } from './column.js' */
/** @import { History, Receipt } from './history.js' */

export class Columns {
  agreement = new Agreement(() => this.sharing.peek().length);
  purchase = new Purchase();
  history = signal(/** @type {History | null} */ (null));
  /** What became of changes that were made apart, from when the regions agree until it is closed. */
  receipt = signal(/** @type {Receipt | null} */ (null));
  /** The columns that show the shared cart. */
  sharing = computed(() => this.all.filter(({ cart }) => cart.value === this.cart.value));
  /** Whether they show several versions, or some of them none, for longer than a change is on its way. */
  apart = computed(() => {
    const { versions, regions } = this.agreement.verdict.value;
    return versions > 1 || (versions === 1 && regions.length < this.sharing.value.length);
  });
  /** The lines that any of them has, in the order in which they were first added. */
  lines = computed(() => union(this.sharing.value.map(({ replica }) => replica.lines.value ?? [])));
  /** All that they ever showed, by id: a receipt also names what is gone. @type {Map<string, Line>} */
  known = new Map();

  /** @param {Column[]} all @param {ReadonlySignal<string>} cart the id of the shared one; '' while each has its own */
  constructor(all, cart) {
    this.all = all;
    this.cart = cart;
  }

  /** Follows the carts in all regions, until what is returned is called. */
  follow() {
    const stops = [
      this.#followCarts(), this.#followCuts(), ...this.#followHistory(), this.#followReceipts(),
      this.purchase.sales.subscribe((sales) => sales.length > 0 && (this.receipt.value = null)),
      effect(() => this.lines.value.forEach((line) => this.known.set(line.id, line))),
      effect(() => void (followed.value = { cart: this.all.map(({ cart }) => cart.value).join(), nodes: this.all.map(({ node }) => node.value).join() })),
    ];
    return () => {
      for (const stop of stops) stop();
      for (const { replica } of this.all) replica.close();
      followed.value = { cart: '', nodes: '' };
    };
  }

  #followCarts() {
    return onCart(({ node, type, at = NaN, context = '', cart }) => {
      const column = this.all.find((column) => column.node.value === node);
      if (!column) return;
      if (cart?.id !== column.cart.value) return this.agreement.lose(column.region.name);
      column.heard.value = true;
      column.replica.receive(cart, context);
      if (cart.id === this.cart.value) this.agreement.show(column.region.name, context, type === 'cart.updated' ? at : NaN);
    });
  }

  /** What a cut kept apart comes together when it is healed, wherever that was done. A new cut begins a new story. */
  #followCuts() {
    let before = 0;
    return effect(() => {
      const cuts = state.value?.links.filter(({ cut }) => cut).length ?? 0;
      if (cuts < before) this.agreement.heal(1000 * (state.value?.uptime_seconds ?? NaN));
      if (cuts > before) untracked(() => this.#forget());
      before = cuts;
    });
  }

  #forget() {
    this.receipt.value = null;
    if (!this.purchase.paying.value) this.purchase.close();
  }

  /** A node may show a change before the demo has noted its arrival: so the history is read once more with the next state. */
  #followHistory() {
    let due = false;
    const read = coalesced(() => historyOf(this.cart.peek()).then((history) => (this.history.value = history), () => (due = true)));
    return [
      onCart(({ cart }) => {
        if (cart?.id !== this.cart.value) return;
        due = true;
        void read();
      }),
      state.subscribe(() => {
        if (due) void read();
        due = false;
      }),
    ];
  }

  #followReceipts() {
    /** The last event of the last receipt. @type {string | undefined} */
    let told;
    return effect(() => {
      if (!this.history.value) return;
      const { receipt, events } = this.history.value;
      const last = receipt?.events.at(-1) ?? '';
      told ??= last === events.at(-1)?.id ? '' : last; // what was over before the page came is no news
      if (!receipt || last === told || this.agreement.verdict.value.versions !== 1) return;
      const running = this.sharing.value.filter(({ down }) => !down.value);
      if (events.some(({ id, seen }) => receipt.events.includes(id) && running.some(({ region }) => !(region.name in seen)))) return;
      told = last;
      this.receipt.value = receipt;
    });
  }
}

function union(/** @type {Line[][]} */ carts) {
  /** @type {Line[]} */
  const all = [];
  for (const lines of carts) {
    let place = 0;
    for (const line of lines) {
      const found = all.findIndex(({ key }) => key === line.key);
      if (found < 0) all.splice(place++, 0, line);
      else place = found + 1;
    }
  }
  return all;
}
