// @ts-check
// What stands in the way of ordering a cart.
import { useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { capital } from '../lib/format.js';
import { request } from './api.js';
import { PendingPayments } from './limits.js';
import { useLoad } from './loading.js';
import { amount, isReplaceable, isStuck, link, text, time } from './parts.js';
import { isSaved, savedMark } from './saved.js';

/** @import { Cart, Checkout, components } from '../vendor/cartd-client.js' */
/** @typedef {components['schemas']['Message']} Message */

/** @returns {Promise<components['schemas']['Obstacles']>} */
const loadObstacles = (/** @type {string} */ id, /** @type {AbortSignal} */ signal) =>
  request('GET', `/v1/carts/${id}/obstacles`, { signal, query: { skip_marked: savedMark } });

/** The API only warns of a payment that was not created, because its cause may have ended. Even so, it rules out an all-clear. */
const isObstacle = (/** @type {Message} */ { code, severity }) => severity === 'error' || code === 'payment_not_created';

export function Obstacles(/** @type {{ cart: Cart }} */ { cart }) {
  const { value, placeholder } = useLoad((signal) => loadObstacles(cart.id, signal));
  if (!value) return placeholder;

  const obstacles = value.messages.filter(isObstacle);
  const notes = value.messages.filter((message) => !isObstacle(message));
  const show = (/** @type {Message} */ message) => (message.code === 'payment_in_progress'
    ? value.pending_checkouts.map((checkout) => html`<${OwnPayment} checkout=${checkout} />`)
    : html`<${Obstacle} message=${message} cart=${cart} />`);
  return html`
    ${obstacles.length === 0 && html`<p class="callout">Nothing stands in the way of an order.</p>`}
    ${[...obstacles, ...notes].map(show)}`;
}

function OwnPayment(/** @type {{ checkout: Checkout }} */ { checkout }) {
  const stuck = isStuck(checkout);
  const replaceable = isReplaceable(checkout.payment);
  return html`
    <div class=${replaceable ? 'callout' : 'callout warning'}>
      <p>
        <strong>${stuck ? 'A payment is stuck' : 'A payment is pending'}, ${replaceable ? 'but the shopper’s next one replaces it' : 'so no other can start'}.</strong>${' '}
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
    <div class=${isObstacle(message) ? 'callout warning' : 'callout'}>
      <p>${subject && html`<strong>${text(subject)}:</strong> `}${text(sentenceOf(message, cart))}${figuresOf(message)}</p>
      ${heldSKU && html`<button onClick=${() => setOpen(true)}>Show the payments</button>`}
    </div>
    ${isOpen && html`<${PendingPayments} sku=${heldSKU} onClose=${() => setOpen(false)} />`}`;
}

/** Returns the text that a shopper would get, as a sentence. A shop's message may have only a code. */
function sentenceOf(/** @type {Message} */ { code, detail }, /** @type {Cart} */ cart) {
  if (code === 'cart_empty' && cart.line_items.some(isSaved)) return 'The cart has only lines that are saved for later.';
  if (!detail) return `The shop sent the code ${code} without a text.`;
  const sentence = capital(detail);
  return /[.!?]$/.test(sentence) ? sentence : `${sentence}.`;
}

function figuresOf(/** @type {Message} */ { was, now, available }) {
  if (was && now) return ` It was ${amount(was)}, and is now ${amount(now)}.`;
  return available ? ` Units left: ${available}.` : '';
}
