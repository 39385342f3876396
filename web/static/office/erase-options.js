// @ts-check
// The choice and the notices about line options, which the erasures of a person and of a checkout share.
import { html } from '../vendor/html.js';

/** @import { Checkout } from '../vendor/cartd-client.js' */
/** @import { Query } from './api.js' */

export function OptionsChoice(/** @type {{ box: { current: HTMLInputElement | null } }} */ { box }) {
  return html`<label class="choice"><input type="checkbox" ref=${box} defaultChecked />Also erase line options, such as an engraving</label>`;
}

/**
 * Returns the query for the choice. It never has `true`, which would also erase the options of an undelivered order.
 * @param {HTMLInputElement | null} box
 * @returns {Query}
 */
export function optionsQuery(box) {
  return box?.checked ? {} : { erase_options: 'false' };
}

/** Returns the ids of the checkouts that have line options. */
export function idsWithOptions(/** @type {Checkout[]} */ checkouts) {
  return checkouts
    .filter((checkout) => checkout.line_items.some((line) => Object.keys(line.options ?? {}).length > 0))
    .map((checkout) => checkout.id);
}

/**
 * Names the checkouts whose line options an erasure has left. A search for the person no longer finds them.
 * @param {Query} query of the erasure
 * @param {Headers} headers of its response
 * @param {string[]} withOptions the checkouts that may have had options
 */
export function optionsNotice(query, headers, withOptions) {
  const kept = headers.get('Cart-Options-Kept');
  if (kept) {
    return 'Checkouts with a pending payment and undelivered orders keep their line options. ' +
      `Note these ids, and erase each once its payment has ended or the shop has its order: ${kept}`;
  }

  // A node of 0.11.0 keeps the options by default, and does not send this header.
  const keptAll = !query.erase_options && !headers.has('Cart-Options-Erased');
  if (!keptAll || withOptions.length === 0) return '';
  return 'Line options were not erased, because this node has an older release. ' +
    `Note these ids, and erase each again after the upgrade: ${withOptions.join(', ')}`;
}
