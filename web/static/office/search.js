// @ts-check
// The search box and its results.
import { html } from '../vendor/html.js';
import { hasStatus, list, request, session } from './api.js';
import { useLoad } from './loading.js';
import { Heading, Section, text } from './parts.js';
import { peopleIn, PersonCard } from './person.js';
import { isID, refresh, search } from './route.js';
import { cartRow, checkoutRow, Table } from './tables.js';

/** @import { Cart, Checkout } from '../vendor/cartd-client.js' */
/** @import { Query } from './api.js' */

export function SearchBox(/** @type {{ query: string }} */ { query }) {
  const submit = (/** @type {SubmitEvent & { currentTarget: HTMLFormElement }} */ event) => {
    event.preventDefault();
    const entered = String(new FormData(event.currentTarget).get('query')).trim();
    if (entered) search(entered);
  };
  return html`
    <form class="search" role="search" onSubmit=${submit}>
      <label for="query">Email, payment reference, or the id of a customer, cart, checkout or order</label>
      <input class="field" id="query" name="query" type="search" defaultValue=${query} maxlength="1024" required
        autocomplete="off" autocapitalize="none" spellcheck=${false} />
      <button class="solid">Search</button>
    </form>`;
}

/**
 * Returns the distinct results of several lookups, newest first, and the messages of those that failed.
 * @template {Cart | Checkout} T
 * @param {Promise<T[]>[]} lookups
 */
async function combine(lookups) {
  /** @type {Map<string, T>} */
  const byID = new Map();
  /** @type {string[]} */
  const failures = [];
  for (const result of await Promise.allSettled(lookups)) {
    if (result.status === 'fulfilled') {
      for (const item of result.value) byID.set(item.id, item);
    } else if (!hasStatus(result.reason, 404, 422)) { // These mean that the query is not an id of that kind.
      failures.push(result.reason.message);
    }
  }
  const items = [...byID.values()].sort((a, b) => Date.parse(b.created_at) - Date.parse(a.created_at));
  return { items, failures };
}

/** Returns the email addresses to look up. Chromium's email fields submit a domain such as straße.example as strasse.example. */
function emailsFor(/** @type {string} */ query) {
  if (!query.includes('@')) return [];
  const converted = query.replace(/[^@]*$/, (domain) => domain.replaceAll('ß', 'ss').replaceAll('ς', 'σ').replace(/[\u200c\u200d]/g, ''));
  return new Set([query, converted]);
}

/** Tries every meaning that the query can have, because references and the ids of customers and orders can be any text. */
async function find(/** @type {string} */ query, /** @type {AbortSignal} */ signal) {
  /** @type {string[]} */
  const notices = [];
  const cartsWith = async (/** @type {Query} */ filter) => {
    const { items, unsearched } = await list('carts', filter, { signal });
    if (unsearched) notices.push(unsearched);
    return items;
  };
  const checkoutsWith = async (/** @type {Query} */ filter) => (await list('checkouts', filter, { signal })).items;
  const cartLookups = [cartsWith({ customer_id: query })];
  const checkoutLookups = [checkoutsWith({ customer_id: query }), checkoutsWith({ payment_reference: query })];
  // The API's filter is exact, but shoppers quote their order's number in any case.
  for (const order_id of new Set([query, query.toUpperCase(), query.toLowerCase()])) checkoutLookups.push(checkoutsWith({ order_id }));
  for (const email of emailsFor(query)) {
    cartLookups.push(cartsWith({ email }));
    checkoutLookups.push(checkoutsWith({ email }));
  }
  if (isID(query)) {
    cartLookups.push(request('GET', `/v1/carts/${query}/explanation`, { signal }).then(({ cart }) => [cart]));
    checkoutLookups.push(request('GET', `/v1/checkouts/${query}`, { signal }).then((checkout) => [checkout]));
    checkoutLookups.push(checkoutsWith({ cart_id: query }));
  }
  const [carts, checkouts] = await Promise.all([combine(cartLookups), combine(checkoutLookups)]);
  const failures = new Set([...carts.failures, ...checkouts.failures, ...notices]);
  return { carts: carts.items, checkouts: checkouts.items, failures: [...failures] };
}

export function SearchResults(/** @type {{ query: string }} */ { query }) {
  const { value, placeholder } = useLoad((signal) => find(query, signal));
  return html`
    <${Heading} title="Search results" about=${text(query)} />
    ${value ? html`<${Matches} ...${value} />` : placeholder}`;
}

function Matches(/** @type {{ carts: Cart[], checkouts: Checkout[], failures: string[] }} */ { carts, checkouts, failures }) {
  if (carts.length + checkouts.length + failures.length === 0) {
    return html`<p class="nothing">Nothing found. A search needs the whole email, reference or id.</p>`;
  }
  const people = peopleIn([...carts, ...checkouts]);
  return html`
    ${failures.length > 0 && html`
      <div class="callout warning">
        <p role="alert"><strong>The results are incomplete.</strong> ${failures.join(' ')}</p>
        <button onClick=${() => refresh()}>Try again</button>
      </div>`}
    ${checkouts.length > 0 && html`<${Section} title="Checkouts"><${Table} rows=${checkouts.map(checkoutRow)} /><//>`}
    ${carts.length > 0 && html`<${Section} title="Carts"><${Table} rows=${carts.map(cartRow)} /><//>`}
    ${people.length > 0 && html`
      <${Section} title="Personal data">
        ${session.value?.isAdmin
          ? people.map((person) => html`<${PersonCard} person=${person} />`)
          : html`<p class="hint">Exporting or erasing a person needs a key with the admin scope.</p>`}
      <//>`}`;
}
