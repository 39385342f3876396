// @ts-check
// The shop on one node: what there is, and the cart beside it.
import { useEffect, useLayoutEffect, useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { useSignal } from '../vendor/signals.js';
import { currency, picture, products, shop } from '../lib/catalogue.js';
import { money } from '../lib/format.js';
import { Lines, Total } from '../lib/lines.js';
import { Replica } from '../lib/replica.js';
import { storefrontCart, take } from '../lib/shopper.js';

/** @import { Product } from '../lib/catalogue.js' */

export function Storefront() {
  const [replica, setReplica] = useState(/** @type {Replica | null} */ (null));
  useEffect(() => void storefrontCart().then((options) => setReplica(new Replica(options))), []);
  useEffect(() => replica?.follow(), [replica]);
  const key = replica?.key.value;
  useLayoutEffect(() => void (key?.token && take(key)), [key?.id]); // the cart of a link has no token, and is only visited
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
        ${count === 0 && html`<p class="empty">Nothing in it yet.</p>`}
        ${replica && html`<${Lines} replica=${replica} /><${Total} replica=${replica} />`}
      </section>
      <a class="to-cart" href="#cart">Your cart <strong>${count}</strong></a>
    </div>`;
}

/** A product, with its options to choose from. */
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
