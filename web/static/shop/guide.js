// @ts-check
// A one-button guide for new visitors. The current step is derived from the shop's state, so the visitor can also
// perform any step by hand.
import { useEffect, useMemo, useRef } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { computed, signal } from '../vendor/signals.js';
import { cutOff, heal } from '../lib/demo.js';
import { capital } from '../lib/format.js';
import { to } from '../lib/page.js';
import { until } from '../lib/wait.js';

/** @import { Column } from './column.js' */
/** @import { Columns } from './columns.js' */

const item = 'cartd-guided';
const over = signal(localStorage.getItem(item) !== null);
const remember = () => localStorage.setItem(item, 'yes');

function leave() {
  remember();
  over.value = true;
}

/** How long to wait for a step to take effect before handling the next click, in ms. */
const stepTimeout = 10_000;

const mugIn = (/** @type {Column} */ { replica }) => replica.lines.value?.find(({ sku }) => sku === 'MUG');

/** @returns {{ words: string, button: string, act: () => unknown }[]} */
function stepsFor(/** @type {Columns} */ { all: [here, there] }) {
  const [a, b] = [here.region.place, there.region.place];
  const change = (/** @type {Column} */ column, /** @type {'set' | 'step'} */ how, /** @type {number} */ n) => {
    const mug = mugIn(column);
    if (mug) column.replica[how](mug, n);
  };
  return [
    { words: 'What happens to a cart when the network breaks? See for yourself.', button: `Cut ${a} off`, act: () => cutOff(here.region.name) },
    { words: `${capital(a)} is on its own now, and its shop still accepts changes.`, button: `Remove the mug in ${a}`, act: () => change(here, 'set', 0) },
    { words: `${capital(b)} has not received that change, and still shows the mug.`, button: `Add a mug in ${b}`, act: () => change(there, 'step', 1) },
    { words: 'Removed on one side, added on the other. What should the cart hold?', button: `Connect ${a} again`, act: heal },
    { words: 'The regions agree again. See below how the changes merged.', button: 'Done', act: leave },
  ];
}

/** Returns the index of the current step, or -1 if the guide does not apply to the cart's state. */
function progress(/** @type {Columns} */ { all: [here, there], receipt, history, purchase }, /** @type {number} */ before) {
  if (receipt.value) return 4;
  if (before === 4 || purchase.sales.value.length > 0 || !here.replica.lines.value || !here.paired.value || there.down.value) return -1;
  if (here.cut.value !== 'alone' && before === 3) return 3;
  const mug = mugIn(there);
  if (!mug) return -1;
  if (here.cut.value !== 'alone') return 0;
  const changed = (/** @type {Column} */ by, /** @type {Column} */ unaware) =>
    history.value?.events.some(({ line_item_id, region, seen }) => line_item_id === mug.id && region === by.region.name && !(unaware.region.name in seen));
  return mugIn(here) || !changed(here, there) ? 1 : changed(there, here) ? 3 : 2;
}

export const Guide = (/** @type {{ columns: Columns }} */ { columns }) => !over.value && columns.all.length > 1 && html`<${Steps} columns=${columns} />`;

function Steps(/** @type {{ columns: Columns }} */ { columns }) {
  const steps = stepsFor(columns);
  const due = useMemo(() => {
    let step = -1;
    return computed(() => (step = progress(columns, step)));
  }, [columns]);
  const step = due.value;
  const button = useRef(/** @type {HTMLElement | null} */ (null));
  const presses = useRef(Promise.resolve());
  useEffect(() => {
    const escape = (/** @type {KeyboardEvent} */ { key }) => key === 'Escape' && !document.querySelector('dialog[open]') && leave();
    addEventListener('keydown', escape);
    return () => removeEventListener('keydown', escape);
  }, []);
  useEffect(() => {
    if (document.activeElement === document.body) button.current?.focus({ preventScroll: true });
  }, [step < 0]);
  useEffect(() => {
    if (step !== 4) return;
    remember();
    return leave;
  }, [step]);
  if (step < 0) return null;

  // Clicks are queued, so a click during one step triggers the next.
  const advance = async () => {
    const step = due.value;
    if (over.value || !button.current) return;
    await steps[step]?.act();
    await until(() => due.value !== step, stepTimeout);
  };
  return html`
    <div class="guide" role="group" aria-label="The first minute">
      <p><small>${step + 1} of ${steps.length}</small> ${steps[step].words}</p>
      ${step === 4 ? html`<a href=${to('/login')}>Next: log in</a>` : html`<button class="quiet" onClick=${leave}>Skip</button>`}
      <button class="primary" ref=${button} onClick=${() => (presses.current = presses.current.then(advance, advance))}>${steps[step].button}</button>
    </div>`;
}
