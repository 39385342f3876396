// @ts-check
// The search box and its results.
import { html } from '../vendor/html.js';
import { hasStatus, list, request, session } from './api.js';
import { useLoad } from './loading.js';
import { Heading, link, Section, text } from './parts.js';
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

/** Returns an email as Chromium's email fields submit it: straße.example becomes strasse.example, which is another domain. */
const transitionalForm = (/** @type {string} */ query) =>
  query.replace(/@[^@]*$/, (domain) => domain.replaceAll('ß', 'ss').replaceAll('ς', 'σ').replace(/[\u200c\u200d]/g, ''));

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
  if (query.includes('@')) {
    cartLookups.push(cartsWith({ email: query }));
    checkoutLookups.push(checkoutsWith({ email: query }));
  }
  if (isID(query)) {
    cartLookups.push(request('GET', `/v1/carts/${query}/explanation`, { signal }).then(({ cart }) => [cart]));
    checkoutLookups.push(request('GET', `/v1/checkouts/${query}`, { signal }).then((checkout) => [checkout]));
    checkoutLookups.push(checkoutsWith({ cart_id: query }));
  }
  const email = transitionalForm(query);
  /** @type {Promise<(Cart | Checkout)[]>[]} */
  const similarLookups = email === query ? [] : [cartsWith({ email }), checkoutsWith({ email })];
  const [carts, checkouts, similar] = await Promise.all([combine(cartLookups), combine(checkoutLookups), combine(similarLookups)]);
  const failures = new Set([...carts.failures, ...checkouts.failures, ...similar.failures, ...notices]);
  const certain = new Set([...carts.items, ...checkouts.items].map(({ id }) => id));
  const uncertain = similar.items.filter(({ id }) => !certain.has(id));
  return { carts: carts.items, checkouts: checkouts.items, uncertain, failures: [...failures] };
}

export function SearchResults(/** @type {{ query: string }} */ { query }) {
  const { value, placeholder } = useLoad((signal) => find(query, signal));
  return html`
    <${Heading} title="Search results" about=${text(query)} />
    ${value ? html`<${Matches} query=${query} ...${value} />` : placeholder}`;
}

/** Lists the records of an email's transitional form. They get no card for an export or erasure. */
function UncertainMatches(/** @type {{ query: string, records: (Cart | Checkout)[] }} */ { query, records }) {
  const item = (/** @type {Cart | Checkout} */ record) => ('cart_id' in record
    ? html`<li>Checkout ${link('checkout', record.id, record.order_id)}</li>`
    : html`<li>Cart ${link('cart', record.id)}</li>`);
  return html`
    <${Section} title="Uncertain matches">
      <p class="callout">
        <span><strong>These may be another person’s.</strong> They have the email ${text(transitionalForm(query))}, which some browsers save instead.</span>
      </p>
      <ul>${records.map(item)}</ul>
    <//>`;
}

/** @param {{ query: string, carts: Cart[], checkouts: Checkout[], uncertain: (Cart | Checkout)[], failures: string[] }} props */
function Matches({ query, carts, checkouts, uncertain, failures }) {
  if (carts.length + checkouts.length + uncertain.length + failures.length === 0) {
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
    ${uncertain.length > 0 && html`<${UncertainMatches} query=${query} records=${uncertain} />`}
    ${people.length > 0 && html`
      <${Section} title="Personal data">
        ${session.value?.isAdmin
          ? people.map((person) => html`<${PersonCard} person=${person} />`)
          : html`<p class="hint">Exporting or erasing a person needs a key with the admin scope.</p>`}
      <//>`}`;
}
