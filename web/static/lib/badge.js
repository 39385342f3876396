// @ts-check
// Each region is identified by a color and a letter.
import { html } from '../vendor/html.js';
import { state } from './demo.js';

/** @import { Region } from './demo.js' */

/** Returns the class that sets `--region` to a region's color. */
export function hue(/** @type {string} */ region) {
  const index = state.peek()?.regions.findIndex(({ name }) => name === region) ?? 0;
  return `hue-${Math.max(index, 0) % 6}`;
}

/** A region's letter on its color. Set `label` unless the region's name is shown beside it. */
export function Badge(/** @type {{ region: Region, label?: boolean }} */ { region, label = false }) {
  return html`<span class="badge ${hue(region.name)}" role=${label ? 'img' : undefined} aria-label=${label ? region.title : undefined} aria-hidden=${!label}>${region.letter}</span>`;
}
