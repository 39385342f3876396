// @ts-check
// The navigation bar and the choice of view by URL.
import { useEffect } from '../vendor/hooks.js';
import { html, render } from '../vendor/html.js';
import { signal } from '../vendor/signals.js';
import { trusted } from './api.js';
import './focus.js';
import { address, to } from './page.js';

/** @import { FunctionComponent } from '../vendor/preact.js' */
/** @import { ReadonlySignal } from '../vendor/signals.js' */

/** @typedef {{ path: string, title: string, view: FunctionComponent }} View */

/** Only developers get a link to the back office. Real shoppers have no use for it. */
const linksToOffice = trusted && document.querySelector('meta[name=cartd-back-office]') !== null;

/**
 * Returns a view that is loaded on first use.
 * @returns {FunctionComponent}
 */
export function lazy(/** @type {() => Promise<FunctionComponent>} */ load) {
  const view = signal(/** @type {FunctionComponent} */ (() => null));
  const Missing = () => html`<p role="alert">This view could not be loaded. Reload the page.</p>`;
  return () => {
    useEffect(() => void load().catch(() => Missing).then((loaded) => (view.value = loaded)), []);
    return html`<${view.value} />`;
  };
}

function Shell(/** @type {{ views: View[], notice?: ReadonlySignal<string> }} */ { views, notice }) {
  const { view: View, title } = views.find(({ path }) => path === address.value.pathname) ?? views[0];
  useEffect(() => void (document.title = `${title} · cartd`), [title]);
  const link = (/** @type {string} */ path) => to(path, { why: null, in: null, write: null });
  return html`
    <header class="bar">
      <a class="wordmark" href=${link('/')}>cartd</a>
      ${views.length > 1 && html`
        <nav aria-label="Views">
          ${views.map(({ path, title }) => html`<a href=${link(path)} aria-current=${path === address.value.pathname ? 'page' : undefined}>${title}</a>`)}
        </nav>`}
      ${views.length === 1 && html`<nav aria-label="Documentation"><a href="/docs">API reference</a></nav>`}
      ${notice?.value && html`<p class="notice" role="alert">${notice.value}</p>`}
      ${views.length > 1 && html`<a class="away" href="/docs">API reference</a>`}
      ${linksToOffice && html`<a class="away" href="/back-office">Back office</a>`}
    </header>
    <main><${View} /></main>`;
}

/**
 * Renders the page.
 * @param {View[]} views
 * @param {ReadonlySignal<string>} [notice] an error to show above every view
 */
export const show = (views, notice) => render(html`<${Shell} views=${views} notice=${notice} />`, document.body);
