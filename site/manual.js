// Collects the manual: its Markdown pages, and every file and directory that they link to. A linked source file becomes
// a page too, so that no link needs a network or a checkout.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { highlight, parseIndex, render } from './markdown.js';

/** @import { Section } from './markdown.js' */
/**
 * @typedef {object} Page
 * @property {string} path in the repository
 * @property {string} url relative to the site's root
 * @property {string} title
 * @property {'markdown' | 'source' | 'directory'} kind
 * @property {string} [html]
 * @property {Section[]} sections
 * @property {string[]} anchors
 * @property {{ label: string, url: string }[]} [files] of a directory
 * @property {string} [download] the URL of a source file's plain copy
 */
/** @typedef {{ from: string, href: string, path: string, anchor: string }} Link */
/** @typedef {ReturnType<typeof collect>} Manual */

export const repository = fileURLToPath(new URL('..', import.meta.url));

const indexPage = 'docs/README.md';
/** These are in the manual even if nothing links to them. */
const manualPage = /^([A-Z]+|docs\/.+|clients\/js\/(README|docs\/.+)|examples\/[^/]+\/README|test\/bench\/README)\.md$/;
const image = /\.(png|jpg|svg|webp|gif)$/;
/** Operators use these files as they are, so the site offers them for download and the archive has them. */
export const downloadable = /^(deploy\/(?!package(\/|$))|api\/openapi\.yaml$)/;
/** The page of a directory omits these. */
const unlisted = /_test\.go$|\/testdata\/|package-lock\.json$|go\.sum$/;
const external = /^([a-z][a-z+.-]*:|\/\/)/i;

/** Returns the link from one file to another. Both paths are relative to the same directory. */
export function relativeLink(/** @type {string} */ from, /** @type {string} */ to) {
  return encodeURI(posix.relative(posix.dirname(from), to));
}

/**
 * @param {string[]} files the paths of all files in the repository
 * @param {(path: string) => string} read
 */
export function collect(files, read) {
  /** The paths to visit. Iteration also reaches those that are added meanwhile. */
  const reached = new Set(files.filter((path) => manualPage.test(path)));
  /** @type {Map<string, Page>} */
  const pages = new Map();
  /** @type {Map<string, string>} the URLs of files that are copied unchanged, by path */
  const copies = new Map();
  /** @type {Link[]} */
  const links = [];
  /** @type {string[]} */
  const problems = [];

  /** Returns what a local link points to. A directory stands for its README, if it has one. */
  function resolve(/** @type {string} */ from, /** @type {string} */ href) {
    const [file, anchor = ''] = href.split('#').map(decodeURIComponent);
    const path = file ? posix.join(posix.dirname(from), file).replace(/\/$/, '') : from;
    const readme = posix.join(path, 'README.md');
    return { from, href, anchor, path: files.includes(readme) ? readme : path };
  }

  function urlOf(/** @type {string} */ path) {
    const visible = path.replace(/(^|\/)\./g, '$1dot-'); // GitHub Pages omits hidden files.
    if (!files.includes(path)) return `${visible}/index.html`;
    if (image.test(path)) return visible;
    return `${visible.replace(/README\.md$/, 'index').replace(/\.md$/, '')}.html`;
  }

  function follow(/** @type {string} */ from, /** @type {string} */ href, /** @type {boolean} */ isImage) {
    if (external.test(href)) {
      if (isImage) problems.push(`${from}: the image ${href} needs a network; put it in docs/images`);
      return href;
    }
    const link = resolve(from, href);
    const exists = files.some((file) => file === link.path || file.startsWith(`${link.path}/`));
    if (!exists || href.startsWith('/')) {
      problems.push(`${from}: dead link ${href}: want a relative link to a file that Git tracks`);
      return href;
    }
    links.push(link);
    reached.add(link.path);
    return relativeLink(urlOf(from), urlOf(link.path)) + (link.anchor && `#${link.anchor}`);
  }

  /** @returns {Page} */
  function pageOf(/** @type {string} */ path) {
    const page = { path, url: urlOf(path), title: path, sections: [], anchors: [] };
    if (!files.includes(path)) {
      const listed = files.filter((file) => file.startsWith(`${path}/`) && !unlisted.test(file));
      for (const file of listed) reached.add(file);
      return { ...page, kind: 'directory', files: listed.map((file) => ({ label: posix.relative(path, file), url: urlOf(file) })) };
    }
    if (!path.endsWith('.md')) {
      if (downloadable.test(path)) copies.set(path, page.url.replace(/\.html$/, ''));
      return { ...page, kind: 'source', html: highlight(read(path), posix.extname(path).slice(1)), download: copies.get(path) };
    }
    const { unsupported, ...rendered } = render(read(path), (href, isImage) => follow(path, href, isImage));
    for (const text of unsupported) problems.push(`${path}: the site cannot show ${text}; use plain Markdown or an image`);
    return { ...page, ...rendered, kind: 'markdown', title: rendered.sections[0]?.heading ?? path };
  }

  for (const path of reached) {
    if (image.test(path)) copies.set(path, urlOf(path));
    else pages.set(path, pageOf(path));
  }
  for (const { from, href, path, anchor } of links) {
    if (anchor && !pages.get(path)?.anchors.includes(anchor)) problems.push(`${from}: dead link ${href}: ${path} has no such heading`);
  }

  const navigation = parseIndex(read(indexPage)).map(({ title, entries }) => ({
    title,
    entries: entries
      .filter(({ href }) => !external.test(href))
      .map(({ label, href, summary }) => ({ label, summary, url: urlOf(resolve(indexPage, href).path) })),
  }));
  // The header links to the README and the index. Any other page that the index omits gets a place at the end.
  const listed = [urlOf('README.md'), urlOf(indexPage), ...navigation.flatMap(({ entries }) => entries.map(({ url }) => url))];
  const others = [...pages.values()].filter(({ path, url }) => manualPage.test(path) && !listed.includes(url));
  navigation.push({ title: 'More', entries: others.map(({ title, url }) => ({ label: title, summary: '', url })) });

  return { pages, copies, links, problems, navigation: navigation.filter(({ entries }) => entries.length > 0) };
}

/** Collects the manual of this checkout. If it has problems, such as dead links, it prints them and exits. */
export function load() {
  const files = execFileSync('git', ['ls-files', '-z'], { cwd: repository, encoding: 'utf8' }).split('\0');
  const manual = collect(files, (path) => readFileSync(join(repository, path), 'utf8'));
  if (manual.problems.length > 0) {
    console.error(manual.problems.join('\n'));
    process.exit(1);
  }
  return manual;
}
