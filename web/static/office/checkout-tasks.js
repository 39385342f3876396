// @ts-check
// What is unfinished about one checkout: the delivery of its order, its refunds and its payment.
import { html } from '../vendor/html.js';
import { list } from './api.js';
import { useLoad } from './loading.js';
import { text } from './parts.js';

/** @import { Checkout, components } from '../vendor/cartd-client.js' */
/** @import { ComponentChildren } from '../vendor/preact.js' */
/** @typedef {components['schemas']['Task']} Task */

/** Is like {@link useLoad} for the tasks of a checkout. */
export const useTasks = (/** @type {Checkout} */ { id, state, payment }) =>
  useLoad(async (signal) => {
    if (state !== 'completed' && !payment) return [];
    try {
      const { items } = await list('tasks', { checkout_id: id }, { signal });
      return items;
    } catch (error) {
      const cause = /** @type {Error} */ (error).message;
      throw new Error(`Cannot check whether the shop has received the order, or a refund is open. ${cause}`, { cause: error });
    }
  });

const isUndelivered = (/** @type {Task} */ { kind }) => kind === 'order_undelivered';

/** @type {Record<string, { state: string, advice: string } | undefined>} by the kind of task */
const refunds = {
  refund_owed: { state: 'refund owed', advice: 'It bought nothing, and cartd keeps trying to refund it.' },
  refund_processing: { state: 'refund in progress', advice: 'It bought nothing. The provider has accepted its refund, so do not repeat that.' },
  refund_withheld: { state: 'refund withheld', advice: 'Its refund is withheld. If it paid for none of the shop’s own orders, refund it at the provider.' },
};

/** Returns the state of an attempt's refund, if one is open. */
export function refundState(/** @type {Task[]} */ tasks, /** @type {number} */ attempt) {
  const task = tasks.find((task) => task.attempt === attempt);
  return task && refunds[task.kind]?.state;
}

export function TaskNotice(/** @type {{ task: Task }} */ { task }) {
  if (isUndelivered(task)) {
    const cause = task.error ? html`Its webhook failed: ${text(task.error)}` : 'Its webhook is waiting to be sent.';
    return html`<div class="callout warning" role="note"><p><strong>The shop has not received this paid order.</strong> ${cause}</p></div>`;
  }
  const refund = refunds[task.kind];
  return refund && html`<div class="callout warning" role="note"><p><strong>Payment attempt ${task.attempt} succeeded.</strong> ${refund.advice}</p></div>`;
}

/** Warns if erasing a checkout would leave an order without an address. It shows its children only once it knows, or cannot know. */
export function ErasureWarnings(/** @type {{ checkout: Checkout, children: ComponentChildren }} */ { checkout, children }) {
  const { value: tasks, error, placeholder } = useTasks(checkout);
  return html`
    ${!tasks && placeholder}
    ${tasks?.some(isUndelivered) && html`
      <div class="callout warning">
        <p><strong>The shop has not received this paid order.</strong> After the erasure, its webhook arrives without the email and addresses.</p>
      </div>`}
    ${checkout.payment?.state === 'pending' && html`<p class="callout warning">A payment is still pending. If it cannot be canceled and succeeds, its order will have no address.</p>`}
    ${(tasks || error) && children}`;
}
