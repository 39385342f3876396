// @ts-check
// Runs a tour scenario on the live demo, and compares each region's quantity with the expected one.
import { computed, signal } from '../vendor/signals.js';
import { newKey, send } from './api.js';
import { currency } from './catalog.js';
import { baseOf, changeNode, cutOff, followed, heal, onCart, state } from './demo.js';
import { pause } from './wait.js';

/** @import { Cart, LineItemAdd } from '../vendor/cartd-client.js' */
/** @import { NodeState } from './demo.js' */
/** @import { Scenario, Step } from './tour.js' */

/**
 * @typedef {{ at: string, sent: string, got: string }} Exchange the target, the request and the response
 * @typedef {object} Result the result of a step
 * @property {Exchange} [exchange]
 * @property {string[]} [found] each region's final quantity, if the step was checked
 * @property {boolean} [passed]
 */

/** How long to wait for the regions to show the expected quantities, in ms. */
const convergenceTimeout = 15_000;
/**
 * The pause before a step is checked, in ms. It lets the visitor read the step, and gives a change that must not
 * replicate time to show up.
 */
const pace = 600;

const isRunning = (/** @type {string} */ name) => state.value?.nodes.some((node) => node.name === name && node.state === 'running');

/** Clears all faults. The requests are sent concurrently, because the page may be closing. */
function clearFaults() {
  const down = state.value?.nodes.filter((node) => node.state !== 'running') ?? [];
  return Promise.all([heal(), ...down.map(({ name }) => changeNode(name, 'running'))]);
}

export class Play {
  regions = state.value?.regions ?? [];
  cart = '';
  line = '';
  key = newKey();

  /** The results of the steps so far. The last step may still be running. */
  results = signal(/** @type {Result[]} */ ([]));
  outcome = signal(/** @type {'playing' | 'passed' | 'failed' | 'stopped'} */ ('playing'));
  /** The error that aborted the scenario, or ''. */
  errorMessage = signal('');

  #stopped = false;
  /** The node that received the last request. */
  #node = '';
  #killed = '';
  #shown = signal(/** @type {ReadonlyMap<string, { quantity: number, context: string }>} */ (new Map()));

  /** The quantity in each region: "2 or 3" if its nodes differ, and '' if none is running. */
  found = computed(() => this.regions.map(({ nodes }) => [...new Set(nodes.filter(isRunning).map((node) => this.#shown.value.get(node)?.quantity ?? '–'))].join(' or ')));

  /** Runs a scenario until a step fails. It always clears the faults afterward. */
  async run(/** @type {Scenario} */ { steps }) {
    const unfollow = onCart(({ node, cart, context = '' }) => {
      const shown = new Map(this.#shown.value);
      if (cart) shown.set(node, { quantity: cart.total_quantity, context });
      else shown.delete(node);
      this.#shown.value = shown;
    });
    addEventListener('pagehide', clearFaults);
    let passed = false;
    try {
      await clearFaults();
      await this.#waitFor(() => state.value?.nodes.every(({ ready }) => ready));
      passed = await this.#play(steps);
    } catch (error) {
      this.errorMessage.value = /** @type {Error} */ (error).message;
    }
    removeEventListener('pagehide', clearFaults);
    unfollow();
    await clearFaults().catch(() => {}); // The demo may have stopped.
    this.outcome.value = this.#stopped ? 'stopped' : passed ? 'passed' : 'failed';
  }

  async #play(/** @type {Step[]} */ steps) {
    for (const [{ does }, ...expected] of steps) {
      const before = this.results.value;
      this.results.value = [...before, {}];
      const exchange = await does(this);
      this.results.value = [...before, { exchange }];
      if (expected.length === 0) continue;
      await pause(pace);
      const passed = await this.#waitFor(() => this.#agrees() && this.found.value.every((found, place) => found === '' || found === String(expected[Math.min(place, 1)])));
      this.results.value = [...before, { exchange, passed, found: this.found.value }];
      if (!passed) return false;
    }
    return true;
  }

  /** Reports whether all running nodes show the same version of the cart, or a link is cut. */
  #agrees() {
    const versions = new Set([...this.#shown.value].filter(([node]) => isRunning(node)).map(([, { context }]) => context));
    return versions.size === 1 || state.value?.links.some(({ cut }) => cut);
  }

  /**
   * Waits for a condition, and returns false on timeout or stop. The timeout pauses while the page is hidden, because a
   * hidden page gets no events.
   */
  async #waitFor(/** @type {() => boolean | undefined} */ condition) {
    const tick = 20;
    for (let waited = 0; !condition(); waited += document.hidden ? 0 : tick) {
      if (waited > convergenceTimeout || this.#stopped) return false;
      await pause(tick);
    }
    return !this.#stopped;
  }

  /** Stops the scenario before its next step. */
  stop() {
    this.#stopped = true;
  }

  /** Creates a cart in a region, and follows it on all nodes. */
  async open(/** @type {number} */ place, /** @type {LineItemAdd} */ item) {
    const exchange = await this.request(place, 'POST', '', { currency, line_items: [item] });
    followed.value = { cart: this.cart, nodes: this.regions.flatMap(({ nodes }) => nodes).join() };
    return exchange;
  }

  /**
   * Sends a request for the cart to a node in region `place`, or in another region if none is running there. The
   * request carries the last context from that node.
   * @param {number} place
   * @param {string} method
   * @param {string} path relative to the cart's URL
   * @param {unknown} [body]
   * @param {string} [key]
   * @returns {Promise<Exchange>}
   */
  async request(place, method, path, body, key) {
    const nodes = [this.regions[place], ...this.regions].flatMap(({ nodes }) => nodes);
    this.#node = nodes.find(isRunning) ?? nodes[0];
    const about = this.cart && `/${this.cart}`;
    const response = await send(method, `${baseOf(this.#node)}/v1/carts${about}${path}`, { body, key, context: this.#shown.value.get(this.#node)?.context });
    /** @type {Cart} */
    const cart = await response.json();
    this.cart = cart.id;
    this.line ||= cart.line_items[0].id;
    const durability = response.headers.get('Cart-Durability');
    return {
      at: this.#node,
      sent: [method, `/v1/carts${about && '/…'}${path}`, body && JSON.stringify(body), key && `Idempotency-Key: ${key}`].filter(Boolean).join(' '),
      got: `${response.status}, quantity ${cart.total_quantity}${durability ? `, ${durability}` : ''}`,
    };
  }

  /** Cuts a region off from all others. @returns {Promise<Exchange>} */
  async cut(/** @type {number} */ place) {
    await cutOff(this.regions[place].name);
    return this.#links(`PATCH /demo/regions/${this.regions[place].name} {"cut":true}`);
  }

  /**
   * Reconnects all regions.
   * @returns {Promise<Exchange>}
   */
  async heal() {
    await heal();
    return this.#links('POST /demo/heal');
  }

  #links(/** @type {string} */ sent) {
    const cut = state.value?.links.filter(({ cut }) => cut).map(({ from, to }) => `${from} → ${to}`) ?? [];
    return { at: 'demo', sent, got: cut.length > 0 ? `cut: ${cut.join(', ')}` : 'no link is cut' };
  }

  /** Kills the node that received the last request. */
  kill() {
    this.#killed = this.#node;
    return this.#setNodeState('killed');
  }

  /** Restarts the killed node. */
  restart() {
    return this.#setNodeState('running');
  }

  /** @returns {Promise<Exchange>} */
  async #setNodeState(/** @type {NodeState} */ to) {
    await changeNode(this.#killed, to);
    const now = state.value?.nodes.find(({ name }) => name === this.#killed)?.state;
    return { at: 'demo', sent: `PATCH /demo/nodes/${this.#killed} ${JSON.stringify({ state: to })}`, got: `${this.#killed} is ${now}` };
  }
}
