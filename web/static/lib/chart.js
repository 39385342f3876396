// @ts-check
// A chart of the last few minutes, with an equivalent table.
import { html } from '../vendor/html.js';
import { useEffect, useRef, useState } from '../vendor/hooks.js';
import { signal } from '../vendor/signals.js';
import UPlot from '../vendor/uplot.js';
import { samples } from './samples.js';

// Only views with a chart need uPlot's styles. They go first, so that the page's own rules override them.
const styles = Object.assign(document.createElement('link'), { rel: 'stylesheet', href: new URL('../vendor/uplot.css', import.meta.url).href });
await new Promise((settled) => {
  styles.onload = styles.onerror = settled;
  document.head.prepend(styles);
});

/** @import { Sample } from './samples.js' */

/**
 * @typedef {object} Line
 * @property {string} name
 * @property {string} look the CSS class that sets its color
 * @property {(sample: Sample) => number} of
 *
 * @typedef {object} Props
 * @property {string} title
 * @property {Line[]} lines
 * @property {(value: number) => string} format
 * @property {boolean} [logarithmic]
 */

/** The index of the sample under the pointer, shared by all charts; null selects the latest sample. */
const hovered = signal(/** @type {number | null} */ (null));

const clock = (/** @type {number} */ at) => new Date(at * 1000).toLocaleTimeString('en-GB');

/** @type {UPlot.Scale} */
const fromZero = { range: { min: { hard: 0 }, max: { pad: 0.1, soft: 1, mode: 1 } } };
/**
 * A logarithmic scale that spans whole powers of ten.
 * @type {UPlot.Scale}
 */
const decades = { distr: 3, range: (_, low, high) => [10 ** Math.floor(Math.log10(low || 1)), 10 ** (Math.floor(Math.log10(high || 1)) + 1)] };
const powers = (/** @type {number} */ low, /** @type {number} */ high) => {
  const from = Math.round(Math.log10(low));
  return Array.from({ length: Math.round(Math.log10(high)) - from + 1 }, (_, i) => 10 ** (from + i));
};

export function Chart(/** @type {Props} */ { title, lines, format, logarithmic = false }) {
  const place = useRef(/** @type {HTMLDivElement | null} */ (null));
  const legend = useRef(/** @type {HTMLDListElement | null} */ (null));
  const chart = useRef(/** @type {UPlot | null} */ (null));

  useEffect(() => {
    const target = /** @type {HTMLDivElement} */ (place.current);
    // A canvas cannot use CSS variables, so read the current color from the legend.
    const colour = (/** @type {number} */ line) => () => getComputedStyle(/** @type {HTMLDListElement} */ (legend.current).querySelectorAll('i')[line]).color;
    const axis = { font: '13px system-ui', stroke: () => getComputedStyle(target).color, ticks: { show: false }, grid: { show: false } };
    const plot = new UPlot({
      width: target.clientWidth, height: target.clientHeight, padding: [8, 8, 0, 0],
      legend: { show: false },
      cursor: { y: false, points: { show: false }, drag: { x: false }, sync: { key: 'samples' } },
      scales: { x: { range: (_, first, last) => [Math.min(first, last - 60), last] }, y: logarithmic ? decades : fromZero },
      axes: [
        { ...axis, size: 24, incrs: [15, 60], values: (_, times, __, ___, step) => times.map((at) => clock(at).slice(0, step < 60 ? 8 : 5)) },
        {
          ...axis, size: 56, space: 32, grid: { stroke: () => getComputedStyle(target).borderTopColor, width: 1 },
          values: (_, values) => values.map(format),
          ...(logarithmic && { splits: (_, __, low, high) => powers(low, high) }),
        },
      ],
      series: [{}, ...lines.map((_, line) => ({ stroke: colour(line), width: 2, points: { show: false } }))],
      hooks: { setCursor: [({ cursor }) => void (hovered.value = cursor.idx ?? null)] },
    }, undefined, target);
    chart.current = plot;
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    const redraw = () => plot.redraw(false);
    const size = new ResizeObserver(() => plot.setSize({ width: target.clientWidth, height: target.clientHeight }));
    scheme.addEventListener('change', redraw);
    size.observe(target);
    return () => {
      scheme.removeEventListener('change', redraw);
      size.disconnect();
      plot.destroy();
    };
  }, []);
  useEffect(() => {
    const values = lines.map(({ of }) => samples.value.map((sample) => (logarithmic ? of(sample) || null : of(sample))));
    chart.current?.setData([samples.value.map(({ at }) => at), ...values]);
  }, [samples.value]);

  const sample = samples.value[hovered.value ?? samples.value.length - 1] ?? samples.value.at(-1);
  return html`
    <section class="chart">
      <header>
        <h2>${title}</h2>
        <dl ref=${legend}>${lines.map(({ name, look, of }) => html`<div key=${name}><dt><i class=${look}></i>${name}</dt><dd>${sample && format(of(sample))}</dd></div>`)}</dl>
      </header>
      <div class="plot" ref=${place} aria-hidden="true"></div>
      <${Table} title=${title} lines=${lines} format=${format} />
    </section>`;
}

/** A chart's data as a table. The rows are frozen when it opens, so that they do not move while being read. */
function Table(/** @type {Props} */ { title, lines, format }) {
  const [rows, setRows] = useState(/** @type {Sample[]} */ ([]));
  /** The time between rows, in seconds. */
  const interval = 10;
  const take = (/** @type {Event & { currentTarget: HTMLDetailsElement }} */ { currentTarget: { open } }) =>
    setRows(open ? samples.value.filter(({ at }, i, all) => i === 0 || Math.floor(at / interval) !== Math.floor(all[i - 1].at / interval)).reverse() : []);
  return html`
    <details onToggle=${take}>
      <summary>Table</summary>
      <table>
        <caption>${title}, every ${interval} seconds</caption>
        <thead><tr><th scope="col">Time</th>${lines.map(({ name }) => html`<th scope="col" class="number">${name}</th>`)}</tr></thead>
        <tbody>${rows.map((sample) => html`
          <tr key=${sample.at}><th scope="row">${clock(sample.at)}</th>${lines.map(({ of }) => html`<td class="number">${format(of(sample))}</td>`)}</tr>`)}
        </tbody>
      </table>
    </details>`;
}
