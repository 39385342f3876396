// @ts-check
// The shop of a single node: the products, with the cart beside them.
import { useEffect, useLayoutEffect, useMemo, useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { useSignal } from '../vendor/signals.js';
import { Account, closeWelcome, customer, session, Welcome } from '../cart/account.js';
import { Aside } from '../cart/aside.js';
import { Item } from '../cart/lines.js';
import { Outcome } from '../cart/outcome.js';
import { Payment } from '../cart/payment.js';
import { Replica } from '../cart/replica.js';
import { storefrontCart, take } from '../cart/shopper.js';
import { Till } from '../cart/till.js';
import { Total } from '../cart/total.js';
import { trusted } from '../lib/api.js';
import { currency, picture, products, shop } from '../lib/catalog.js';
import { money } from '../lib/format.js';
import { address, go, to } from '../lib/page.js';

/** @import { Product } from '../lib/catalog.js' */

/** Opens the cart. Login is enabled only for the browser's own cart, not for one opened from a link. */
async function open() {
  const options = await storefrontCart();
  const own = options.currency !== undefined;
  return { own, replica: new Replica({ ...options, ...(own && session) }) };
}

export function Storefront() {
  const [{ own, replica }, setCart] = useState({ own: false, replica: /** @type {Replica | null} */ (null) });
  useEffect(() => void open().then(setCart), []);
  useEffect(() => replica?.follow(), [replica]);
  const key = replica?.key.value;
  useLayoutEffect(() => {
    if (key?.token) take(key);
    else if (key && own) go(to('/', { cart: null }), true); // A customer cart is found by the customer's name instead.
  }, [key?.id]);
  const count = replica?.lines.value?.reduce((sum, { quantity }) => sum + quantity, 0) ?? 0;
  return html`
    <div class="storefront">
      <section aria-labelledby="shop">
        <h1 id="shop">${shop}</h1>
        <p class="lead">A small shop on this node of cartd. Open it in a second tab: both show one cart.</p>
        <ul class="products">
          ${products.map((product) => html`<${Offer} key=${product.sku} product=${product} replica=${replica} />`)}
        </ul>
      </section>
      <section class="basket region" id="cart" aria-labelledby="basket">
        <h2 id="basket">Your cart</h2>
        ${replica && own && trusted && html`<${Account} replica=${replica} />`}
        ${replica && html`<${Basket} key=${customer.value} replica=${replica} owner=${own ? customer.value : ''} />`}
      </section>
      <a class="to-cart" href="#cart">Your cart <strong>${count}</strong></a>
    </div>`;
}

/** The cart panel. It offers "Buy" only with --dev, because otherwise a page may not complete a checkout. */
function Basket(/** @type {{ replica: Replica, owner: string }} */ { replica, owner }) {
  const till = useMemo(() => new Till(replica, () => ''), []);
  const aside = useMemo(() => (owner ? new Aside(replica, owner) : undefined), []);
  const lines = replica.lines.value ?? [];
  const checkout = trusted && address.value.searchParams.get('checkout');
  const buy = () => {
    closeWelcome();
    void till.open(({ id }) => go(to('/', { checkout: id })));
  };
  return html`
    <div aria-live="polite">${aside && html`<${Welcome} replica=${replica} aside=${aside} />`}</div>
    <${Outcome} till=${till} />
    ${lines.length === 0 && html`<p class="empty">Nothing in it yet.</p>`}
    <ul>${lines.map((line) => html`<${Item} key=${line.key} replica=${replica} line=${line} />`)}</ul>
    <${Total} replica=${replica} till=${till} aside=${aside} buy=${trusted ? buy : undefined} />
    ${checkout && html`<${Payment} key=${checkout} id=${checkout} replica=${replica} till=${till} />`}`;
}

/** A product card with its option selectors. */
function Offer(/** @type {{ product: Product, replica: Replica | null }} */ { product, replica }) {
  const chosen = useSignal(/** @type {Record<string, string>} */ ({}));
  return html`
    <li>
      ${picture(product, chosen.value)}
      <h2>${product.title}</h2>
      <p>${money(product.price, currency)}</p>
      <div>
        ${Object.entries(product.options).map(([name, values]) => html`
          <select key=${name} aria-label=${`${name} of ${product.title}`} onChange=${(/** @type {Event & { currentTarget: HTMLSelectElement }} */ event) => void (chosen.value = { ...chosen.value, [name]: event.currentTarget.value })}>
            ${values.map((value) => html`<option>${value}</option>`)}
          </select>`)}
        <button aria-label=${`Add ${product.title}`} disabled=${!replica} onClick=${() => replica?.add(product, chosen.value)}>Add</button>
      </div>
    </li>`;
}
