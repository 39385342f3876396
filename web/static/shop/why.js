// @ts-check
import { html } from '../vendor/html.js';
import { useEffect, useRef, useState } from '../vendor/hooks.js';
import { productOf } from '../lib/catalog.js';
import { onCart } from '../lib/demo.js';
import { address, go, to } from '../lib/page.js';
import { coalesced } from '../lib/wait.js';
import { historyOf, stepsOf } from './history.js';
import { Steps } from './steps.js';
import { withNames } from './words.js';

/** @import { Region } from '../lib/demo.js' */
/** @import { History } from './history.js' */

/**
 * A drawer that explains a line's quantity. `?why=<line item id>` opens it, and `&in=<region>` limits it to the events
 * known in that region.
 */
export function Why(/** @type {{ cart: string, line: string, region?: Region, title?: string }} */ { cart, line, region, title }) {
  const drawer = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const [history, setHistory] = useState(/** @type {History | null} */ (null));
  const [errorMessage, setErrorMessage] = useState('');

  useEffect(() => {
    const reload = coalesced(() => historyOf(cart, region?.name).then((history) => {
      setHistory(history);
      setErrorMessage('');
    }, (error) => setErrorMessage(error.message)));
    void reload();
    return onCart(reload);
  }, [cart, region]);
  // A modal dialog traps the focus, and restores it on closing.
  const ready = history !== null || errorMessage !== '';
  useEffect(() => {
    if (ready) drawer.current?.showModal();
  }, [ready]);

  const close = () => drawer.current?.close();
  const historyLine = history?.lines.find(({ line_item_id }) => line_item_id === line);
  const steps = history ? stepsOf(history, line) : [];
  return html`
    <dialog class="drawer" ref=${drawer} aria-labelledby="why"
      onClose=${() => go(to(address.value.pathname, { why: null, in: null }), true)}
      onClick=${(/** @type {MouseEvent} */ event) => event.target === drawer.current && close()}>
      <div>
        <header>
          <h2 id="why">Why ${historyLine ? html`${historyLine.quantity} × <bdi>${title ?? productOf(historyLine.sku)?.title ?? historyLine.sku}</bdi>` : 'this quantity'}?</h2>
          ${region && html`<small>as ${region.place} knows it</small>`}
          <button class="quiet" aria-label="Close" onClick=${close}>×</button>
        </header>
        ${historyLine && html`<p class="sentence">${withNames(historyLine.sentence)}</p>`}
        ${steps.length > 0 && html`<${Steps} steps=${steps} />`}
        ${history !== null && history.earlier > 0 && html`<p class="legend">The cart had ${history.earlier} events before these.</p>`}
        ${history && !historyLine && html`<p>Nothing is known of this line.</p>`}
        ${errorMessage && html`<p class="error">${errorMessage}</p>`}
      </div>
    </dialog>`;
}
