// @ts-check
// The API of the demo: what its regions, nodes and links do, and what is to happen to them.
import { computed, effect, signal } from '../vendor/signals.js';
import { send } from './api.js';

/** @import { Cart } from '../vendor/cartd-client.js' */

/**
 * @typedef {'running' | 'paused' | 'killed'} NodeState
 *
 * @typedef {object} Region
 * @property {string} name
 * @property {string} title
 * @property {string} place the title within a sentence: "the United States"
 * @property {string} letter
 * @property {string[]} nodes
 * @property {{ from: string, until: string | null }[]} cuts when it was cut off, the latest last
 *
 * @typedef {object} Node
 * @property {string} name
 * @property {string} region
 * @property {NodeState} state
 * @property {boolean} ready
 * @property {boolean} bridge whether it talks to other regions
 * @property {number} carts in its memory
 * @property {number} memory_bytes
 *
 * @typedef {object} Link one direction, between two regions or two nodes of one
 * @property {string} from
 * @property {string} to
 * @property {boolean} cut
 * @property {boolean} flap cut and healed by turns
 * @property {number} loss the part of messages that is lost
 * @property {number} delay_ms one way
 * @property {number} round_trip_ms
 * @property {number} messages_per_second
 * @property {number} bytes_per_second
 * @property {number} backlog_bytes
 *
 * @typedef {object} Load
 * @property {number} rate requests a second that are wanted
 * @property {number} reads the part of them that reads
 * @property {number} requests_per_second
 * @property {number} p50_ms
 * @property {number} p99_ms
 * @property {number} p999_ms
 * @property {number} converged_p50_ms
 * @property {number} converged_p99_ms
 * @property {number} errors
 * @property {number} errors_per_second
 * @property {number} acknowledged units that the load was told are in carts
 * @property {number} found those of them that every region shows that can have them
 * @property {number} everywhere those that all regions have shown
 * @property {number} carts
 *
 * @typedef {{ seed: number, uptime_seconds: number, regions: Region[], nodes: Node[], links: Link[], load: Load }} State
 *
 * @typedef {object} CartEvent
 * @property {string} node
 * @property {'cart.snapshot' | 'cart.updated' | 'cart.expired' | 'cart.merged' | 'down'} type
 * @property {number} [at] ms since the demo started, as `uptime_seconds`
 * @property {string} [context]
 * @property {Cart} [cart]
 *
 * @typedef {Partial<Pick<Link, 'cut' | 'flap' | 'loss'>> & { from: string, to: string, delay_ms?: number | null }} LinkChange
 */

/** What the demo said last, twice a second; null until it has said something. */
export const state = signal(/** @type {State | null} */ (null));

export const regionCount = computed(() => state.value?.regions.length ?? 0);

/** Whether the demo is there at all. */
export const connected = signal(true);

/** The nodes to follow, and one cart for all or one for each. There is one stream for all of a tab: browsers allow 6 to a host. */
export const followed = signal({ cart: '', nodes: '' });

/** @type {Set<(event: CartEvent) => void>} */
const listeners = new Set();

/** Has a listener told of the events of the followed cart; what is returned takes it off. */
export function onCart(/** @type {(event: CartEvent) => void} */ listener) {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** How often the stream had to be opened anew, since it ended for good. */
const ended = signal(0);
const hidden = signal(document.hidden);
document.addEventListener('visibilitychange', () => {
  hidden.value = document.hidden;
});

effect(() => {
  const { cart, nodes } = followed.value;
  if (hidden.value) return;
  void ended.value;
  const events = new EventSource('/demo/events' + (cart && nodes ? `?${new URLSearchParams({ cart, nodes })}` : ''));
  events.addEventListener('state', ({ data }) => {
    const now = /** @type {State} */ (JSON.parse(data));
    if (state.value && now.seed !== state.value.seed) return location.reload(); // another demo, without the carts of the last one
    state.value = now;
    connected.value = true;
  });
  events.addEventListener('cart', ({ data }) => {
    const event = JSON.parse(data);
    for (const listener of listeners) listener(event);
  });
  events.addEventListener('error', () => {
    connected.value = false;
    if (events.readyState === EventSource.CLOSED) setTimeout(() => ended.value++, 1000);
  });
  return () => events.close();
});

/** Where the API of a node begins. */
export const baseOf = (/** @type {string} */ node) => `/demo/nodes/${node}`;

/**
 * @param {string} method
 * @param {string} path
 * @param {unknown} [body]
 * @returns {Promise<void>} when it has happened
 */
async function change(method, path, body) {
  state.value = await (await send(method, `/demo/${path}`, { body })).json();
}

/** Changes links; what a change does not name stays. */
export const changeLinks = (/** @type {LinkChange[]} */ links) => change('PATCH', 'links', { links });

/** Takes all faults of links back. */
export const heal = () => change('POST', 'heal');

/** Kills a node, which loses its memory, pauses it or starts it again. */
export const changeNode = (/** @type {string} */ node, /** @type {NodeState} */ state) => change('PATCH', `nodes/${node}`, { state });

/** Sets the rate of the background load, 0 to stop it, and the part of it that reads. */
export const changeLoad = (/** @type {Partial<Pick<Load, 'rate' | 'reads'>>} */ load) => change('PATCH', 'load', load);

/** Cuts a region off from the others and from the ledger, or connects it again. */
export const cutOff = (/** @type {string} */ region, cut = true) => change('PATCH', `regions/${region}`, { cut });

/** The region of a name that the demo gave. */
export const regionOf = (/** @type {string} */ name) => /** @type {Region} */ (state.peek()?.regions.find((region) => region.name === name));

/** Whether a region was cut off. One that is merely left over when all others are was not. */
export const isCutOff = (/** @type {string} */ region) => state.value?.regions.find(({ name }) => name === region)?.cuts.at(-1)?.until === null;

/** Whether a link of a region is cut, one way at least, though neither of its ends was cut off. */
export const isHalfCut = (/** @type {string} */ region) =>
  state.value?.links.some(({ from, to, cut }) => cut && [from, to].includes(region) && !isCutOff(from) && !isCutOff(to));

export const isUp = (/** @type {string} */ node) => state.value?.nodes.some(({ name, ready }) => name === node && ready);

/** The first node of a region that is up; or else that runs, or else its first one. */
export const nearest = (/** @type {Region} */ { name, nodes }) =>
  nodes.find(isUp) ?? state.value?.nodes.find((node) => node.region === name && node.state === 'running')?.name ?? nodes[0];
