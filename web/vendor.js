// Copies the libraries of the pages from node_modules to static/vendor and docs/vendor, as modules that a browser
// resolves by itself: they import each other by relative paths. `make vendor` runs it.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';

/**
 * What a file is made from: `script` says that it is no module and is copied as it is; `types` is its declaration, for
 * tsc alone; `bundle` says that `path` is a source of this repository, which is bundled with the library.
 * @typedef {Record<string, { from: string, path: string, script?: boolean, bundle?: boolean, end?: string, types?: string }>} Files
 */

/** @type {Files} */
const app = {
  'preact.js': { from: 'preact', path: 'dist/preact.mjs', types: "export * from 'preact';" },
  'hooks.js': { from: 'preact', path: 'hooks/dist/hooks.mjs', types: "export * from 'preact/hooks';" },
  'htm.js': { from: 'htm', path: 'dist/htm.mjs', types: "export { default } from 'htm';" },
  'html.js': { from: 'htm', path: 'preact/index.mjs', types: "export { Component, h, html, render } from 'htm/preact';" },
  'signals-core.js': { from: '@preact/signals-core', path: 'dist/signals-core.mjs', types: "export * from '@preact/signals-core';" },
  'signals.js': { from: '@preact/signals', path: 'dist/signals.mjs', types: "export * from '@preact/signals';" },
  'cartd-client.js': { from: 'idb-keyval', path: '../clients/js/src/shop.ts', bundle: true, types: "export * from '../../../clients/js/src/shop.js';" },
  // uPlot's module is three times as large as its script, which leaves a global variable instead.
  'uplot.js': { from: 'uplot', path: 'dist/uPlot.iife.min.js', end: 'export default uPlot;', types: "export { default } from 'uplot';" },
  'uplot.css': { from: 'uplot', path: 'dist/uPlot.min.css' },
};

/** @type {Files} */
const docs = {
  'swagger-ui.js': { from: 'swagger-ui-dist', path: 'swagger-ui-bundle.js', script: true },
  'swagger-ui.css': { from: 'swagger-ui-dist', path: 'swagger-ui.css' },
};

/**
 * Where the imports of one another lead.
 * @type {Record<string, string>}
 */
const specifiers = {
  preact: './preact.js',
  'preact/hooks': './hooks.js',
  htm: './htm.js',
  '@preact/signals-core': './signals-core.js',
};

const source = new URL('node_modules/', import.meta.url);
const read = (/** @type {string} */ path) => readFileSync(new URL(path, source), 'utf8');

/** A module with all that it imports. The alias takes the library from here, whatever is installed beside the module. */
const bundleOf = (/** @type {string} */ path, /** @type {string} */ library) =>
  buildSync({
    absWorkingDir: fileURLToPath(new URL('.', import.meta.url)),
    entryPoints: [path], alias: { [library]: library }, bundle: true, minify: true, format: 'esm', write: false,
  }).outputFiles[0].text;

function vendor(/** @type {string} */ folder, /** @type {Files} */ files) {
  const target = new URL(folder, import.meta.url);
  rmSync(target, { recursive: true, force: true });
  mkdirSync(target, { recursive: true });

  /** @type {Map<string, string[]>} */
  const made = new Map();
  let notices = '';
  for (const [name, { from, path, script, bundle, end, types }] of Object.entries(files)) {
    let text = bundle ? bundleOf(path, from) : read(`${from}/${path}`).replace(/^(\/\/|\/\*)# sourceMappingURL=.*$/m, '');
    if (!script) text = text.replace(/(\bfrom\s*|\bimport\s*)(["'])([\w@][^"']*)\2/g, (_, before, quote, specifier) => {
      const path = specifiers[specifier];
      if (!path) throw new Error(`${from} imports ${specifier}, which is not vendored`);
      return before + quote + path + quote;
    });
    writeFileSync(new URL(name, target), [text.trim(), end, ''].filter((part) => part !== undefined).join('\n'));
    if (types) writeFileSync(new URL(name.replace(/js$/, 'd.ts'), target), types + '\n');
    made.set(from, [...(made.get(from) ?? []), name]);
    // What a bundle has in it, in the file that its bundler writes.
    const bundled = `${from}/${path}.LICENSE.txt`;
    if (existsSync(new URL(bundled, source))) notices += `In ${name}:\n\n${read(bundled).trim()}\n\n\n`;
  }

  let licences = '';
  let table = '';
  for (const [name, names] of made) {
    const { version, license } = JSON.parse(read(`${name}/package.json`));
    const notice = existsSync(new URL(`${name}/NOTICE`, source)) ? `${read(`${name}/NOTICE`).trim()}\n\n` : '';
    const licence = existsSync(new URL(`${name}/LICENCE`, source)) ? 'LICENCE' : 'LICENSE';
    licences += `${names.join(', ')}: ${name} ${version}\n\n${notice}${read(`${name}/${licence}`).trim()}\n\n\n`;
    table += `| ${name} | ${version} | ${license} | ${names.map((file) => `\`${file}\``).join(', ')} |\n`;
  }
  writeFileSync(new URL('licences.txt', target), (licences + notices).trimEnd() + '\n');
  writeFileSync(
    new URL('README.md', target),
    `# Vendored libraries

Written by \`make vendor\` from the versions in \`web/package.json\`; do not edit. The licences are in
[licences.txt](licences.txt), which is served with the page.${'cartd-client.js' in files ? ' `cartd-client.js` is `clients/js`, bundled.' : ''}

| package | version | licence | files |
|---|---|---|---|
${table}`,
  );
}

vendor('static/vendor/', app);
vendor('docs/vendor/', docs);
