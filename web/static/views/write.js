// @ts-check
// The map while it follows one write. `/map?cart=<id>&write=<dot>` opens it.
import { useEffect, useRef, useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { storeOf } from '../lib/demo.js';
import { Drawing } from '../lib/drawing.js';
import { faulty, healAll } from '../lib/faults.js';
import { to } from '../lib/page.js';
import { countOf, describe, describeOpen, elapsed, placesOf, watchWrite } from '../lib/write.js';

/** @import { State } from '../lib/demo.js' */
/** @import { Write, WriteStep } from '../lib/write.js' */

export function FollowedWrite(/** @type {{ state: State, cart: string, id: string }} */ { state, cart, id }) {
  // It is undefined until it has been read, and null if the demo has forgotten it.
  const [write, setWrite] = useState(/** @type {Write | null | undefined} */ (undefined));
  useEffect(() => watchWrite(cart, id, setWrite), [cart, id]);

  // Without a pick, the view keeps up with the latest step.
  const [picked, pick] = useState(/** @type {number | null} */ (null));
  const latest = (write?.steps.length ?? 0) - 1;
  const shown = picked ?? latest;
  const step = write?.steps[shown];
  const stateThen = step && shown < latest ? withRunning(state, step.copies.nodes) : state;

  return html`
    <div class="map followed">
      <header>
        <h1>Follow a write</h1>
        <p>Each step was observed, and its time measured. <a href=${to('/', { write: null })}>Back to the shop</a></p>
      </header>
      <${Drawing} state=${stateThen} step=${step} />
      <section aria-label="Steps">
        ${write === null && html`<p role="alert">The demo remembers only a cart’s latest writes, and this is not one of them. Change the cart in the shop, and follow that write.</p>`}
        ${write && html`<${Steps} write=${write} shown=${shown} pick=${(/** @type {number} */ place) => pick(place === latest ? null : place)} />`}
        ${faulty(state) && html`<button class="primary" onClick=${healAll}>Heal all</button>`}
      </section>
    </div>`;
}

/** Returns the state with some nodes running, so that an earlier step does not show a copy on a node that was killed later. */
function withRunning(/** @type {State} */ state, /** @type {string[]} */ names) {
  const nodes = state.nodes.map((node) => (names.includes(node.name) ? { ...node, state: 'running', ready: true } : node));
  return { ...state, nodes };
}

/** Explains a step's part in the design, if it has one. */
function remark(/** @type {WriteStep} */ { kind, response, whole_cart, store }, /** @type {Write} */ { id }) {
  if (kind === 'accepted') return `Its id, called a dot, is ${id}.`;
  if (whole_cart && !store) return 'A whole cart makes up for any missed deltas.';
  if (!response?.durability) return '';

  const nodes = /^peers=(\d+)/.exec(response.durability)?.[1];
  return `Cart-Durability: ${response.durability}${nodes ? `, for ${nodes} nodes in all` : ''}`;
}

function Steps(/** @type {{ write: Write, shown: number, pick: (place: number) => void }} */ { write, shown, pick }) {
  const { steps, open, lost } = write;
  const step = steps[shown];
  const copies = `${countOf(step.copies)}, ${placesOf(step.copies)}`;

  const slider = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => slider.current?.focus({ preventScroll: true }), []);

  return html`
    <div class="current">
      <div class="scrubber">
        <label for="step">Step through</label>
        <input id="step" type="range" ref=${slider} min="0" max=${steps.length - 1} value=${shown} aria-valuetext=${`${describe(step)}: ${copies}`}
          onInput=${(/** @type {Event & { currentTarget: HTMLInputElement }} */ event) => pick(event.currentTarget.valueAsNumber)} />
      </div>
      <p class="copies"><span>${describe(step)}.</span> <b><i aria-hidden="true"></i>${countOf(step.copies)}</b> ${placesOf(step.copies)}</p>
    </div>
    <ol class="hops">
      ${steps.map((each, place) => html`
        <li class=${each.kind} aria-current=${place === shown ? 'step' : undefined} onClick=${() => pick(place)}>
          <time>${elapsed(each.after_ms)}</time>
          <p>${describe(each)}<small>${remark(each, write)}</small></p>
          <span>${countOf(each.copies)}</span>
        </li>`)}
      ${open.map((each) => html`<li class="open"><span>open</span><p>${describeOpen(each, write)}</p></li>`)}
    </ol>
    ${lost && html`<p class="lost" role="alert">The write is lost: every node that had it was killed before a save.</p>`}
    <p class="legend">
      A node responds once a second node has the write${storeOf(write.region) && ', or the region’s database if no node does in time'}.${' '}
      Each keeps it until it is saved, so it is lost only if all of them die before that.
    </p>`;
}
