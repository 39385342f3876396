// @ts-check
// A one-button guide for new visitors. Its steps are in chapters.js and experiment.js.
import { useEffect, useMemo, useRef, useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { computed, signal } from '../vendor/signals.js';
import { to } from '../lib/page.js';
import { until } from '../lib/wait.js';
import { merging, prepareSelling, selling, stepTimeout } from './chapters.js';
import { reveal } from './region.js';

/** @import { Chapter } from './chapters.js' */
/** @import { Columns } from './columns.js' */
/** @import { Experiment } from './experiment.js' */

/** @typedef {{ chapter: 'merging' | 'experiment' | 'selling', run?: Promise<Experiment> }} Opened */

const item = 'cartd-guided';
const remember = () => localStorage.setItem(item, 'yes');

/** The open chapter, or null. It is an object, so that starting a chapter again also resets it. */
const open = signal(/** @type {Opened | null} */ (localStorage.getItem(item) === null ? { chapter: 'merging' } : null));

function leave() {
  remember();
  open.value = null;
}

/** Opens the chapter about prices and totals. */
export function startSelling() {
  remember();
  open.value = { chapter: 'selling' };
}

/** Opens the chapter that kills a node. */
export function startExperiment() {
  remember();
  open.value = { chapter: 'experiment' };
}

/** Loads the experiment, which only some visitors reach. Returning to this view continues its run. */
async function experiment(/** @type {Columns} */ columns, /** @type {Opened} */ opened) {
  const { prepareExperiment, surviving } = await import('./experiment.js');
  opened.run ??= prepareExperiment(columns);
  return surviving(columns, await opened.run, startSelling);
}

export function Guide(/** @type {{ columns: Columns }} */ { columns }) {
  const [chapter, setChapter] = useState(/** @type {Chapter | null} */ (null));
  const wanted = open.value;
  useEffect(() => {
    const show = (/** @type {Chapter} */ loaded) => open.peek() === wanted && setChapter(loaded);
    if (wanted?.chapter === 'experiment') return void experiment(columns, wanted).then(show, leave);
    if (wanted?.chapter !== 'selling') return setChapter(wanted && columns.all.length > 1 ? merging(columns, startExperiment) : null);

    void prepareSelling(columns).then(() => show(selling(columns, leave)), leave);
    // Returning to this view must not reset the shop again.
    return () => void (open.peek() === wanted && leave());
  }, [wanted, columns]);
  return wanted && chapter && html`<${Steps} chapter=${chapter} />`;
}

function Steps(/** @type {{ chapter: Chapter }} */ { chapter }) {
  const { title, steps, progress } = chapter;
  const due = useMemo(() => {
    let step = -1;
    return computed(() => (step = progress(step)));
  }, [chapter]);
  useEffect(() => chapter.follow?.(), [chapter]);
  const step = due.value;
  const last = step === steps.length - 1;
  const button = useRef(/** @type {HTMLElement | null} */ (null));
  const presses = useRef(Promise.resolve());
  useEffect(() => {
    const escape = (/** @type {KeyboardEvent} */ { key }) => key === 'Escape' && !document.querySelector('dialog[open]') && leave();
    addEventListener('keydown', escape);
    return () => removeEventListener('keydown', escape);
  }, []);
  useEffect(() => {
    if (document.activeElement === document.body || document.activeElement?.closest('.backend')) button.current?.focus({ preventScroll: true });
  }, [step < 0, chapter]);
  useEffect(() => {
    if (last) remember();
    const { column, look } = steps[step] ?? {};
    const shown = column && reveal(column.region);
    if (look) scrollClearOfGuide(shown?.querySelector(look));
  }, [step, chapter]);
  if (step < 0) return null;

  // Clicks are queued, so a click during one step triggers the next.
  const advance = async () => {
    const step = due.value;
    if (!open.value || !button.current) return;
    await steps[step]?.act();
    if (step < steps.length - 1) await until(() => due.value !== step, stepTimeout);
  };
  return html`
    <div class=${`guide ${steps.some(({ look }) => look) ? 'floating' : ''}`} role="group" aria-label=${title}>
      <p>${steps.length > 1 && html`<small>${step + 1} of ${steps.length}</small>`} ${steps[step].words}</p>
      ${steps[step].detail && html`<div class="detail">${steps[step].detail}</div>`}
      ${steps[step].act === leave ? html`<a href=${to('/login')}>Next: log in</a>` : html`<button class="quiet" onClick=${leave}>${last ? 'Done' : 'Skip'}</button>`}
      <button class="primary" ref=${button} onClick=${() => (presses.current = presses.current.then(advance, advance))}>${steps[step].button}</button>
    </div>`;
}

/** Scrolls an element into view, clear of the guide. `scrollIntoView` would interrupt the sideways scroll to its region. */
function scrollClearOfGuide(/** @type {Element | null | undefined} */ element) {
  const guide = document.querySelector('.guide');
  if (!element || !guide) return;
  const onTop = getComputedStyle(guide).position !== 'fixed';
  const limit = onTop ? innerHeight : guide.getBoundingClientRect().top;
  const hidden = element.getBoundingClientRect().bottom + 8 - limit;
  if (hidden > 0 || onTop) scrollBy(0, hidden);
}
