// @ts-check
// The orders and refunds that need attention. There is no all-clear, because cartd cannot know that the shop has stored an order.
import { html } from '../vendor/html.js';
import { counted } from '../lib/format.js';
import { request } from './api.js';
import { useLoad } from './loading.js';
import { PagedTable } from './paged-table.js';
import { link, text, time } from './parts.js';

/** @import { components } from '../vendor/cartd-client.js' */
/** @typedef {components['schemas']} Schemas */

const orderRow = (/** @type {Schemas['Task']} */ task) => ({
  Order: link('checkout', task.checkout_id, task.order_id),
  Completed: time(task.since),
  Problem: text(task.error) || 'Waiting to be sent',
});

const refundRow = (/** @type {Schemas['Task']} */ task) => ({
  Checkout: link('checkout', task.checkout_id, task.order_id),
  Since: time(task.since),
  Reference: html`<code>${text(task.reference)}</code>`,
});

const groups = [
  {
    kind: 'order_undelivered', noun: 'paid order', state: 'not received by the shop', row: orderRow, needsAction: true,
    advice: 'Ask the shop’s developers to fix its webhook, and then to resend the orders.',
  },
  {
    kind: 'refund_withheld', noun: 'refund', state: 'withheld', row: refundRow, needsAction: true,
    advice: 'Look for each payment among the shop’s own orders. If it paid for none, refund it at the provider. Otherwise it stays here for 30 days.',
  },
  {
    kind: 'refund_owed', noun: 'refund', state: 'owed', row: refundRow, needsAction: true,
    advice: 'These payments bought nothing, and cartd keeps trying to refund them. If one stays here, check it at the provider, and refund it there.',
  },
  {
    kind: 'refund_processing', noun: 'refund', state: 'in progress', row: refundRow, needsAction: false,
    advice: 'The provider has accepted these refunds, so do not repeat them. If one takes days, check your balance there.',
  },
];

/** A larger group starts collapsed, so that it does not push the others off the screen. */
const maxExpanded = 5;

/** @returns {Promise<Schemas['TaskList']>} */
async function loadCounts(/** @type {AbortSignal} */ signal) {
  try {
    return await request('GET', '/v1/tasks', { signal, query: { limit: '1' } });
  } catch (error) {
    throw new Error(`Cannot check for undelivered orders and open refunds. ${/** @type {Error} */ (error).message}`, { cause: error });
  }
}

export function Tasks() {
  const { value, error, placeholder } = useLoad(loadCounts);
  if (!value) return error && placeholder;

  const { counts } = value;
  const present = groups.filter(({ kind }) => counts[kind]);
  if (present.length === 0) return null;
  return html`
    <section class="tasks" aria-label="Needs attention">
      ${present.map((group) => html`<${Group} ...${group} count=${counts[group.kind]} />`)}
    </section>`;
}

function Group(/** @type {typeof groups[number] & { count: number }} */ { kind, noun, state, row, needsAction, advice, count }) {
  return html`
    <details class=${needsAction ? 'callout warning' : 'callout'} open=${needsAction && count <= maxExpanded}>
      <summary>${counted(count, noun)} ${state}</summary>
      <p>${advice}</p>
      <${PagedTable} name="tasks" filters=${{ kind }} row=${row} empty="None is left." />
    </details>`;
}
