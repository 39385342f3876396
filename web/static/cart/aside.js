// @ts-check
// Items that a customer has saved for later. They are kept in localStorage, not in cartd.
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

  /** Moves the given quantities out of the cart. */
  take(/** @type {Line[]} */ lines) {
    this.#store([...this.#stored(), ...lines]);
    for (const line of lines) this.#replica.step(line, -line.quantity);
  }

  putBack() {
    for (const line of this.#stored()) this.#replica.step(line, line.quantity);
    this.#store([]);
  }

  /** Returns how many units of a line are set aside. */
  of(/** @type {Line} */ { key }) {
    return this.lines.value.reduce((sum, line) => sum + (line.key === key ? line.quantity : 0), 0);
  }

  /**
   * Reads localStorage every time, because another tab may have put the items back.
   * @returns {Line[]}
   */
  #stored() {
    return JSON.parse(localStorage.getItem(this.#name) ?? '[]');
  }

  #store(/** @type {Line[]} */ lines) {
    if (lines.length > 0) localStorage.setItem(this.#name, JSON.stringify(lines));
    else localStorage.removeItem(this.#name);
    this.lines.value = lines;
  }
}
