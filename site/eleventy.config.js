// Builds the manual's site with Eleventy; `make docs` runs it. The site must work from file:// and under any path, so
// all its links are relative and name a file, and its search data is a script instead of JSON.
import { load, relativeLink } from './manual.js';

/** @import { Manual } from './manual.js' */
/**
 * The methods of Eleventy's configuration that are used here. Eleventy has no type declarations.
 * @typedef {object} Config
 * @property {(name: string, value: unknown) => void} addGlobalData
 * @property {(name: string, filter: (...args: string[]) => string) => void} addFilter
 * @property {(targets: Record<string, string>, options?: { expand: boolean }) => void} addPassthroughCopy
 * @property {(options: object) => void} setNunjucksEnvironmentOptions
 */

/** Searches should find the guides and the reference before these pages. */
const background = /^(CHANGELOG|CONTRIBUTING|test\/.*|docs\/(README|architecture|replication|testing))\.md$/;

/** @returns {SearchEntry[]} */
function searchEntriesOf(/** @type {Manual} */ { pages, navigation }) {
  const summaries = new Map(navigation.flatMap(({ entries }) => entries.map(({ url, summary }) => [url, summary])));
  return [...pages.values()].flatMap(({ path, url, title, sections }) =>
    sections.map(({ anchor, heading, text, names }, i) => ({
      url: i === 0 ? url : `${url}#${anchor}`,
      page: title,
      heading,
      text,
      names,
      summary: i === 0 ? summaries.get(url) : undefined,
      weight: background.test(path) ? 0.4 : 1,
    })));
}

export default function configure(/** @type {Config} */ eleventy) {
  const manual = load();
  eleventy.addGlobalData('pages', [...manual.pages.values()]);
  eleventy.addGlobalData('navigation', manual.navigation);
  eleventy.addGlobalData('searchEntries', JSON.stringify(searchEntriesOf(manual)));
  eleventy.addFilter('from', (url, page) => relativeLink(page, url));
  eleventy.setNunjucksEnvironmentOptions({ trimBlocks: true, lstripBlocks: true });
  eleventy.addPassthroughCopy({
    assets: 'assets',
    'node_modules/minisearch/dist/umd/index.js': 'assets/minisearch.js',
    'node_modules/minisearch/LICENSE.txt': 'assets/minisearch-LICENSE.txt',
  });
  for (const [path, url] of manual.copies) {
    eleventy.addPassthroughCopy({ [`../${path}`]: url }, { expand: true }); // Copies the target of a symbolic link.
  }
  return { dir: { input: 'templates', output: '../manual' } };
}
