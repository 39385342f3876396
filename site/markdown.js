// Renders one Markdown page, with the anchors that GitHub gives its headings.
import Slugger from 'github-slugger';
import hljs from 'highlight.js';
import MarkdownIt from 'markdown-it';

/** @import { RendererRule, Token } from 'markdown-it' */
/** @typedef {{ level: number, anchor: string, heading: string, text: string, names: string }} Section */
/** @typedef {{ title: string, entries: { label: string, href: string, summary: string }[] }} Group */

/**
 * On a narrow screen a table scrolls, instead of squeezing its sentences or breaking a flag at a hyphen.
 * @type {Record<string, RendererRule>}
 */
const rules = {
  table_open: () => '<div class="table" tabindex="0"><table>\n',
  table_close: () => '</table></div>\n',
  td_open: (tokens, i, options, _, renderer) => {
    if (textOf(tokens[i + 1]).length > 40) tokens[i].attrSet('class', 'prose');
    return renderer.renderToken(tokens, i, options);
  },
  code_inline: (tokens, i) => {
    const { content } = tokens[i];
    const isWord = /^\S{1,32}$/.test(content);
    return `<code${isWord ? ' class="word"' : ''}>${markdown.utils.escapeHtml(content)}</code>`;
  },
};

const markdown = new MarkdownIt({ html: true, highlight });
Object.assign(markdown.renderer.rules, rules);
hljs.registerAliases(['astro', 'svelte', 'vue'], { languageName: 'xml' });

/** Other HTML could have links that nothing checks, or be a placeholder such as <id> that a browser would hide. */
const allowedHTML = /<!--.*?-->|<a id="[^"]+">|<\/a>|<br>/gs;

/** @returns {string} a block of code as HTML, which is plain if the language is unknown */
export function highlight(/** @type {string} */ code, /** @type {string} */ language) {
  const html = hljs.getLanguage(language) ? hljs.highlight(code, { language }).value : markdown.utils.escapeHtml(code);
  return `<pre tabindex="0"><code>${html}</code></pre>`;
}

/** @returns {string} the text that a reader sees */
function textOf(/** @type {Token} */ token) {
  if (token.children) return token.children.map(textOf).join('');
  if (token.type.endsWith('break')) return ' ';
  return token.type.startsWith('html') ? '' : token.content;
}

/**
 * Renders a page.
 * @param {string} source
 * @param {(href: string, isImage: boolean) => string} rewrite returns the address that a link or image has on the site
 */
export function render(source, rewrite) {
  const tokens = markdown.parse(source, {});
  /** @type {string[]} */
  const anchors = [];
  /** @type {string[]} */
  const unsupported = [];
  for (const token of tokens.flatMap((block) => block.children ?? block)) {
    const isImage = token.type === 'image';
    if (isImage || token.type === 'link_open') {
      const attribute = isImage ? 'src' : 'href';
      token.attrSet(attribute, rewrite(String(token.attrGet(attribute)), isImage));
    } else if (token.type.startsWith('html')) {
      anchors.push(...Array.from(token.content.matchAll(/<a id="([^"]+)">/g), (match) => match[1]));
      const rest = token.content.replace(allowedHTML, '');
      if (rest.includes('<')) unsupported.push(rest.trim());
    } else if (token.info === 'mermaid') {
      unsupported.push('a Mermaid diagram');
    }
  }
  const sections = splitAtHeadings(tokens);
  anchors.push(...sections.map((section) => section.anchor));
  return { html: markdown.renderer.render(tokens, markdown.options, {}), sections, anchors, unsupported };
}

/** Sets the id of each heading. Returns the text below each, and the flags or fields with which its table rows start. */
function splitAtHeadings(/** @type {Token[]} */ tokens) {
  const slugger = new Slugger();
  /** @type {Section[]} */
  const sections = [];
  for (const [i, token] of tokens.entries()) {
    const section = sections.at(-1);
    if (token.type === 'heading_open') {
      const heading = textOf(tokens[i + 1]);
      const anchor = slugger.slug(heading);
      token.attrSet('id', anchor);
      sections.push({ level: Number(token.tag.slice(1)), anchor, heading, text: '', names: '' });
    } else if (section && token.content && tokens[i - 1].type !== 'heading_open') {
      const isLaterCell = ['td_close', 'th_close'].includes(tokens[i - 2].type);
      section.text += (isLaterCell ? ' · ' : ' ') + textOf(token).replace(/\s+/g, ' ');
      const startsRow = tokens[i - 2].type === 'tr_open';
      if (startsRow && token.content.startsWith('`')) section.names += ` ${textOf(token)}`;
    }
  }
  return sections;
}

/** Reads the index page: a group for each `##` heading, and an entry for the first link of each bullet. */
export function parseIndex(/** @type {string} */ source) {
  const tokens = markdown.parse(source, {});
  /** @type {Group[]} */
  const groups = [];
  for (const [i, token] of tokens.entries()) {
    if (token.type === 'heading_open' && token.tag === 'h2') groups.push({ title: textOf(tokens[i + 1]), entries: [] });
    if (token.type !== 'list_item_open') continue;
    const bullet = tokens[i + 2];
    const parts = bullet.children ?? [];
    const open = parts.findIndex((part) => part.type === 'link_open');
    if (open < 0) continue;
    const close = parts.findIndex((part) => part.type === 'link_close');
    const label = parts.slice(open, close).map(textOf).join('');
    groups.at(-1)?.entries.push({ label, href: String(parts[open].attrGet('href')), summary: textOf(bullet) });
  }
  return groups;
}
