// @ts-check
// The footer of a cart: its total, its buttons, and the status of the last change.
import { html } from '../vendor/html.js';
import { inWords } from './lines.js';

/** @import { Aside } from './aside.js' */
/** @import { Replica } from './replica.js' */
/** @import { Till } from './till.js' */

/**
 * Buttons use `aria-disabled`, because `disabled` would drop the focus.
 * @param {{ replica: Replica, till: Till, aside?: Aside, buy?: () => void }} props without `buy`, there is no "Buy" button
 */
export function Total({ replica, till, aside, buy }) {
  const { lines, total, saving, errorMessage } = replica;
  const empty = !lines.value?.length;
  const closed = empty || till.busy.value;
  return html`
    <div class="foot">
      ${lines.value && html`
        <div class="total">
          <span>Total</span>
          <output>${total.value}</output>
          <button class="quiet" aria-disabled=${empty} onClick=${() => empty || replica.clear()}>Clear</button>
          ${buy && html`<button class="buy" aria-disabled=${closed} onClick=${() => closed || buy()}>${till.busy.value ? 'Paying…' : empty ? 'Buy' : `Buy ${total.value}`}</button>`}
        </div>`}
      <div role="status" aria-atomic="false">
        ${saving.value === 'repeating' && html`<p class="saving">Not saved yet, trying again</p>`}
        ${errorMessage.value && html`<p class="error">${errorMessage.value}</p>`}
      </div>
      ${aside && aside.lines.value.length > 0 && html`
        <p class="aside"><span>Set aside: ${inWords(aside.lines.value)}</span><button onClick=${() => aside.putBack()}>Put back</button></p>`}
      ${saving.value === 'saving' && html`<p class="saving">Saving…</p>`}
    </div>`;
}
