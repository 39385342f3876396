// @ts-check
// Small pieces that several views share.
import { useLayoutEffect, useRef } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { capital, inline, price } from '../lib/format.js';

/** @import { Cart, Checkout, Money } from '../vendor/cartd-client.js' */
/** @import { ComponentChildren } from '../vendor/preact.js' */
/** @typedef {NonNullable<Checkout['payment']>} Payment */

/** Shows text from a shopper or the shop, so that it cannot change the direction of the text around it. */
export const text = (/** @type {string | null | undefined} */ value) => value && html`<bdi>${inline(value)}</bdi>`;

const dateAndTime = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'short' });

/** Shows a timestamp in the agent's time zone. */
export const time = (/** @type {string | null | undefined} */ at) => at && html`<time datetime=${at} title=${at}>${dateAndTime.format(new Date(at))}</time>`;

export const amount = (/** @type {Money | null | undefined} */ value) => (value ? price(value) : 'No price');

/** Links to a cart or checkout, by its label or else its id. The id is whole, because a search needs all of it. */
export const link = (/** @type {'cart' | 'checkout'} */ view, /** @type {string | undefined} */ id, /** @type {string | null} */ label = null) =>
  id && html`<a href=${`#${view}/${id}`}>${text(label) || html`<code>${id}</code>`}</a>`;

/** Shows the state of a cart, checkout or payment. */
export const status = (/** @type {string} */ state) => html`<span class="state" data-state=${state}>${state === 'cancelled' ? 'Canceled' : capital(state)}</span>`;

/** Reports whether a record is a checkout whose personal data was erased. An erased cart leaves no record. */
export const isErased = (/** @type {Cart | Checkout} */ record) => 'erased' in record && Boolean(record.erased);

/** Reports whether a checkout has expired during its payment. */
export const isOverdue = (/** @type {Checkout} */ { state, payment }) => state === 'expired' && payment?.state === 'pending';

/** A payment that the provider is processing, such as a direct debit, is expected to outlast its checkout. */
export const isStuck = (/** @type {Checkout} */ checkout) => isOverdue(checkout) && !checkout.payment?.processing;

/** Reports whether the shopper's next payment would cancel a pending one. */
export const isReplaceable = (/** @type {Payment | undefined} */ payment) => Boolean(payment?.managed && !payment.processing);

/** Reports whether an attempt ended before the payment endpoint had created a payment at the provider. */
export const wasNotCreated = (/** @type {Payment} */ { state, managed, reference }) => state === 'failed' && Boolean(managed) && !reference;

export function checkoutStatus(/** @type {Checkout} */ checkout) {
  if (checkout.payment?.processing) return status('processing');
  return status(isStuck(checkout) ? 'stuck' : checkout.state);
}

/** Names the browser's tab. */
export function useTitle(/** @type {string} */ title) {
  useLayoutEffect(() => {
    document.title = `${title} · cartd`;
  }, [title]);
}

/**
 * A view's heading, with controls beside it. It takes the focus, so that screen readers announce the new view.
 * @param {{ title: string, about?: ComponentChildren, children?: ComponentChildren }} props
 */
export function Heading({ title, about, children }) {
  const heading = useRef(/** @type {HTMLElement | null} */ (null));
  useTitle(title);
  useLayoutEffect(() => heading.current?.focus({ preventScroll: true }), []);
  return html`
    <div class="opening">
      <div><h1 ref=${heading} tabindex="-1">${title}</h1><p>${about}</p></div>
      ${children}
    </div>`;
}

export const Section = (/** @type {{ title: string, children: ComponentChildren }} */ { title, children }) =>
  html`<section aria-label=${title}><h2>${title}</h2>${children}</section>`;

/** A list of names and values. It leaves out the empty values. */
export const Facts = (/** @type {{ facts: Record<string, ComponentChildren> }} */ { facts }) => html`
  <dl class="facts">
    ${Object.entries(facts).map(([name, value]) => value && html`<div><dt>${text(name)}</dt><dd>${value}</dd></div>`)}
  </dl>`;

/** A modal dialog that is open while it is mounted. */
export function Dialog(/** @type {{ title: string, onClose: () => void, children: ComponentChildren }} */ { title, onClose, children }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return html`
    <dialog ref=${dialog} aria-label=${title} onClose=${onClose}>
      <div class="spread">
        <h2>${title}</h2>
        <button class="quiet" onClick=${() => dialog.current?.close()}>Close</button>
      </div>
      ${children}
    </dialog>`;
}
