import { html, type TemplateResult } from 'lit-html';
import { notSavedForLater, selectLines } from '../lines.js';
import { CartdElement } from './element.js';
import { icon } from './icons.js';

/** <cartd-count> shows the number of units. It opens the page's drawer, unless it is inside a link or button. */
export class CountElement extends CartdElement {
  protected template(): TemplateResult {
    const { cart, drawer, language, selection } = this.model;
    const counted = selectLines(cart, this.hasAttribute('saved-for-later') ? notSavedForLater : selection);
    const count = counted.reduce((sum, line) => sum + line.quantity, 0);
    const content = html`
      <slot>${icon('bag')}</slot>
      <span part="badge" class="badge" translate="no" aria-hidden="true" ?data-empty=${!count}>${count}</span>
      <span class="unseen">${language.label('count', { count })}</span>`;
    if (!drawer || this.closest('a, button')) return html`<span part="count" class="count">${content}</span>`;
    return html`<button part="count" class="count" aria-haspopup="dialog" @click=${() => drawer.show()}>${content}</button>`;
  }
}
