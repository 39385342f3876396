// @ts-check
// Exports or erases a customer or a guest, after showing the matches.
import { useLayoutEffect, useRef, useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { capital, counted, inline } from '../lib/format.js';
import { exchange, unsearchedNotice } from './api.js';
import { idsWithOptions, OptionsChoice, optionsNotice, optionsQuery } from './erase-options.js';
import { Failure, useAction, useLoad } from './loading.js';
import { checkoutStatus, Dialog, link, status, text, time } from './parts.js';
import { refresh } from './route.js';
import { Table } from './tables.js';

/** @import { Cart, Checkout } from '../vendor/cartd-client.js' */
/** @import { Query } from './api.js' */
/** @typedef {{ kind: 'customer' | 'guest', name: string, path: string, query?: Query }} Person */
/**
 * @typedef {object} PersonalData
 * @property {Cart[]} carts
 * @property {Checkout[]} checkouts
 * @property {unknown[]} [events]
 * @property {string[]} [same_address_checkout_ids]
 * @property {string[]} [uncertain_checkout_ids]
 * @property {string[]} [uncertain_cart_ids]
 * @property {string[]} [undelivered_checkout_ids]
 */

/** Returns the distinct owners of carts and checkouts. A guest is known only by email. */
export function peopleIn(/** @type {(Cart | Checkout)[]} */ records) {
  /** @type {Map<string, Person>} */
  const people = new Map();
  for (const record of records) {
    const { customer_id: id, email } = record;
    const loggedIn = 'merged_into' in record && record.merged_into; // Such a guest's cart belongs to the customer.
    if (id) people.set(`customer ${id}`, { kind: 'customer', name: id, path: `/v1/customers/${encodeURIComponent(id)}` });
    else if (email && !loggedIn) people.set(`guest ${email.toLowerCase()}`, { kind: 'guest', name: email, path: '/v1/guests', query: { email } });
  }
  return [...people.values()];
}

export function PersonCard(/** @type {{ person: Person }} */ { person }) {
  const [action, setAction] = useState('');
  return html`
    <div class="callout" role="group" aria-label=${`${capital(person.kind)} ${person.name}`}>
      <p><span class="hint">${capital(person.kind)}</span> <strong>${text(person.name)}</strong></p>
      <button onClick=${() => setAction('Export')}>Export…</button>
      <button onClick=${() => setAction('Erase')}>Erase…</button>
    </div>
    ${action && html`
      <${Dialog} title=${`${action} this ${person.kind}?`} onClose=${() => setAction('')}>
        <${Preview} person=${person} Form=${action === 'Erase' ? EraseForm : ExportForm} />
      <//>`}`;
}

const nameOn = (/** @type {Cart | Checkout} */ record) => text(record.shipping_address?.name || record.billing_address?.name);

/** @typedef {{ data: PersonalData, unsearched: string, merged: string }} Findings */

/** @returns {Promise<Findings>} */
async function find(/** @type {Person} */ person, /** @type {AbortSignal | undefined} */ signal = undefined) {
  const response = await exchange('GET', person.path, { query: person.query, signal });
  return { data: await response.json(), unsearched: unsearchedNotice(response.headers), merged: mergedNotice(response.headers) };
}

/** Returns a text that changes with everything in a preview that bears on an erasure. A cart's lines do not. */
function summaryOf(/** @type {Findings} */ { data, merged }) {
  const records = [...data.carts, ...data.checkouts].map((record) =>
    [record.id, record.state, record.email, 'payment' in record && record.payment?.state].join());
  const lists = [data.same_address_checkout_ids, data.uncertain_checkout_ids, data.uncertain_cart_ids, data.undelivered_checkout_ids];
  return JSON.stringify([records.toSorted(), lists, merged]);
}

/** Shows the records of the person's export, which can differ from the results of the search. */
function Preview(/** @type {{ person: Person, Form: typeof EraseForm }} */ { person, Form }) {
  const { value: first, placeholder } = useLoad((signal) => find(person, signal));
  const [newer, setNewer] = useState(/** @type {Findings | undefined} */ (undefined));
  const shown = newer ?? first;
  if (!shown) return placeholder;

  const isCurrent = async () => {
    const now = await find(person);
    const isSame = summaryOf(now) === summaryOf(shown);
    if (!isSame) setNewer(now);
    return isSame;
  };
  return html`
    ${newer && html`<${ChangedNotice} key=${summaryOf(newer)} />`}
    ${shown.unsearched && html`<p class="callout warning" role="note" aria-label="Regions not searched">${shown.unsearched}</p>`}
    ${shown.merged && html`<p class="callout warning" role="note" aria-label="Merged into another id">${shown.merged}</p>`}
    <${Matches} key=${summaryOf(shown)} person=${person} data=${shown.data} Form=${Form} isCurrent=${isCurrent} />`;
}

/** It takes the focus, because the button that had it is replaced, and is far below in a long dialog. */
function ChangedNotice() {
  const notice = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => notice.current?.focus(), []);
  return html`<p class="callout warning" role="alert" tabindex="-1" ref=${notice}>The records have changed, so nothing was erased. Check them again.</p>`;
}

/** Names the ids that a customer was merged into, which keep copies of the customer's details. */
function mergedNotice(/** @type {Headers} */ headers) {
  const ids = headers.get('Cart-Merged-Into');
  if (!ids) return '';
  const names = ids.split(', ').map((id) => `“${inline(decodeURIComponent(id))}”`).join(', ');
  return `This id was merged into ${names}. The email, addresses and lines that the merge copied are neither exported nor erased. ` +
    'To cover the person, search for each id that is theirs, and repeat this there.';
}

/** @typedef {{ person: Person, data: PersonalData, isCurrent: () => Promise<boolean> }} FormProps `isCurrent` reads the data again */

function Matches(/** @type {FormProps & { Form: typeof EraseForm }} */ { person, data, isCurrent, Form }) {
  const { carts, checkouts, events = [] } = data;
  if (carts.length + checkouts.length + events.length === 0) {
    if (countUncertain(data) > 0) return html`<${Uncertain} data=${data} />`;
    return html`<p>Nothing belongs to this ${person.kind}. A cart that was merged at a login is exported and erased with its customer.</p>`;
  }
  const emails = new Set([...carts, ...checkouts].flatMap(({ email }) => email?.toLowerCase() ?? []));
  const hasSeveralEmails = person.kind === 'customer' && emails.size > 1;
  const rowOf = (/** @type {'cart' | 'checkout'} */ view, /** @type {Cart | Checkout} */ record) => ({
    Record: link(view, record.id, capital(view)),
    Name: nameOn(record),
    ...(person.kind === 'customer' && { Email: text(record.email) }),
    Created: time(record.created_at),
  });
  const rows = [
    ...carts.map((cart) => ({ ...rowOf('cart', cart), State: status(cart.state) })),
    ...checkouts.map((checkout) => ({ ...rowOf('checkout', checkout), State: checkoutStatus(checkout) })),
  ];
  return html`
    <p><strong>${text(person.name)}</strong> has ${counted(carts.length, 'cart')} and ${counted(checkouts.length, 'checkout')}.</p>
    ${hasSeveralEmails && html`<p class="callout warning" role="note">This customer has used ${emails.size} emails. One may be another person’s, as on a gift.</p>`}
    <${Table} rows=${rows} />
    <p class="hint">Emails are not verified. Check that these all belong to the person who asked.</p>
    <${SameAddress} ids=${data.same_address_checkout_ids} />
    <${Uncertain} data=${data} />
    <${Form} person=${person} data=${data} isCurrent=${isCurrent} />`;
}

const countUncertain = (/** @type {PersonalData} */ data) => (data.uncertain_checkout_ids?.length ?? 0) + (data.uncertain_cart_ids?.length ?? 0);

const linkList = (/** @type {'cart' | 'checkout'} */ view, /** @type {string[]} */ ids = []) =>
  ids.map((id) => html`<li>${link(view, id, `${capital(view)} ${id}`)}</li>`);

/** Lists the checkouts that a guest's erasure covers, although her export does not. */
function SameAddress(/** @type {{ ids?: string[] }} */ { ids }) {
  if (!ids) return null;
  return html`
    <div class="callout" role="group" aria-label="Same address">
      <div>
        <p><strong>These unpaid checkouts have the guest’s address, but not the email.</strong> An erasure covers them, but an export does not.</p>
        <ul>${linkList('checkout', ids)}</ul>
      </div>
    </div>`;
}

/** Lists the records that are neither exported nor erased, because they may be another person's. */
function Uncertain(/** @type {{ data: PersonalData }} */ { data }) {
  if (countUncertain(data) === 0) return null;
  return html`
    <div class="callout" role="group" aria-label="Uncertain owner">
      <div>
        <p><strong>These may be another person’s.</strong> They are neither exported nor erased. Open each, and decide.</p>
        <ul>${linkList('checkout', data.uncertain_checkout_ids)}${linkList('cart', data.uncertain_cart_ids)}</ul>
      </div>
    </div>`;
}

function ExportForm(/** @type {{ person: Person, data: PersonalData }} */ { person, data }) {
  const download = () => {
    const anchor = document.createElement('a');
    anchor.href = URL.createObjectURL(new Blob([JSON.stringify(data, null, 2)], { type: 'application/json' }));
    anchor.download = `${person.kind}-export.json`;
    anchor.click();
    URL.revokeObjectURL(anchor.href);
    refresh(`The ${person.kind} was exported to ${anchor.download}.`);
  };
  return html`
    <p>The file includes the shop’s private metadata. Read it before you pass it on.</p>
    <button class="solid" onClick=${download}>Download the export</button>`;
}

function EraseForm(/** @type {FormProps} */ { person, data, isCurrent }) {
  const options = useRef(/** @type {HTMLInputElement | null} */ (null));
  const { run, busy, error } = useAction(async () => {
    if (!(await isCurrent())) return;

    const query = { ...person.query, ...optionsQuery(options.current) };
    const { headers } = await exchange('DELETE', person.path, { query });
    const kept = countUncertain(data) > 0 ? `, except for ${counted(countUncertain(data), 'uncertain record')}` : '';
    const withOptions = [...idsWithOptions(data.checkouts), ...(data.same_address_checkout_ids ?? [])];
    const unsearched = unsearchedNotice(headers);
    const notices = [
      unsearched ? `The erasure is incomplete. The records that were found are erased${kept}.` : `The ${person.kind} was erased${kept}.`,
      mergedNotice(headers),
      unsearched,
      'Remember to erase the copies in the shop’s other systems.',
      optionsNotice(query, headers, withOptions),
    ];
    refresh(notices.filter(Boolean).join(' '));
  });
  const isPaying = data.checkouts.some(({ payment }) => payment?.state === 'pending');
  return html`
    <form onSubmit=${run}>
      <p>The carts are deleted, and unpaid checkouts are canceled. Orders keep their lines and totals, but lose the email, addresses, note and metadata.</p>
      ${person.kind === 'customer' && html`<p>Close the customer’s account first, or the next login creates a new cart.</p>`}
      ${isPaying && html`<p class="callout warning">A payment is still pending. If it cannot be canceled and succeeds, its order will have no address.</p>`}
      ${data.undelivered_checkout_ids && html`
        <div class="callout warning" role="group" aria-label="Undelivered orders">
          <div>
            <p><strong>The shop has not received these paid orders.</strong> After the erasure, their webhooks arrive without an address.</p>
            <ul>${linkList('checkout', data.undelivered_checkout_ids)}</ul>
          </div>
        </div>`}
      <${OptionsChoice} box=${options} />
      <label class="choice"><input type="checkbox" required />I understand that this cannot be undone</label>
      <${Failure} error=${error} />
      <button class="primary" aria-disabled=${busy}>Erase the ${person.kind}</button>
    </form>`;
}
