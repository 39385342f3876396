// The search box. It loads MiniSearch and the manual's text on first use, and builds the index in the browser.
{
  const root = new URL('..', /** @type {HTMLScriptElement} */ (document.currentScript).src);
  const form = /** @type {HTMLFormElement} */ (document.querySelector('form[role=search]'));
  const input = /** @type {HTMLInputElement} */ (form.querySelector('input'));
  const panel = /** @type {HTMLElement} */ (form.querySelector('.results'));
  const [status, list] = panel.children;
  const maxResults = 30;

  /** @typedef {import('minisearch').default<SearchEntry & { id: number }>} Index */

  // A name such as --max-queue-delay or sales_limit is one term. The index also has its parts.
  const termsOf = (/** @type {string} */ text) => text.match(/[\p{L}\p{N}]+(?:[-_][\p{L}\p{N}]+)*/gu) ?? [];
  const partsOf = (/** @type {string} */ text) => text.match(/[\p{L}\p{N}]+/gu) ?? [];
  const singular = (/** @type {string} */ term) => term.toLowerCase().replace(/(?<=..[^s])s$/, '');

  /** Drops the words that make a query a question, unless nothing else is left. */
  const keywordsOf = (/** @type {string} */ query) => {
    const filler = /^(an?|and|are|can|do|does|how|i|is|it|my|of|the|this|to|what|when|why)$/i;
    return termsOf(query).filter((term) => !filler.test(term)).join(' ') || query;
  };

  const loadScript = (/** @type {string} */ path) => new Promise((onload, onerror) => {
    document.head.append(Object.assign(document.createElement('script'), { src: new URL(path, root).href, onload, onerror }));
  });

  /** @type {Promise<Index> | undefined} */
  let loading;
  const loadIndex = () => (loading ??= (async () => {
    await Promise.all([loadScript('assets/minisearch.js'), loadScript('assets/search-entries.js')]);
    /** @type {Index} */
    const index = new MiniSearch({
      fields: ['page', 'heading', 'summary', 'names', 'text'],
      tokenize: (text) => termsOf(text).flatMap((term) => (/[-_]/.test(term) ? [term, ...partsOf(term)] : term)),
      processTerm: singular,
      searchOptions: {
        boost: { heading: 3, summary: 2, names: 2 },
        boostDocument: (id) => searchEntries[id].weight,
        prefix: (term, i, terms) => i === terms.length - 1 && term.length > 1, // The last term may be unfinished.
      },
    });
    await index.addAllAsync(searchEntries.map((entry, id) => ({ ...entry, id })), { chunkSize: 50 });
    return index;
  })());

  const element = (/** @type {string} */ tag, /** @type {(string | Node)[]} */ ...children) => {
    const created = document.createElement(tag);
    created.append(...children);
    return created;
  };

  /** Returns the text around the longest term that it contains, with all terms marked. */
  const excerpt = (/** @type {string} */ text, /** @type {string[]} */ terms) => {
    const longestFirst = [...terms].sort((a, b) => b.length - a.length);
    const positions = longestFirst.map((term) => text.search(new RegExp(`\\b${term}`, 'i')));
    const at = positions.find((position) => position >= 0) ?? 0;
    const start = at > 60 ? text.lastIndexOf(' ', at - 40) + 1 : 0;
    const end = text.indexOf(' ', at + 120);
    const shown = (start > 0 ? '… ' : '') + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);
    const pieces = shown.split(new RegExp(`\\b((?:${longestFirst.join('|')})s?)\\b`, 'i'));
    return pieces.map((piece, i) => (i % 2 ? element('mark', piece) : piece));
  };

  const resultItem = (/** @type {import('minisearch').SearchResult} */ { id, terms }) => {
    const { url, page, heading, summary, text } = searchEntries[id];
    const title = heading === page ? page : `${page} › ${heading}`;
    const link = element('a', element('strong', title), element('span', ...excerpt(summary ? `${text} ${summary}` : text, terms)));
    link.setAttribute('href', new URL(url, root).href);
    return element('li', link);
  };

  const search = async () => {
    panel.hidden = input.value.trim() === '';
    status.textContent = 'Searching…';
    const index = await loadIndex().catch(() => undefined);
    if (!index) {
      status.textContent = 'The search could not be loaded. Reload the page to try again.';
      return;
    }
    const query = keywordsOf(input.value);
    const exact = index.search(query, { tokenize: termsOf, combineWith: 'AND' });
    const found = exact.length > 0 ? exact : index.search(query, { tokenize: partsOf, fuzzy: 0.2 });
    const count = found.length > maxResults ? `The best ${maxResults} of ${found.length}` : found.length;
    if (found.length === 0) status.textContent = 'No results.';
    else if (exact.length === 0) status.textContent = 'No exact match. These sections come closest.';
    else status.textContent = `${count} ${found.length === 1 ? 'section' : 'sections'}`;
    list.replaceChildren(...found.slice(0, maxResults).map(resultItem));
    panel.scrollTop = 0;
  };

  input.addEventListener('focus', search);
  input.addEventListener('input', search);
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    await search();
    list.querySelector('a')?.click();
  });
  form.addEventListener('keydown', (event) => {
    if (event.key === 'Escape') {
      input.focus();
      panel.hidden = true;
    }
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const stops = [input, ...list.querySelectorAll('a')];
    stops[stops.findIndex((stop) => stop === document.activeElement) + step]?.focus();
  });
  for (const type of ['click', 'focusin']) {
    document.addEventListener(type, ({ target }) => {
      if (!form.contains(/** @type {Node} */ (target))) panel.hidden = true;
    });
  }
  list.addEventListener('click', () => (panel.hidden = true)); // A result may be on this page.
  document.addEventListener('keydown', (event) => {
    if (event.key !== '/' || event.target === input) return;
    event.preventDefault();
    input.focus();
  });
}
