// @ts-check
// The parts of the map that show stores, and the copies of a followed write.
import { html } from '../vendor/html.js';
import { hue } from './badge.js';
import { labelKey, lane, storeKey } from './geometry.js';

/** @import { Region, Store } from './demo.js' */
/** @import { Point } from './geometry.js' */
/** @import { WriteStep } from './write.js' */

/** Names a store, with its condition. */
export function storeLabel(/** @type {Store} */ { name, kind, stopped, unsaved_carts }, /** @type {Region} */ region) {
  const title = kind === 'postgresql' ? `Database of ${region.place}` : `SQLite of ${name}`;
  return `${title}, ${stopped ? 'stopped, ' : ''}${unsaved_carts} unsaved`;
}

/** Draws a store as a cylinder. */
function Cylinder(/** @type {{ at: Point, radius: number }} */ { at: { x, y }, radius }) {
  const arc = `a${radius} 4 0 0 0 ${2 * radius} 0`;
  return html`<path class="cylinder" d=${`M${x - radius} ${y - 9}v18${arc}v-18a${radius} 4 0 0 0 ${-2 * radius} 0${arc}`} />`;
}

/**
 * Draws a region's database, or its nodes' SQLite stores, with the number of unsaved carts.
 * @param {object} props
 * @param {Region} props.region
 * @param {Store[]} props.stores
 * @param {(name: string) => Point} props.place
 * @param {object[]} props.attributes for each store, those that make it a button or an image
 */
export function Stores({ region, stores, place, attributes }) {
  const shared = stores[0].kind === 'postgresql';
  const stopped = stores.some((store) => store.stopped);
  const unsaved = stores.reduce((sum, store) => sum + store.unsaved_carts, 0);
  const label = place(labelKey(region.name));

  return html`
    <g class=${`store-mark ${hue(region.name)} ${stopped ? 'stopped' : ''}`}>
      ${stores.map((store, i) => {
        const at = place(storeKey(store.name));
        return html`
          <g key=${store.name} ...${attributes[i]}>
            ${shared && html`<circle class="reach" cx=${at.x} cy=${at.y} r="23" />`}
            <${Cylinder} at=${at} radius=${shared ? 16 : 9} />
          </g>`;
      })}
      <text class=${stopped ? 'wrong' : ''} x=${label.x} y=${label.y} aria-hidden="true">
        <tspan>${stopped ? 'stopped' : shared ? 'PostgreSQL' : 'SQLite'}</tspan>
        <tspan class="unsaved" x=${label.x} dy="1.2em">${unsaved.toLocaleString('en')} unsaved</tspan>
      </text>
    </g>`;
}

/** Marks the copies that exist after a step, and shows where that step happened. The list of steps says the same in words. */
export function StepMarks(/** @type {{ step: WriteStep, place: (name: string) => Point }} */ { step, place }) {
  const copies = [...step.copies.nodes, ...step.copies.stores.map(storeKey)];
  const other = step.store ? storeKey(step.store) : step.from;
  const saves = step.kind === 'saved';
  const sender = saves ? step.node : other;
  const receiver = place(saves ? other ?? '' : step.node);

  return html`
    <g class="step-marks" aria-hidden="true">
      <marker id="arrowhead" viewBox="0 0 8 8" refX="6" refY="4" markerWidth="5" markerHeight="5" orient="auto"><path d="M0 0L8 4L0 8z" /></marker>
      ${sender
        ? html`<path class="arrow" d=${lane(place(sender), receiver, 18, 0)} marker-end="url(#arrowhead)" />`
        : html`<circle class="arrow" cx=${receiver.x} cy=${receiver.y} r="15" />`}
      ${copies.map((name) => {
        const { x, y } = place(name);
        return html`<path key=${name} class="copy" data-copy=${name} d=${`M${x + 12} ${y - 21}l9 9l-9 9l-9 -9z`} />`;
      })}
    </g>`;
}
