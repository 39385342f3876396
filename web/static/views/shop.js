// @ts-check
// The shop in the demo: every region sells to the same shopper, side by side.
import { html } from '../vendor/html.js';
import { useEffect, useMemo, useRef } from '../vendor/hooks.js';
import { computed, signal, useSignal } from '../vendor/signals.js';
import { Badge, hue } from '../lib/badge.js';
import { currency, picture, products } from '../lib/catalogue.js';
import { Columns, nearest } from '../lib/columns.js';
import { baseOf, cutOff, state } from '../lib/demo.js';
import { duration, money } from '../lib/format.js';
import { Lines, Total } from '../lib/lines.js';
import { address } from '../lib/page.js';
import { itemOf } from '../lib/replica.js';
import { findCart, shopper } from '../lib/shopper.js';
import { Why } from './why.js';

/** @import { Column } from '../lib/columns.js' */

/** A new cart has something to look at: so many of the first products. */
const first = [1, 2, 1];

const ready = computed(() => state.value !== null);
/** Whether the shelves show everything that there is. */
const everything = signal(false);

export function Shop() {
  const cart = shopper.value;
  useEffect(() => {
    const up = () => baseOf(nearest(/** @type {NonNullable<typeof state.value>} */ (state.value).regions[0]));
    if (ready.value && !cart) void findCart(up, first.map((quantity, i) => itemOf(products[i], {}, quantity)));
  }, [ready.value, cart]);
  const columns = useMemo(() => (cart && ready.value ? new Columns(state.value?.regions ?? [], cart) : null), [cart, ready.value]);
  useEffect(() => columns?.follow(), [columns]);
  const regions = useRef(/** @type {HTMLElement | null} */ (null));
  const why = address.value.searchParams.get('why');
  return html`
    <div class="shop" style=${{ '--columns': columns?.columns.length ?? 3 }}>
      <section class="intro">
        <div>
          <h1>One cart, open in ${['no', 'one', 'two', 'three', 'four', 'five', 'six'][columns?.columns.length ?? 3] ?? 'many'} regions</h1>
          <p>Every region takes every change at once, and tells the others. Cut one off, change the cart on both sides, connect it again: nothing is lost.</p>
        </div>
        ${columns && html`<${Agreement} columns=${columns} />`}
      </section>
      <div class="regions" ref=${regions}>
        ${columns?.columns.map((column) => html`<${RegionColumn} key=${column.region.name} column=${column} columns=${columns} />`)}
      </div>
      ${columns && html`<${Dots} columns=${columns} regions=${regions} />`}
      ${why && cart && html`<${Why} cart=${cart.id} line=${why} />`}
    </div>`;
}

/** Whether the regions agree: the one thing that is read aloud. */
function Agreement(/** @type {{ columns: Columns }} */ { columns }) {
  const { versions, regions, took, healed } = columns.agreement.verdict.value;
  const [verdict, words] =
    versions > 1 ? [`${versions} versions`, 'They become one when the regions hear of each other.'] :
    healed !== undefined ? ['One cart again', `${duration(healed)} after the cut was healed. Nothing was lost.`] :
    took !== undefined ? [`Converged in ${duration(took)}`, 'from the first region that had the change to the last.'] :
    ['One version', `The cart is the same in every region${regions < columns.columns.length ? ' that has it' : ''}.`];
  return html`<p class=${`verdict ${versions > 1 ? 'apart' : ''}`} aria-live="polite"><strong>${verdict}</strong>${words}</p>`;
}

function RegionColumn(/** @type {{ column: Column, columns: Columns }} */ { column, columns }) {
  const { region, replica, cut, node, picked, down, carried } = column;
  const after = columns.agreement.verdict.value.after?.[region.name];
  const news = after === undefined ? '' : after === 0 ? 'changed here' : `${duration(after)} later`;
  return html`
    <section class=${`region ${hue(region.name)} ${cut.value}`} aria-labelledby=${`region-${region.name}`}>
      <div class="wire">
        ${carried.value.count > 0 && html`<span key=${carried.value.count} class=${carried.value.way}></span>`}
        <${Switch} column=${column} />
      </div>
      <header>
        <${Badge} region=${region} />
        <h2 id=${`region-${region.name}`}>${region.title}</h2>
        <select aria-label=${`Node of ${region.title}`} value=${picked.value} onChange=${(/** @type {Event & { currentTarget: HTMLSelectElement }} */ event) => void (picked.value = event.currentTarget.value)}>
          <option value="">nearest: ${nearest(region)}</option>
          ${region.nodes.map((name) => html`<option value=${name}>${name}</option>`)}
        </select>
        <span class="news">${down.value ? `${node.value} does not answer` : { alone: 'cut off', half: 'partly cut off', '': news }[cut.value]}</span>
      </header>
      <${Shelf} column=${column} />
      <${Lines} replica=${replica} elsewhere=${columns.columns.map((column) => column.replica.lines.value ?? [])} />
      <${Total} replica=${replica} />
    </section>`;
}

/** Cuts a region off, and connects it again. */
function Switch(/** @type {{ column: Column }} */ { column: { region, cut } }) {
  return html`
    <button class=${cut.value ? 'primary' : ''} onClick=${() => cutOff(region.name, cut.value === '')}>
      ${cut.value ? 'Reconnect' : 'Cut off'}<span class="unseen"> ${region.title}</span>
    </button>`;
}

/** Where there is room for one region at a time: which one it is, and the others to go to. */
function Dots(/** @type {{ columns: Columns, regions: { current: HTMLElement | null } }} */ { columns: { columns }, regions }) {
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
      ${columns.map(({ region }, i) => html`
        <button key=${region.name} aria-current=${i === shown.value} aria-label=${region.title} onClick=${() => regions.current?.children[i].scrollIntoView({ behavior: 'smooth', block: 'nearest', inline: 'start' })}>
          <${Badge} region=${region} />
        </button>`)}
      <${Switch} column=${columns[shown.value]} />
    </nav>`;
}

/** What there is to buy, as pictures. */
function Shelf(/** @type {{ column: Column }} */ { column: { region, replica } }) {
  return html`
    <div class="shelf" role="group" aria-label=${`Add to the cart in ${region.title}`}>
      ${products.slice(0, everything.value ? undefined : 5).map((product) => html`
        <button key=${product.sku} title=${`${product.title}, ${money(product.price, currency)}`} aria-label=${`Add ${product.title}`} onClick=${() => replica.add(product)}>
          ${picture(product)}
        </button>`)}
      <button class="more" aria-expanded=${everything.value} onClick=${() => void (everything.value = !everything.value)}>${everything.value ? 'Less' : 'All'}</button>
    </div>`;
}
