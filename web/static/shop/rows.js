// @ts-check
// Renders a column's lines. A line has the same row in every column of its cart, and shows differences and unsent
// changes.
import { html } from '../vendor/html.js';
import { Absent, Item } from '../cart/lines.js';
import { Badge } from '../lib/badge.js';
import { listed } from '../lib/format.js';
import { address, to } from '../lib/page.js';
import { changesQuantity, summary } from './words.js';

/** @import { Line } from '../cart/replica.js' */
/** @import { Column } from './column.js' */
/** @import { Columns } from './columns.js' */

const lineIn = (/** @type {Column} */ { replica }, /** @type {Line} */ { key }) => replica.lines.value?.find((line) => line.key === key);

/** Returns the changes to a line that a region has received. */
const changes = (/** @type {Columns} */ { history }, /** @type {Column} */ { region }, /** @type {Line} */ { id }) =>
  history.value?.events.filter((event) => event.line_item_id === id && changesQuantity(event) && region.name in event.seen) ?? [];

/**
 * Describes a region's changes to a line that have not reached all other regions, or returns ''. Sales are omitted,
 * because "not sent yet" would seem to refer to the parcel.
 */
function waiting(/** @type {Columns} */ columns, /** @type {Column} */ column, /** @type {Line} */ line) {
  if (!columns.diverged.value && !column.cut.value) return '';
  const others = columns.all.filter((other) => other !== column).map(({ region }) => region);
  const unsent = changes(columns, column, line).filter(({ region, cause, seen }) =>
    region === column.region.name && cause !== 'sale' && others.some(({ name }) => !(name in seen)));
  const missing = others.filter(({ name }) => unsent.some(({ seen }) => !(name in seen)));
  if (unsent.length === 0) return '';
  return `${summary(unsent)}, not sent yet${missing.length < others.length ? ` to ${listed(missing.map(({ place }) => place.replaceAll(' ', '\u00a0')))}` : ''}`;
}

export function Rows(/** @type {{ columns: Columns, column: Column }} */ { columns, column }) {
  const { replica, region, placeholder } = column;
  const shared = columns.sharing.value.includes(column);
  const peers = shared ? columns.sharing.value.filter(({ replica }) => replica.lines.value) : [];
  const rows = shared ? columns.lines.value : replica.lines.value ?? [];
  if (!replica.lines.value) return html`<div class="rows"><p class="empty" key=${placeholder.value}>${placeholder.value}</p></div>`;
  if (rows.length === 0) return html`<div class="rows"><p class="empty">Nothing in the cart.</p></div>`;
  return html`
    <ul class="rows">
      ${rows.map((row) => {
        const line = lineIn(column, row);
        const differs = peers.some((peer) => lineIn(peer, row)?.quantity !== line?.quantity);
        const unsaved = replica.unsaved.value.includes(row.key);
        const waits = unsaved ? 'changed, not saved yet' : shared && waiting(columns, column, row);
        return html`
          <${line ? Item : Absent} key=${row.key} replica=${replica} line=${line ?? row} differs=${differs} sold=${!line && changes(columns, column, row).at(-1)?.cause === 'sale'}>
            ${line?.id && !unsaved && html`
              <a href=${to(address.value.pathname, { why: line.id, in: region.name })} aria-label=${`Why ${line.quantity} × ${line.title}?`}>Why ${line.quantity}?</a>`}
            ${waits && html`<span class="waits">${waits}</span>`}
            ${differs && columns.diverged.value && html`
              <span class="everywhere">${peers.map((peer) => html`<span><${Badge} region=${peer.region} label /> ${lineIn(peer, row)?.quantity ?? 0}</span>`)}</span>`}
          <//>`;
      })}
    </ul>`;
}
