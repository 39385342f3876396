// @ts-check
// One checkout, with its total, payments and holds.
import { html } from '../vendor/html.js';
import { Sums } from '../cart/quote.js';
import { inline } from '../lib/format.js';
import { request, session } from './api.js';
import { lineRow, Metadata, Shopper } from './contents.js';
import { EraseCheckout } from './erase-checkout.js';
import { useLoad } from './loading.js';
import { amount, Facts, Heading, isOverdue, link, Section, status, text, time } from './parts.js';
import { StuckPayment } from './stuck-payment.js';
import { Table } from './tables.js';

/** @import { Checkout } from '../vendor/cartd-client.js' */

export function CheckoutView(/** @type {{ id: string }} */ { id }) {
  const { value, placeholder } = useLoad((signal) => request('GET', `/v1/checkouts/${id}`, { signal }));
  const order = value?.order_id;
  return html`
    <${Heading} title=${order ? `Order ${inline(order)}` : 'Checkout'} about=${html`${order && 'Checkout '}<code>${id}</code>`}>
      ${value && session.value?.isAdmin && html`<${EraseCheckout} id=${id} />`}
    <//>
    ${value ? html`<${Details} checkout=${value} />` : placeholder}`;
}

function Details(/** @type {{ checkout: Checkout }} */ { checkout }) {
  const facts = {
    State: status(checkout.state),
    Order: text(checkout.order_id),
    Cart: link('cart', checkout.cart_id),
    'Sold by': link('checkout', checkout.sold_by),
    Opened: time(checkout.created_at),
    Completed: time(checkout.completed_at),
    Expiry: !checkout.completed_at && time(checkout.expires_at),
  };
  const holds = checkout.holds?.map(({ key, quantity, limit }) => ({ Key: text(key) || 'Erased', Quantity: quantity, Limit: limit }));
  return html`
    ${isOverdue(checkout) && html`<${StuckPayment} checkout=${checkout} payment=${checkout.payment} />`}
    <div class="record">
      <div>
        <${Section} title="Lines">
          <${Table} rows=${checkout.line_items.map(lineRow)} />
          <${Sums} subtotal=${checkout.subtotal} adjustments=${checkout.adjustments ?? []} />
          <dl class="sums grand"><div><dt>Total</dt><dd>${amount(checkout.total)}</dd></div></dl>
        <//>
        <${Section} title="Payments"><${Payments} checkout=${checkout} /><//>
        ${holds && html`<${Section} title="Holds"><${Table} rows=${holds} /><//>`}
      </div>
      <div class="side">
        <${Section} title="Summary"><${Facts} facts=${facts} /><//>
        <${Shopper} record=${checkout} />
        <${Metadata} title="Metadata" pairs=${checkout.metadata} />
        <${Metadata} title="Private metadata" pairs=${checkout.private_metadata} />
      </div>
    </div>`;
}

function Payments(/** @type {{ checkout: Checkout }} */ { checkout }) {
  const { payment, other_payments: others = [] } = checkout;
  if (!payment) return html`<p class="hint">No payment attempt was started.</p>`;

  const newestFirst = [payment, ...others].sort((a, b) => b.attempt - a.attempt);
  const rows = newestFirst.map(({ attempt, reference, started_at, state, managed, processing }) => ({
    Attempt: managed ? `${attempt} (managed)` : attempt,
    Reference: html`<code>${text(reference)}</code>`,
    Started: time(started_at),
    State: status(processing ? 'processing' : state),
  }));
  const isPaying = checkout.state === 'open' && payment.state === 'pending' && !payment.processing;
  const hasManaged = newestFirst.some(({ managed }) => managed);
  return html`
    <${Table} rows=${rows} />
    ${hasManaged && html`<p class="hint">cartd completes, cancels or refunds a managed payment by itself. If it withholds a refund, the first page says so.</p>`}
    ${isPaying && html`<p class="hint">The shopper may still be paying. You can end this payment after ${time(checkout.expires_at)}.</p>`}`;
}
