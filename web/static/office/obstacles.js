// @ts-check
// What stands in the way of ordering a cart.
import { useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { capital } from '../lib/format.js';
import { request } from './api.js';
import { PendingPayments } from './limits.js';
import { useLoad } from './loading.js';
import { amount, isStuck, link, text, time } from './parts.js';

/** @import { Cart, Checkout, components } from '../vendor/cartd-client.js' */
/** @typedef {components['schemas']['Message']} Message */

/** @returns {Promise<components['schemas']['Obstacles']>} */
const loadObstacles = (/** @type {string} */ id, /** @type {AbortSignal} */ signal) => request('GET', `/v1/carts/${id}/obstacles`, { signal });

export function Obstacles(/** @type {{ cart: Cart }} */ { cart }) {
  const { value, placeholder } = useLoad((signal) => loadObstacles(cart.id, signal));
  if (!value) return placeholder;

  const errors = value.messages.filter(({ severity }) => severity === 'error');
  const notes = value.messages.filter(({ severity }) => severity !== 'error');
  const show = (/** @type {Message} */ message) => (message.code === 'payment_in_progress'
    ? value.pending_checkouts.map((checkout) => html`<${OwnPayment} checkout=${checkout} />`)
    : html`<${Obstacle} message=${message} cart=${cart} />`);
  return html`
    ${errors.length === 0 && html`<p class="callout">Nothing stands in the way of an order.</p>`}
    ${[...errors, ...notes].map(show)}`;
}

function OwnPayment(/** @type {{ checkout: Checkout }} */ { checkout }) {
  const stuck = isStuck(checkout);
  return html`
    <div class="callout warning">
      <p>
        <strong>${stuck ? 'A payment is stuck' : 'A payment is pending'}, so no other can start.</strong>${' '}
        It is for ${amount(checkout.total)}, and started on ${time(checkout.payment?.started_at)}.
      </p>
      ${link('checkout', checkout.id, stuck ? 'Resolve it' : 'Show it')}
    </div>`;
}

function Obstacle(/** @type {{ message: Message, cart: Cart }} */ { message, cart }) {
  const [isOpen, setOpen] = useState(false);
  const line = cart.line_items.find(({ id }) => id === message.line_item_id);
  const subject = message.discount_code ? `Code ${message.discount_code}` : line?.title || line?.sku;
  const heldSKU = message.payments_pending && !message.discount_code && line?.sku;
  return html`
    <div class=${message.severity === 'error' ? 'callout warning' : 'callout'}>
      <p>${subject && html`<strong>${text(subject)}:</strong> `}${text(sentenceOf(message))}${figuresOf(message)}</p>
      ${heldSKU && html`<button onClick=${() => setOpen(true)}>Show the payments</button>`}
    </div>
    ${isOpen && html`<${PendingPayments} sku=${heldSKU} onClose=${() => setOpen(false)} />`}`;
}

/** Returns the text that a shopper would get, as a sentence. A shop's message may have only a code. */
function sentenceOf(/** @type {Message} */ { code, detail }) {
  const sentence = capital(detail || code);
  return /[.!?]$/.test(sentence) ? sentence : `${sentence}.`;
}

function figuresOf(/** @type {Message} */ { was, now, available }) {
  if (was && now) return ` It was ${amount(was)}, and is now ${amount(now)}.`;
  return available ? ` Units left: ${available}.` : '';
}
