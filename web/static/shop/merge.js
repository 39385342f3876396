// @ts-check
// The receipt for a merge. It explains the result for each product that was changed concurrently.
import { useEffect } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { useSignal } from '../vendor/signals.js';
import { Entries, Entry, Receipt } from '../cart/receipt.js';
import { lineOf } from '../cart/replica.js';
import { regionOf } from '../lib/demo.js';
import { withNames } from './words.js';

/** @import { Columns } from './columns.js' */

export function MergeReceipt(/** @type {{ columns: Columns }} */ { columns }) {
  const contrast = useSignal(false);
  const receipt = columns.receipt.value;
  // After a reconnect, scroll to the receipt, which on a phone is far above the button. Do not scroll for a receipt
  // caused by two quick clicks.
  useEffect(() => void (receipt && columns.agreement.verdict.peek().healed !== undefined && scrollTo(0, 0)), [receipt]);
  if (!receipt) return null;
  const toggle = html`<button aria-pressed=${contrast.value} onClick=${() => (contrast.value = !contrast.value)}>What if the last save won?</button>`;
  return html`
    <${Receipt} title="What became of the changes" close=${() => (columns.receipt.value = null)} actions=${toggle}>
      <${Entries}>
        ${receipt.lines.map(({ line_item_id: id, sku, before, after, reason, last_save }) => {
          const still = columns.history.value?.lines.find((line) => line.line_item_id === id)?.quantity === after;
          return html`
            <${Entry} key=${id} line=${columns.known.get(id) ?? lineOf({ sku, options: {}, quantity: after })} count=${html`was ${before}, <b>${still ? 'now' : 'then'} ${after}</b>`}>
              ${withNames(reason)}
              ${contrast.value && html` <span class=${`contrast ${last_save === after ? '' : 'other'}`}>If the last save won: ${last_save}${last_save === after ? ' as well' : `, not ${after}`}.</span>`}
            <//>`;
        })}
      <//>
      ${contrast.value && html`<p>A shop that saves whole carts would keep that of ${regionOf(receipt.last_save).place}, which wrote last, and drop every change that it had not seen.</p>`}
    <//>`;
}
