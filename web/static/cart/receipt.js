// @ts-check
// A receipt is a panel that explains the result of a merge, a login or a purchase.
import { html } from '../vendor/html.js';
import { Thumb, Title } from './lines.js';

/** @import { ComponentChildren } from '../vendor/preact.js' */
/** @import { Line } from './replica.js' */

/** @param {{ title: string, close: () => void, actions?: ComponentChildren, children: ComponentChildren }} props */
export const Receipt = ({ title, close, actions, children }) => html`
  <div class="receipt" role="group" aria-label=${title}>
    <h2>${title}</h2>
    <button class="quiet close" aria-label="Close the receipt" onClick=${close}>×</button>
    <div class="content">${children}</div>
    ${actions && html`<div class="actions">${actions}</div>`}
  </div>`;

/** The list of entries. It is focusable so that it can be scrolled with the keyboard. */
export const Entries = (/** @type {{ children: ComponentChildren }} */ { children }) => html`<ul class="entries" tabindex="0" aria-label="Products">${children}</ul>`;

/**
 * A product and its quantity, with the explanation as children.
 * @param {{ line: Line, count: ComponentChildren, children: ComponentChildren }} props
 */
export const Entry = ({ line, count, children }) => html`
  <li><${Thumb} line=${line} /><${Title} line=${line} /> <span class="count">${count}</span> <p>${children}</p></li>`;
