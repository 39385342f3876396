// @ts-check
// What tells regions apart: a colour and a letter.
import { html } from '../vendor/html.js';
import { state } from './demo.js';

/** @import { Region } from './demo.js' */

/** The class that gives an element, and all in it, the colour of a region as `--region`. */
export function hue(/** @type {string} */ region) {
  const index = state.peek()?.regions.findIndex(({ name }) => name === region) ?? 0;
  return `hue-${Math.max(index, 0) % 6}`;
}

/** A region's letter on its colour; its name is to stand beside it, or is given as `label`. */
export function Badge(/** @type {{ region: Region, label?: boolean }} */ { region, label = false }) {
  return html`<span class="badge ${hue(region.name)}" role=${label ? 'img' : undefined} aria-label=${label ? region.title : undefined} aria-hidden=${!label}>${region.letter}</span>`;
}
