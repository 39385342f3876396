// Usage: node archive.js DIR
//
// Copies the manual's Markdown files and images into a release archive, whose site is in DIR/manual. Links to files
// that the archive omits are changed to lead to their pages on that site. deploy/package/dist runs it.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { downloadable, load, relativeLink, repository } from './manual.js';

const archive = process.argv[2];
const { pages, copies, links } = load();

function write(/** @type {string} */ path, /** @type {string | Buffer} */ content) {
  const file = join(archive, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
}

/** Returns the address that a link of the page `from` has in the archive. */
function inArchive(/** @type {string} */ from, /** @type {string} */ href) {
  const link = links.find((link) => link.from === from && decodeURI(link.href) === href.replace(/(%[\dA-F]{2})+/gi, decodeURI));
  const target = link && pages.get(link.path);
  const isOmitted = target && target.kind !== 'markdown' && !downloadable.test(target.path);
  return isOmitted ? relativeLink(from, `manual/${target.url}`) : href;
}

for (const path of copies.keys()) write(path, readFileSync(join(repository, path)));
for (const { path, kind } of pages.values()) {
  if (kind !== 'markdown') continue;
  const text = readFileSync(join(repository, path), 'utf8');
  write(path, text.replace(/(?<=\]\(|^\[[^\]\n]+\]: +)[^)\s]+/gm, (href) => inArchive(path, href)));
}
