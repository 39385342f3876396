// @ts-check
// A stand-in for a payment provider's page, shown for `?checkout=<id>`. Leaving it does not cancel the checkout,
// because another tab may be paying for it.
import { useEffect, useRef, useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { money } from '../lib/format.js';
import { go, to } from '../lib/page.js';
import { Thumb, Title } from './lines.js';
import { lineOf } from './replica.js';

/** @import { Checkout } from '../vendor/cartd-client.js' */
/** @import { Replica } from './replica.js' */
/** @import { Till } from './till.js' */

const leave = () => go(to('/', { checkout: null }), true);

export function Payment(/** @type {{ id: string, replica: Replica, till: Till }} */ { id, replica, till }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const [checkout, setCheckout] = useState(/** @type {Checkout | null} */ (null));
  useEffect(() => {
    replica.client.then((client) => client.readCheckout(id)).then(setCheckout, (error) => {
      replica.errorMessage.value = error.message;
      leave();
    });
  }, [id]);
  useEffect(() => dialog.current?.showModal(), [checkout]);
  if (!checkout) return null;

  const close = () => dialog.current?.close();
  const pay = () => {
    close(); // Close first, or screen readers would not announce the outcome.
    void till.complete(checkout);
  };
  return html`
    <dialog class="payment" ref=${dialog} aria-labelledby="payment" onClose=${leave}>
      <h2 id="payment">Payment</h2>
      <p>No money moves here. Until you pay, your cart stays.</p>
      <ul>
        ${checkout.line_items.map((item) => html`
          <li class="line" key=${item.id}>
            <${Thumb} line=${lineOf(item)} />
            <span class="about"><${Title} line=${lineOf(item)} /></span>
            <span>${item.quantity}${item.unit_price && ` × ${money(item.unit_price.amount, item.unit_price.currency)}`}</span>
          </li>`)}
      </ul>
      <div class="total">
        <button onClick=${close}>Back to the cart</button>
        <button class="buy" onClick=${pay}>Pay ${money(checkout.subtotal.amount, checkout.subtotal.currency)}</button>
      </div>
    </dialog>`;
}
