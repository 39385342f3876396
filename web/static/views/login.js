// @ts-check
// The login view. Each region starts with a guest cart, and the carts merge as the shopper logs in.
import { useEffect, useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { regionCount, state } from '../lib/demo.js';
import { findVisit, keep } from '../shop/carts.js';
import { Customer } from '../shop/customer.js';
import { Floor } from '../shop/floor.js';
import { Headline } from '../shop/headline.js';
import { LoginReceipt } from '../shop/origins.js';

export function Login() {
  const count = regionCount.value;
  const [customer, setCustomer] = useState(/** @type {Customer | null} */ (null));
  useEffect(() => {
    if (count && !customer) void findVisit().then((visit) => setCustomer(new Customer(state.value?.regions ?? [], visit)));
  }, [count, customer]);
  const startOver = () => {
    keep(null);
    setCustomer(null);
  };
  const device = customer?.latest.value;
  const lead = html`
    She has shopped as a guest, on a device in each region. Log her in on each, with a region cut off if you like. Then buy everywhere at once. <button class="link" onClick=${startOver}>Start over</button>`;
  return html`
    <div class="shop" style=${{ '--columns': count || 3 }}>
      <${Headline} columns=${customer?.columns ?? null} title="Mia logs in, and buys" lead=${lead} />
      ${customer && html`
        <${Floor} columns=${customer.columns} customer=${customer}>
          ${device && html`<${LoginReceipt} key=${device.name} customer=${customer} device=${device} />`}
        <//>`}
    </div>`;
}
