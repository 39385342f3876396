// @ts-check
// The timeline, with a lane per region, a mark per change, a gap during a partition and a join at its end. Moments are
// evenly spaced, because clicks come in bursts.
import { useLayoutEffect, useRef } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { computed } from '../vendor/signals.js';
import { Thumb } from '../cart/lines.js';
import { lineOf } from '../cart/replica.js';
import { Badge, hue } from '../lib/badge.js';
import { state } from '../lib/demo.js';
import { capital, clock } from '../lib/format.js';
import { changesQuantity, did, signOf } from './words.js';

/** @import { Line } from '../cart/replica.js' */
/** @import { Region } from '../lib/demo.js' */
/** @import { Columns } from './columns.js' */
/** @import { History } from './history.js' */

/** @typedef {{ at: number, region: string, is: 'change' | 'cut' | 'join', sign: string, words: string, line?: Line }} Moment */

/** The regions as JSON, so that the signal fires only when their cuts change and not on every state update. */
const regionsNow = computed(() => JSON.stringify(state.value?.regions ?? []));

const cutAt = (/** @type {Region} */ { cuts }, /** @type {number} */ at) => cuts.some(({ from, until }) => Date.parse(from) <= at && (!until || at < Date.parse(until)));

/** Returns the changes, cuts and reconnections since the cart's first event, in order. */
function momentsOf(/** @type {History} */ { events, lines }, /** @type {Region[]} */ regions, /** @type {Map<string, Line>} */ known) {
  /** @type {Moment[]} */
  const moments = events.filter(changesQuantity).map((event) => {
    const sku = lines.find(({ line_item_id }) => line_item_id === event.line_item_id)?.sku ?? '';
    const line = known.get(event.line_item_id ?? '') ?? lineOf({ sku, options: {}, quantity: 0 });
    return { at: Date.parse(event.at), region: event.region, is: 'change', sign: signOf(event), words: `${line.title}: ${did(event)}`, line };
  });
  const began = moments[0]?.at ?? Infinity;
  for (const { name: region, place, cuts } of regions) {
    for (const { from, until } of cuts.filter(({ until }) => !until || Date.parse(until) > began)) {
      moments.push({ at: Date.parse(from), region, is: 'cut', sign: 'cut', words: `${capital(place)} was cut off` });
      if (until) moments.push({ at: Date.parse(until), region, is: 'join', sign: '', words: `${capital(place)} was connected again` });
    }
  }
  return moments.sort((a, b) => a.at - b.at);
}

export function Timeline(/** @type {{ columns: Columns }} */ { columns: { history, known } }) {
  const strip = useRef(/** @type {HTMLElement | null} */ (null));
  /** @type {Region[]} */
  const regions = JSON.parse(regionsNow.value);
  const moments = history.value ? momentsOf(history.value, regions, known) : [];
  useLayoutEffect(() => void strip.current?.scrollTo(strip.current.scrollWidth, 0), [moments.length]);
  if (moments.length === 0) return null;

  const lanes = (/** @type {number} */ at, /** @type {Moment | null} */ moment) => regions.map((region) => html`
    <span class=${`track ${hue(region.name)} ${cutAt(region, at - 1) ? 'gap-before' : ''} ${cutAt(region, at) ? 'gap' : ''}`} aria-hidden="true">
      ${moment?.is === 'join' ? !cutAt(region, at) && html`<i></i>` : moment?.region === region.name && html`
        <span class="mark">${moment.line && html`<${Thumb} line=${moment.line} />`}${moment.sign}</span>`}
    </span>`);
  return html`
    <div class="timeline">
      <h2 id="timeline">What happened, in order</h2>
      <div aria-hidden="true">${regions.map((region) => html`<p><${Badge} region=${region} /><span>${region.title}</span></p>`)}</div>
      <ol ref=${strip} tabindex="0" aria-labelledby="timeline">
        ${moments.map((moment, i) => html`
          <li class=${`at-${moment.is}`} title=${moment.words} aria-label=${`${clock(moment.at)} ${moment.words}`}>
            ${lanes(moment.at, moment)}
            <small>${moment.is === 'join' ? 'joined' : clock(moment.at) !== clock(moments[i - 1]?.at ?? 0) && clock(moment.at)}</small>
          </li>`)}
        <li aria-hidden="true">${lanes(Infinity, null)}<small>now</small></li>
      </ol>
    </div>`;
}
