// @ts-check
// Reads what has happened to a write, and describes that in words.
import { read } from './api.js';
import { regionOf, state, storeOf } from './demo.js';
import { capital, duration, listed } from './format.js';
import { coalesced } from './wait.js';

/** @import { Problem } from './api.js' */

/**
 * @typedef {{ nodes: string[], stores: string[] }} Copies the nodes that have a write in memory, and the stores that have saved it
 *
 * @typedef {object} WriteStep an observed event
 * @property {'accepted' | 'received' | 'acknowledged' | 'responded' | 'saved' | 'killed'} kind
 * @property {number} after_ms since the write was accepted
 * @property {string} node
 * @property {string} [from] the node or region that sent or acknowledged the write
 * @property {boolean} [whole_cart] whether it arrived in a whole state, and not as a delta
 * @property {string} [store] the one that was written or read
 * @property {{ status: number, durability?: string }} [response] `status` is 0 if the connection broke
 * @property {Copies} copies after this step
 *
 * @typedef {{ kind: 'received' | 'responded' | 'saved', region?: string, store?: string }} OpenStep one that has not happened yet
 *
 * @typedef {object} Write
 * @property {string} id its dot
 * @property {string} node
 * @property {string} region
 * @property {string} cart_id
 * @property {WriteStep[]} steps
 * @property {OpenStep[]} open
 * @property {boolean} lost
 */

/**
 * Reads a write now and at every update of the demo's state, and returns a function that stops that. It also stops if the
 * demo has forgotten the write.
 * @param {string} cart
 * @param {string} id
 * @param {(write: Write | null) => void} show gets null for a forgotten write
 */
export function watchWrite(cart, id, show) {
  const url = `/demo/carts/${encodeURIComponent(cart)}/writes/${encodeURIComponent(id)}`;
  let watching = true;
  const reload = coalesced(async () => {
    try {
      const write = await read(url);
      if (watching) show(write);
    } catch (error) {
      // The navigation bar reports any other failure.
      if (!watching || /** @type {Problem} */ (error).status !== 404) return;
      watching = false;
      show(null);
    }
  });

  const unsubscribe = state.subscribe(() => void (watching && reload()));
  return () => {
    watching = false;
    unsubscribe();
  };
}

/** Formats the time of a step. The first steps are less than a millisecond apart. */
export const elapsed = (/** @type {number} */ ms) => (ms < 10 ? `${ms.toFixed(1)}\u00a0ms` : duration(ms));

/** Returns the number of copies: "1 copy", "3 copies". */
export function countOf(/** @type {Copies} */ { nodes, stores }) {
  const count = nodes.length + stores.length;
  return `${count} ${count === 1 ? 'copy' : 'copies'}`;
}

const isDatabase = (/** @type {string} */ store) => storeOf(store)?.kind === 'postgresql';

/** Names stores of one kind: "the databases of Europe and Japan", "the disk of eu-1". */
function storesNamed(/** @type {string[]} */ stores) {
  const plural = stores.length > 1 ? 's' : '';
  if (!isDatabase(stores[0])) return `the disk${plural} of ${listed(stores)}`;
  return `the database${plural} of ${listed(stores.map((region) => regionOf(region).place))}`;
}

/** Says where the copies are: "in the memory of eu-1 and eu-2, and in the database of Europe". */
export function placesOf(/** @type {Copies} */ { nodes, stores }) {
  const places = [];
  if (nodes.length > 0) places.push(`in the memory of ${listed(nodes)}`);
  if (stores.length > 0) places.push(`${isDatabase(stores[0]) ? 'in' : 'on'} ${storesNamed(stores)}`);
  return places.join(', and ') || 'nowhere';
}

/** Describes the arrival of a write at a node. */
function arrival(/** @type {WriteStep} */ { node, from, store, whole_cart }) {
  if (store) return `${node} reads the cart from ${storesNamed([store])}`;
  if (!from) return `${node} fetches the cart with the write`;
  const sender = regionOf(from)?.place ?? from;
  return `${node} receives ${whole_cart ? 'the whole cart' : 'the delta'} from ${sender}`;
}

/** Describes a step that has happened. */
export function describe(/** @type {WriteStep} */ step) {
  const { kind, node, from, store = '', response } = step;
  switch (kind) {
    case 'accepted':
      return `${node} accepts the write`;
    case 'received':
      return arrival(step);
    case 'acknowledged':
      return `${node} gets the acknowledgement of ${from ?? 'another node'}`;
    case 'responded':
      return response?.status ? `The shopper gets the response, ${response.status}` : 'The shopper’s connection breaks';
    case 'saved':
      return isDatabase(store) ? `${node} saves a snapshot in ${storesNamed([store])}` : `${node} saves a journal entry on its disk`;
    case 'killed':
      return `${node} is killed, and loses its memory`;
  }
}

/** Describes a step that has not happened yet. */
export function describeOpen(/** @type {OpenStep} */ { kind, region = '', store = '' }, /** @type {Write} */ write) {
  switch (kind) {
    case 'received':
      return region === write.region ? `No peer of ${write.node} has the write yet` : `${capital(regionOf(region).place)} has not received it yet`;
    case 'responded':
      return 'The shopper has no response yet';
    case 'saved':
      return `No node has saved it ${isDatabase(store) ? 'in' : 'on'} ${storesNamed([store])} yet${storeOf(store)?.stopped ? ', which is stopped' : ''}`;
  }
}
