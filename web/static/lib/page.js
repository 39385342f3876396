// @ts-check
// Where the page is: its address is all that a link to it has to say.
import { signal } from '../vendor/signals.js';

/** Whether the page belongs to `cartd demo`, which has regions to look at and to cut off. */
const inDemo = document.querySelector('meta[name=cartd]')?.getAttribute('content') === 'demo';

/** The paths of the views. Any other leads out of the page. */
const paths = inDemo ? ['/', '/login', '/map', '/load', '/tour'] : ['/'];

/** The address, as it is now. */
export const address = signal(new URL(location.href));

const follow = () => {
  address.value = new URL(location.href);
};
addEventListener('popstate', follow);

/**
 * The address of a view, with the parameters of this one but for those that are given; null takes one out.
 * @param {string} path
 * @param {Record<string, string | null>} [parameters]
 */
export function to(path, parameters = {}) {
  const url = new URL(path, address.value);
  url.search = address.value.search;
  for (const [name, value] of Object.entries(parameters)) {
    if (value === null) url.searchParams.delete(name);
    else url.searchParams.set(name, value);
  }
  return url.pathname + url.search;
}

/** Goes to an address of the page; with `replace` the browser's "back" leaves the present one out. */
export function go(/** @type {string} */ href, replace = false) {
  history[replace ? 'replaceState' : 'pushState'](null, '', href);
  follow();
}

// Links between views are plain ones, which open in a new tab as any other does.
addEventListener('click', (event) => {
  const link = event.target instanceof Element && event.target.closest('a');
  if (!link || link.target || link.hash || link.origin !== location.origin || !paths.includes(link.pathname)) return;
  if (event.defaultPrevented || event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  if (link.pathname !== location.pathname) scrollTo(0, 0);
  go(link.href);
});
