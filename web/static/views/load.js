// @ts-check
// The load view, which controls the background load and charts its results.
import { html } from '../vendor/html.js';
import { useState } from '../vendor/hooks.js';
import { Chart } from '../lib/chart.js';
import { changeLoad, state } from '../lib/demo.js';
import { duration } from '../lib/format.js';

/** @import { Line } from '../lib/chart.js' */

/** The selectable rates, in requests per second. */
const rates = [0, 5, 10, 20, 50, 100, 200, 500, 1000, 2000];

const number = (/** @type {number} */ n) => n.toLocaleString('en');
const perSecond = (/** @type {number} */ n) => (n < 10 && n % 1 ? n.toFixed(1) : number(Math.round(n)));

/** Formats a measured delay. It is 0 if there were no requests to measure. */
const delay = (/** @type {number} */ ms) => (ms === 0 ? '–' : ms < 1 ? `${ms.toFixed(1)}\u00a0ms` : duration(ms));

/** @type {Record<string, Line[]>} */
const lines = {
  latency: [
    { name: 'p50', look: 'strong', of: ({ p50_ms }) => p50_ms },
    { name: 'p99', look: 'medium', of: ({ p99_ms }) => p99_ms },
    { name: 'p99.9', look: 'weak', of: ({ p999_ms }) => p999_ms },
  ],
  convergence: [
    { name: 'p50', look: 'strong', of: ({ converged_p50_ms }) => converged_p50_ms },
    { name: 'p99', look: 'medium', of: ({ converged_p99_ms }) => converged_p99_ms },
  ],
  requests: [
    { name: 'succeeded', look: 'strong', of: ({ requests_per_second }) => requests_per_second },
    { name: 'failed', look: 'wrong', of: ({ errors_per_second }) => errors_per_second },
  ],
  units: [
    { name: 'acknowledged', look: 'wrong', of: ({ acknowledged }) => acknowledged },
    { name: 'found in every region', look: 'strong', of: ({ everywhere }) => everywhere },
  ],
};

export function Load() {
  if (!state.value) return null;
  const { rate, reads, acknowledged, found, everywhere } = state.value.load;
  const missing = acknowledged - found;
  const step = rates.findLastIndex((each) => each <= rate);
  return html`
    <div class="load">
      <section class="opening">
        <div>
          <h1>${number(acknowledged)} acknowledged, <span class=${missing ? 'missing' : ''}>${number(everywhere)} found in every region</span></h1>
          <p>
            Shoppers in the background add to their carts, and the demo checks that every acknowledged unit is there.
            ${found > everywhere && ` ${number(found - everywhere)} more were found in the regions that could have them: another was cut off or down when it looked.`}
            ${missing !== 0 && ` ${number(Math.abs(missing))} are ${missing > 0 ? 'missing' : 'too many'}.`}
          </p>
        </div>
        <fieldset>
          <${Slider} name="Requests per second" max=${rates.length - 1} value=${step} text=${(/** @type {number} */ i) => number(i === step ? rate : rates[i])} set=${(/** @type {number} */ i) => changeLoad({ rate: rates[i] })} />
          <${Slider} name="Reads" max=${100} value=${Math.round(reads * 100)} text=${(/** @type {number} */ percent) => `${percent} %`} set=${(/** @type {number} */ percent) => changeLoad({ reads: percent / 100 })} />
        </fieldset>
      </section>
      <div class="charts">
        <${Chart} title="Latency" lines=${lines.latency} format=${delay} logarithmic />
        <${Chart} title="Convergence lag" lines=${lines.convergence} format=${delay} logarithmic />
        <${Chart} title="Requests per second" lines=${lines.requests} format=${perSecond} />
        <${Chart} title="Units in carts" lines=${lines.units} format=${number} />
      </div>
    </div>`;
}

/**
 * A slider that calls `set` when released.
 * @param {{ name: string, max: number, value: number, text: (value: number) => string, set: (value: number) => Promise<void> }} props
 */
function Slider({ name, max, value, text, set }) {
  const [moved, move] = useState(/** @type {number | null} */ (null));
  const shown = moved ?? value;
  /** @typedef {Event & { currentTarget: HTMLInputElement }} Input */
  return html`
    <label>
      ${name}
      <input type="range" max=${max} value=${shown} aria-valuetext=${text(shown)}
        onInput=${(/** @type {Input} */ { currentTarget }) => move(currentTarget.valueAsNumber)}
        onChange=${(/** @type {Input} */ { currentTarget }) => set(currentTarget.valueAsNumber).finally(() => move(null))} />
      <output>${text(shown)}</output>
    </label>`;
}
