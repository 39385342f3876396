// @ts-check
// Things that a customer took out of her cart for later. The browser keeps them, not cartd.
import { signal } from '../vendor/signals.js';

/** @import { Line, Replica } from './replica.js' */

export class Aside {
  #replica;
  #name;
  lines = signal(/** @type {Line[]} */ ([]));

  constructor(/** @type {Replica} */ replica, /** @type {string} */ owner) {
    this.#replica = replica;
    this.#name = `cartd-aside ${owner}`;
    this.lines.value = this.#stored();
  }

  /** Takes the units of some lines out of the cart. */
  take(/** @type {Line[]} */ lines) {
    this.#store([...this.#stored(), ...lines]);
    for (const line of lines) this.#replica.step(line, -line.quantity);
  }

  putBack() {
    for (const line of this.#stored()) this.#replica.step(line, line.quantity);
    this.#store([]);
  }

  /** How many units of a line are set aside. */
  of(/** @type {Line} */ { key }) {
    return this.lines.value.reduce((sum, line) => sum + (line.key === key ? line.quantity : 0), 0);
  }

  /** Read each time: another tab may have put them back. @returns {Line[]} */
  #stored() {
    return JSON.parse(localStorage.getItem(this.#name) ?? '[]');
  }

  #store(/** @type {Line[]} */ lines) {
    if (lines.length > 0) localStorage.setItem(this.#name, JSON.stringify(lines));
    else localStorage.removeItem(this.#name);
    this.lines.value = lines;
  }
}
