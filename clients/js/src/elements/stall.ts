// The notice that the browser's store has stalled. It is rendered apart from an element's template, which waits for the
// store so that it never shows an add that could still be lost.
import { html, nothing, render } from 'lit-html';

/** Marks the notice's place in a template. */
export const stallNotice = html`<div class="stall"></div>`;

/** Shows the notice, or removes it if there is no `text`. */
export function renderStallNotice(root: ShadowRoot, text?: string): void {
  const place = root.querySelector<HTMLElement>('.stall');
  if (place) render(text ? html`<p part="message info" class="message info">${text}</p>` : nothing, place);
}
