// @ts-check
// One checkout, with its total, payments and holds.
import { html } from '../vendor/html.js';
import { Sums } from '../cart/quote.js';
import { inline } from '../lib/format.js';
import { session } from './api.js';
import { refundState, TaskNotice, useTasks } from './checkout-tasks.js';
import { lineRow, Metadata, Shopper } from './contents.js';
import { EraseCheckout } from './erase-checkout.js';
import { useRecord } from './loading.js';
import { amount, Facts, Heading, isOverdue, link, Section, status, text, time, wasNotCreated } from './parts.js';
import { StuckPayment } from './stuck-payment.js';
import { Table } from './tables.js';

/** @import { Checkout } from '../vendor/cartd-client.js' */
/** @import { Task } from './checkout-tasks.js' */
/** @import { Payment } from './parts.js' */

export function CheckoutView(/** @type {{ id: string }} */ { id }) {
  const { value, placeholder } = useRecord('checkout', `/v1/checkouts/${id}`);
  const order = value?.order_id;
  return html`
    <${Heading} title=${order ? `Order ${inline(order)}` : 'Checkout'} about=${html`${order && 'Checkout '}<code>${id}</code>`}>
      ${value && session.value?.isAdmin && html`<${EraseCheckout} checkout=${value} />`}
    <//>
    ${value ? html`<${Details} checkout=${value} />` : placeholder}`;
}

function Details(/** @type {{ checkout: Checkout }} */ { checkout }) {
  const { value, error, placeholder } = useTasks(checkout);
  const tasks = value ?? [];
  const checksDelivery = !value && !error && checkout.state === 'completed';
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
    ${error && placeholder}
    ${checksDelivery && html`<p class="callout hint">Checking whether the shop has received this order…</p>`}
    ${tasks.map((task) => html`<${TaskNotice} task=${task} />`)}
    ${isOverdue(checkout) && html`<${StuckPayment} checkout=${checkout} payment=${checkout.payment} />`}
    <div class="record">
      <div>
        <${Section} title="Lines">
          <${Table} rows=${checkout.line_items.map(lineRow)} />
          <${Sums} subtotal=${checkout.subtotal} adjustments=${checkout.adjustments ?? []} />
          <dl class="sums grand"><div><dt>Total</dt><dd>${amount(checkout.total)}</dd></div></dl>
        <//>
        <${Section} title="Payments"><${Payments} checkout=${checkout} tasks=${tasks} /><//>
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

/** The API reports an attempt that has ended as failed, even if its payment was never created, or took money afterward. */
function stateOf(/** @type {Payment} */ payment) {
  if (payment.processing) return 'processing';
  return wasNotCreated(payment) ? 'not created' : payment.state;
}

function Payments(/** @type {{ checkout: Checkout, tasks: Task[] }} */ { checkout, tasks }) {
  const { payment, other_payments: others = [] } = checkout;
  if (!payment) return html`<p class="hint">No payment attempt was started.</p>`;

  const newestFirst = [payment, ...others].sort((a, b) => b.attempt - a.attempt);
  const rows = newestFirst.map((each) => ({
    Attempt: each.managed ? `${each.attempt} (managed)` : each.attempt,
    Reference: html`<code>${text(each.reference)}</code>`,
    Started: time(each.started_at),
    State: status(refundState(tasks, each.attempt) ?? stateOf(each)),
  }));
  const isPaying = checkout.state === 'open' && payment.state === 'pending' && !payment.processing;
  const hasManaged = newestFirst.some(({ managed }) => managed);
  return html`
    <${Table} rows=${rows} />
    ${wasNotCreated(payment) && html`<p class="hint">The shop’s payment endpoint failed or refused, so the shopper never reached the provider’s page.</p>`}
    ${hasManaged && html`<p class="hint">cartd completes, cancels or refunds a managed payment by itself.</p>`}
    ${isPaying && html`<p class="hint">The shopper may still be paying. You can end this payment after ${time(checkout.expires_at)}.</p>`}`;
}
