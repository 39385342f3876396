// @ts-check
// The layout of the demo's shop: the regions side by side, with receipts above and the timeline below.
import { useEffect, useRef } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { useSignal } from '../vendor/signals.js';
import { Requests } from '../cart/request.js';
import { Badge } from '../lib/badge.js';
import { spellOut } from '../lib/format.js';
import { address } from '../lib/page.js';
import { BackEnd } from './backend.js';
import { MergeReceipt } from './merge.js';
import { PurchaseReceipt } from './purchase.js';
import { Region, reveal, Switch } from './region.js';
import { Timeline } from './timeline.js';
import { Why } from './why.js';

/** @import { ComponentChildren } from '../vendor/preact.js' */
/** @import { Columns } from './columns.js' */
/** @import { Customer } from './customer.js' */

/** @param {{ columns: Columns, customer?: Customer, children?: ComponentChildren }} props the children are shown above the receipts */
export function Floor({ columns, customer, children }) {
  useEffect(() => columns.follow(), [columns]);
  const regions = useRef(/** @type {HTMLElement | null} */ (null));
  const { all, purchase, sharing, lines } = columns;
  const rows = Math.max(1, lines.value.length, ...all.map(({ replica }) => replica.lines.value?.length ?? 0));
  const why = address.value.searchParams.get('why');
  const asking = all.find(({ region }) => region.name === address.value.searchParams.get('in'));
  const buyers = sharing.value.length;
  return html`
    <div aria-live="polite">${children}</div>
    <div aria-live="polite">
      <${MergeReceipt} columns=${columns} />
      ${!columns.receipt.value && html`<${PurchaseReceipt} purchase=${purchase} />`}
    </div>
    ${all.length > 1 && html`<${Dots} columns=${columns} regions=${regions} />`}
    <div class=${`regions ${all.length > 3 ? 'many' : ''}`} ref=${regions} style=${{ '--rows': rows }}>
      ${all.map((column) => html`<${Region} key=${column.region.name} column=${column} columns=${columns} customer=${customer} />`)}
    </div>
    ${buyers > 1 && lines.value.length > 0 && html`
      <button class="quiet at-once" onClick=${() => sharing.value.forEach((column) => purchase.press(column))}>Press “Buy” in ${spellOut(buyers)} regions at once</button>`}
    <${BackEnd} guided=${!customer} />
    <${Timeline} columns=${columns} />
    <${Requests} />
    ${why && html`<${Why} cart=${(asking ?? all[0]).cart.value} line=${why} region=${asking?.region} title=${columns.known.get(why)?.title} />`}`;
}

/** The region switcher for screens that fit only one column. */
function Dots(/** @type {{ columns: Columns, regions: { current: HTMLElement | null } }} */ { columns: { all: columns }, regions }) {
  const shown = useSignal(0);
  useEffect(() => {
    const { current } = regions;
    const look = () => {
      const places = [...(current?.children ?? [])].map((column) => Math.abs(column.getBoundingClientRect().left));
      shown.value = places.indexOf(Math.min(...places));
    };
    current?.addEventListener('scroll', look, { passive: true });
    return () => current?.removeEventListener('scroll', look);
  }, []);
  return html`
    <nav class="dots" aria-label="Regions">
      ${columns.map(({ region, cut }, i) => html`
        <button key=${region.name} class=${cut.value && 'cut'} aria-current=${i === shown.value} aria-label=${region.title} onClick=${() => reveal(region)}>
          <${Badge} region=${region} />
        </button>`)}
      <b>${columns[shown.value].region.title}</b>
      <${Switch} column=${columns[shown.value]} />
    </nav>`;
}
