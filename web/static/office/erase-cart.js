// @ts-check
// Erases one guest cart, such as one whose owner a person's erasure found uncertain.
import { useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { pause } from '../lib/wait.js';
import { hasStatus, list, request } from './api.js';
import { CartCheckouts } from './cart-checkouts.js';
import { Failure, useAction } from './loading.js';
import { Dialog, link, text } from './parts.js';
import { refresh, search } from './route.js';

/** @import { Cart } from '../vendor/cartd-client.js' */

export function EraseCart(/** @type {{ cart: Cart }} */ { cart }) {
  const [isOpen, setOpen] = useState(false);
  return html`
    <button onClick=${() => setOpen(true)}>Erase…</button>
    ${isOpen && html`<${Dialog} title="Erase this cart?" onClose=${() => setOpen(false)}><${Contents} cart=${cart} /><//>`}`;
}

/** The API only empties a customer's cart, and does not erase a merged one, so those lead to the customer. */
function Contents(/** @type {{ cart: Cart }} */ { cart }) {
  const { id, customer_id: customer, merged_into: into } = cart;
  if (into) return html`<p>This cart was merged into ${link('cart', into, 'a customer’s cart')}, and is erased with that customer.</p>`;
  if (!customer) return html`<${Confirmation} id=${id} />`;
  return html`
    <p>This cart belongs to the customer <strong>${text(customer)}</strong>, and is erased with that customer.</p>
    <button class="solid" onClick=${() => search(customer)}>Show the customer</button>`;
}

/** How long to wait for the erasure of a cart's checkouts, in ms. It follows that of the cart by about a second. */
const checkoutsTimeout = 6000;

/** Waits until a cart's checkouts are erased, and reports whether all are. It does not wait for those that can still be paid. */
async function checkoutsErased(/** @type {string} */ cart_id) {
  for (const deadline = performance.now() + checkoutsTimeout; performance.now() < deadline; await pause(300)) {
    const { items } = await list('checkouts', { cart_id }, {});
    const rest = items.filter(({ erased }) => !erased);
    if (rest.length === 0) return true;
    if (rest.every(({ state, payment }) => state === 'open' || payment?.state === 'pending')) break;
  }
  return false;
}

function Confirmation(/** @type {{ id: string }} */ { id }) {
  const { run, busy, error } = useAction(async () => {
    await request('DELETE', `/v1/carts/${id}`).catch((error) => {
      if (!hasStatus(error, 404)) throw error; // A repeated erasure returns 404.
    });
    const isComplete = await checkoutsErased(id).catch(() => false);
    const rest = isComplete ? '' : 'Its checkouts keep their personal data until none can be paid and the shop has received the orders.';
    refresh(`The cart was erased. ${rest}`.trim());
  });
  return html`
    <form onSubmit=${run}>
      <p>
        The cart is deleted, and all of its checkouts lose their email, addresses, note and metadata. They keep their line options.
        Check that none of them is another person’s.
      </p>
      <${CartCheckouts} cartID=${id} />
      <label class="choice"><input type="checkbox" required />I understand that this cannot be undone</label>
      <${Failure} error=${error} />
      <button class="primary" aria-disabled=${busy}>Erase the cart</button>
    </form>`;
}
