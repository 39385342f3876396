// @ts-check
// Ends the pending payment attempt of an expired checkout. cartd has no result from the provider, so the agent has to look.
import { useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { hasStatus, request } from './api.js';
import { Failure, useAction } from './loading.js';
import { amount, Dialog, Facts, isReplaceable, text, time } from './parts.js';
import { refresh } from './route.js';

/** @import { Checkout } from '../vendor/cartd-client.js' */
/** @typedef {{ checkout: Checkout, payment: NonNullable<Checkout['payment']> }} Props */

export function StuckPayment(/** @type {Props} */ props) {
  const [isOpen, setOpen] = useState(false);
  const close = () => refresh(); // The payment may have ended while the agent was looking it up.
  const effect = isReplaceable(props.payment)
    ? 'The shopper can pay again if the shop’s payment endpoint cancels this payment.'
    : 'The shopper cannot pay again.';
  const stuck = html`
    <div class="callout warning">
      <p><strong>This payment is stuck.</strong> The checkout expired before a result arrived. ${effect}</p>
      <button class="primary" onClick=${() => setOpen(true)}>Resolve…</button>
    </div>`;
  const processing = html`
    <div class="callout">
      <p><strong>The provider is processing this payment.</strong> A direct debit takes days. cartd places the order once it is paid.</p>
      <button class="quiet" onClick=${() => setOpen(true)}>End it anyway…</button>
    </div>`;
  return html`
    ${props.payment.processing ? processing : stuck}
    ${isOpen && html`<${Dialog} title="End this payment?" onClose=${close}><${Confirmation} ...${props} /><//>`}`;
}

const outcomes = {
  canceled: 'It was canceled, or was never created',
  succeeded: 'It succeeded',
  unknown: 'It is still open, or I cannot tell',
};

function Confirmation(/** @type {Props} */ { checkout, payment }) {
  const [outcome, setOutcome] = useState('');
  const { run, busy, error } = useAction(async () => {
    try {
      await request('POST', `/v1/checkouts/${checkout.id}/payments/${payment.attempt}/fail`);
      refresh('The payment was ended. The shopper can check out again.');
    } catch (error) {
      if (!hasStatus(error, 409)) throw error;
      refresh(`The payment was not ended. ${/** @type {Error} */ (error).message}`);
    }
  });
  const facts = {
    Reference: payment.reference ? html`<code>${text(payment.reference)}</code>` : 'None was saved',
    'Idempotency key': !payment.reference && html`<code>${payment.idempotency_key}</code>`,
    Amount: amount(checkout.total),
    Started: time(payment.started_at),
  };
  const effect = payment.managed
    ? 'cartd manages this payment, and keeps trying to cancel it there even after you end it here.'
    : 'Ending it here neither cancels nor refunds it there.';
  const remedy = payment.managed
    ? 'cartd completes the checkout once the shop’s payment endpoint reports the payment. Ask the shop’s developers to check that endpoint.'
    : 'Only the shop’s back end, with a storefront key, can complete the checkout. Ask its developers to do so within 7 days of the expiry.';
  return html`
    <p>First look up the payment at your payment provider. ${effect}</p>
    <${Facts} facts=${facts} />
    <fieldset>
      <legend>What does the provider show?</legend>
      ${Object.entries(outcomes).map(([name, label]) => html`
        <label class="choice"><input type="radio" name="outcome" onChange=${() => setOutcome(name)} />${label}</label>`)}
    </fieldset>
    ${outcome === 'succeeded' && html`
      <div class="callout warning" role="alert">
        <p><strong>Do not end it.</strong> The shopper has paid, and could be charged twice.</p>
        <p>${remedy}</p>
      </div>`}
    ${outcome === 'unknown' && html`
      <div class="callout warning" role="alert">
        <p><strong>Do not end it yet.</strong> Cancel it at the provider first, or wait for its result.</p>
      </div>`}
    <${Failure} error=${error} />
    <button class="primary" disabled=${outcome !== 'canceled'} aria-disabled=${busy} onClick=${run}>End the payment</button>`;
}
