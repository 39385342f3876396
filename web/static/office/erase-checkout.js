// @ts-check
// Erases one checkout, such as one whose owner a person's erasure found uncertain.
import { useRef, useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { exchange, request } from './api.js';
import { ErasureWarnings } from './checkout-tasks.js';
import { idsWithOptions, OptionsChoice, optionsNotice, optionsQuery } from './erase-options.js';
import { Failure, useAction } from './loading.js';
import { Dialog } from './parts.js';
import { refresh } from './route.js';

/** @import { Checkout } from '../vendor/cartd-client.js' */

export function EraseCheckout(/** @type {{ checkout: Checkout }} */ { checkout }) {
  const [isOpen, setOpen] = useState(false);
  return html`
    <button onClick=${() => setOpen(true)}>Erase…</button>
    ${isOpen && html`
      <${Dialog} title="Erase this checkout?" onClose=${() => setOpen(false)}>
        <${ErasureWarnings} checkout=${checkout}><${Confirmation} checkout=${checkout} /><//>
      <//>`}`;
}

/** Returns a text that changes if a checkout is being paid, or has been. */
const progressOf = (/** @type {Checkout} */ { state, payment }) => `${state === 'completed'} ${payment?.state === 'pending'}`;

function Confirmation(/** @type {{ checkout: Checkout }} */ { checkout }) {
  const { id } = checkout;
  const options = useRef(/** @type {HTMLInputElement | null} */ (null));
  const { run, busy, error } = useAction(async () => {
    if (progressOf(await request('GET', `/v1/checkouts/${id}`)) !== progressOf(checkout)) {
      return refresh('The checkout has changed, so nothing was erased. Check it again.');
    }

    const query = optionsQuery(options.current);
    const response = await exchange('POST', `/v1/checkouts/${id}/erase`, { query });
    const notice = optionsNotice(query, response.headers, idsWithOptions([await response.json()]));
    refresh(`The checkout was erased. ${notice}`.trim());
  });
  return html`
    <form onSubmit=${run}>
      <p>
        The checkout keeps its lines and total, but loses the email, addresses, note and metadata. If it is unpaid, it is canceled.
        Otherwise check first that the shop has the order.
      </p>
      <${OptionsChoice} box=${options} />
      <label class="choice"><input type="checkbox" required />I understand that this cannot be undone</label>
      <${Failure} error=${error} />
      <button class="primary" aria-disabled=${busy}>Erase the checkout</button>
    </form>`;
}
