// @ts-check
// The limited products, and the payments that hold their pending units.
import { useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { signal } from '../vendor/signals.js';
import { list, request } from './api.js';
import { useRefreshed } from './loading.js';
import { checkoutStatus, Dialog, Heading, link, text, time } from './parts.js';
import { shopper, Table } from './tables.js';

/** @import { Checkout } from '../vendor/cartd-client.js' */
/** @typedef {{ sku: string, limit: number | null, sold: number, pending: number, left: number | null }} SalesLimit */
/** @typedef {{ items: SalesLimit[], next_cursor: string | null, catalog_endpoint: boolean }} SalesLimitList */

/** The products to show. The choice outlasts a visit to a checkout. */
const choice = signal({ skus: '', currency: 'EUR', cursor: '' });

/** @returns {Promise<SalesLimitList>} */
function loadLimits(/** @type {AbortSignal} */ signal) {
  const { skus, ...others } = choice.peek();
  const named = skus.split(',').map((sku) => sku.trim()).filter(Boolean);
  return request('GET', '/v1/sales-limits', { query: [...Object.entries(others), ...named.map((sku) => ['sku', sku])], signal });
}

export function LimitedProducts() {
  const choose = (/** @type {SubmitEvent & { currentTarget: HTMLFormElement }} */ event) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    choice.value = { skus: String(form.get('skus')), currency: String(form.get('currency')).toUpperCase(), cursor: '' };
  };
  const { skus, currency } = choice.value;
  return html`
    <${Heading} title="Limited products" about="Units in all regions. This page refreshes itself.">
      <form class="products-choice" onSubmit=${choose}>
        <label>SKUs, separated by commas <input class="field" name="skus" defaultValue=${skus} autocapitalize="none" spellcheck=${false} /></label>
        <label>Currency <input class="field" name="currency" defaultValue=${currency} pattern="[A-Za-z]{3}" required /></label>
        <button>Show</button>
      </form>
    <//>
    <${Limits} key=${JSON.stringify(choice.value)} />`;
}

function Limits() {
  const { value: page, notice } = useRefreshed(loadLimits);
  const [opened, setOpened] = useState('');
  if (!page) return notice;

  const row = (/** @type {SalesLimit} */ { sku, limit, sold, pending, left }) => ({
    Product: text(sku),
    Limit: limit ?? html`<span class="hint">None</span>`,
    Sold: sold,
    Pending: pending && html`<button class="link" onClick=${() => setOpened(sku)}>${pending} in payment</button>`,
    Left: limit !== null && sold >= limit ? html`<span class="state">Sold out</span>` : left ?? '–',
  });
  const turnTo = (/** @type {string} */ cursor) => () => {
    choice.value = { ...choice.value, cursor };
  };
  const empty = page.catalog_endpoint ? 'The products come from a catalog endpoint. Enter their SKUs above.' : 'No product has a sales limit.';
  return html`
    ${notice}
    ${page.items.length ? html`<${Table} rows=${page.items.map(row)} />` : html`<p class="nothing">${empty}</p>`}
    <div class="choice more">
      ${choice.value.cursor && html`<button onClick=${turnTo('')}>First page</button>`}
      ${page.next_cursor && html`<button onClick=${turnTo(page.next_cursor)}>Next page</button>`}
    </div>
    ${opened && html`<${PendingPayments} sku=${opened} onClose=${() => setOpened('')} />`}`;
}

/** Returns a checkout's hold on a product. After an erasure, only its line identifies it. */
function holdOn(/** @type {string} */ sku, /** @type {Checkout} */ { holds = [], line_items }) {
  const lineIDs = line_items.filter((line) => line.sku === sku).map(({ id }) => id);
  return holds.find(({ key, line_item_id = '' }) => (key ? key === `sku:${sku}` : lineIDs.includes(line_item_id)));
}

export function PendingPayments(/** @type {{ sku: string, onClose: () => void }} */ { sku, onClose }) {
  const { value, notice } = useRefreshed((signal) => list('checkouts', { payment_state: 'pending' }, { signal }));
  const rows = value?.items.filter((checkout) => holdOn(sku, checkout)).map((checkout) => ({
    Checkout: link('checkout', checkout.id),
    Shopper: shopper(checkout),
    Started: time(checkout.payment?.started_at),
    State: checkoutStatus(checkout),
    Quantity: holdOn(sku, checkout)?.quantity,
  }));
  return html`
    <${Dialog} title=${`Payments for ${sku}`} onClose=${onClose}>
      ${notice}
      ${rows?.length === 0 ? html`<p class="nothing">No payment is pending.</p>` : html`<${Table} rows=${rows ?? []} />`}
    <//>`;
}
