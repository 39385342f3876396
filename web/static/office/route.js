// @ts-check
// Routing by the URL's fragment, such as #cart/ID. A search is kept in memory instead, and its history entry has only a
// number. The browser's history therefore has no emails, which the next agent could read.
import { signal } from '../vendor/signals.js';

/** Reports whether text has the form of a cart's or a checkout's id. */
export const isID = (/** @type {string} */ text) => /^[\w-]{22}$/.test(text);

let visits = 0;

/** @type {Map<number, string>} the queries, by the state of their history entry */
const searches = new Map();

function currentRoute(notice = '') {
  const [view, id = ''] = location.hash.slice(1).split('/');
  visits++;
  return { view: view || 'orders', id: isID(id) ? id : '', query: searches.get(history.state) ?? '', notice, visit: visits };
}

/** The view to show. It loads its data again whenever `visit` changes. */
export const route = signal(currentRoute());

/** Shows the current URL's view with fresh data, below an optional notice. */
export function refresh(notice = '') {
  route.value = currentRoute(notice);
  scrollTo(0, 0);
}

export function search(/** @type {string} */ query) {
  const entry = Math.random(); // The history may have entries from before a reload.
  searches.set(entry, query);
  history.pushState(entry, '', '#search');
  refresh();
}

export const forgetSearches = () => searches.clear();

addEventListener('popstate', () => refresh());
