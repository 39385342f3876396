// @ts-check
// Renders one region's column, from its network link down to its total.
import { html } from '../vendor/html.js';
import { signal } from '../vendor/signals.js';
import { Choices } from '../cart/choices.js';
import { Outcome } from '../cart/outcome.js';
import { Total } from '../cart/total.js';
import { Badge, hue } from '../lib/badge.js';
import { picture, priceOf, products } from '../lib/catalog.js';
import { changeNode, changeStore, cutOff, nearest, state, storeOf } from '../lib/demo.js';
import { duration, price } from '../lib/format.js';
import { to } from '../lib/page.js';
import { Rows } from './rows.js';

/** @import { Column } from './column.js' */
/** @import { Columns } from './columns.js' */
/** @import { Customer } from './customer.js' */

/** Whether the shelves are expanded to show all products. */
const everything = signal(false);

/** Whether the columns show the controls for codes and shipping. */
const choosing = signal(false);

export function Region(/** @type {{ column: Column, columns: Columns, customer?: Customer }} */ { column, columns, customer }) {
  const { region, replica, till, cut } = column;
  // Take the origin from the history, not from arrival order: a region's last node shows its own change only after
  // another region holds it.
  const last = columns.sharing.value.includes(column) ? columns.history.value?.events.at(-1) : undefined;
  const after = last?.seen[region.name];
  const here = last?.region === region.name;
  const arrivalText = after === undefined || !columns.agreement.verdict.value.fresh ? '' : here ? 'changed here' : `${duration(after)} later`;
  const device = customer?.deviceOf(column);
  const write = customer ? null : columns.history.value?.last_write;
  return html`
    <section class=${`region ${hue(region.name)} ${cut.value}`} aria-labelledby=${`region-${region.name}`}>
      <div class="wire">
        ${after !== undefined && html`<span key=${last?.id} class=${here ? 'up' : 'down'}></span>`}
        ${columns.all.length > 1 && html`<${Switch} column=${column} />`}
        <${Nodes} column=${column} />
      </div>
      <header>
        <${Badge} region=${region} />
        <h2 id=${`region-${region.name}`}>${region.title}</h2>
        ${write?.region === region.name && html`<a class="follow" href=${to('/map', { write: write.id })}>Follow the write</a>`}
        <span class="arrived">${{ alone: 'cut off', half: 'partly cut off', '': arrivalText }[cut.value]}</span>
      </header>
      <div>
        <${Outages} column=${column} />
        ${device && html`
          <p class="device">
            <span>Mia’s <b>${device.name}</b>, ${{ guest: 'as a guest', merging: 'logging in…', customer: 'logged in' }[device.is.value]}</span>
            ${device.is.value === 'guest' && html`<button onClick=${() => customer?.logIn(device)}>Log in<span class="unseen"> on the ${device.name}</span></button>`}
          </p>`}
      </div>
      <${Outcome} till=${till} />
      <${Shelf} column=${column} />
      <${Rows} columns=${columns} column=${column} />
      <${Total} replica=${replica} till=${till} aside=${device?.aside} buy=${() => columns.purchase.press(column)}>
        <details open=${choosing.value} onToggle=${(/** @type {Event & { currentTarget: HTMLDetailsElement }} */ event) => void (choosing.value = event.currentTarget.open)}>
          <summary>Discount code and shipping</summary>
          <${Choices} replica=${replica} />
        </details>
      <//>
    </section>`;
}

/** Scrolls sideways to a region's column, if the screen is too narrow for all of them, and returns the column. */
export function reveal(/** @type {{ name: string }} */ { name }) {
  const column = /** @type {HTMLElement | null} */ (document.querySelector(`[aria-labelledby=region-${name}]`));
  const first = /** @type {HTMLElement | null | undefined} */ (column?.parentElement?.firstElementChild);
  if (column && first) column.parentElement?.scrollTo({ left: column.offsetLeft - first.offsetLeft });
  return column;
}

/** The button that cuts off or reconnects a region. */
export function Switch(/** @type {{ column: Column }} */ { column: { region, cut } }) {
  return html`
    <button class=${`switch ${cut.value ? 'reconnect' : ''}`} onClick=${() => cutOff(region.name, cut.value === '')}>
      ${cut.value ? 'Reconnect' : 'Cut off'}<span class="unseen"> ${region.title}</span>
    </button>`;
}

/** Controls to select the column's node and to kill it. */
function Nodes(/** @type {{ column: Column }} */ { column: { region, node, picked, down } }) {
  const kill = () => changeNode(node.value, 'killed').then(() => (picked.value = ''));
  return html`
    <div class="nodes">
      <select aria-label=${`Node of ${region.title}`} value=${picked.value} onChange=${(/** @type {Event & { currentTarget: HTMLSelectElement }} */ event) => void (picked.value = event.currentTarget.value)}>
        <option value="">nearest: ${nearest(region)}</option>
        ${region.nodes.map((name) => html`<option value=${name}>${name}</option>`)}
      </select>
      ${!down.value && html`<button class="quiet" onClick=${kill}>Kill ${node.value}</button>`}
    </div>`;
}

/** Lists the region's stopped nodes and database, and names the node that serves the cart instead. */
function Outages(/** @type {{ column: Column }} */ { column: { region, node, down, cut, paired } }) {
  const out = state.value?.nodes.filter((each) => each.region === region.name && each.state !== 'running') ?? [];
  return html`
    <div role="status">
      ${storeOf(region.name)?.stopped && html`
        <p class="outage">
          <span>The database is stopped.</span>
          <button onClick=${() => changeStore(region.name, false)}>Start<span class="unseen"> it in ${region.place}</span></button>
        </p>`}
      ${out.map(({ name, state }, i) => html`
        <p class="outage" key=${name}>
          <span>${name} was ${state}. ${i === out.length - 1 && (down.value ? 'Changes are queued in this page.' : `Switched to ${node.value}.`)}</span>
          <button onClick=${() => changeNode(name, 'running')}>Start<span class="unseen"> ${name}</span></button>
        </p>`)}
      ${cut.value === 'alone' && !paired.value && !down.value && html`<p class="outage">A change is saved once two nodes hold it, and ${node.value} is alone.</p>`}
    </div>`;
}

/** The product buttons. */
function Shelf(/** @type {{ column: Column }} */ { column }) {
  return html`
    <div class="shelf" role="group" aria-label=${`Add to the cart in ${column.region.title}`}>
      ${products.slice(0, everything.value ? undefined : 5).map((product) => html`
        <button key=${product.sku} title=${`${product.title}, ${price(priceOf(product))}`} aria-label=${`Add ${product.title}`} onClick=${() => column.add(product)}>
          ${picture(product)}
        </button>`)}
      <button class="more" aria-expanded=${everything.value} onClick=${() => void (everything.value = !everything.value)}>${everything.value ? 'Less' : 'All'}</button>
    </div>`;
}
