// @ts-check
// Finds what the oldest supported browsers lack, with ESLint and Stylelint and from MDN's data.
import { createRequire } from 'node:module';
import { Linter } from 'eslint';
import compat from 'eslint-plugin-compat';
import stylelint from 'stylelint';

/** @import { CompatData, Identifier } from '@mdn/browser-compat-data' */

/** @type {CompatData} */
const mdn = createRequire(import.meta.url)('@mdn/browser-compat-data');

/** The oldest supported versions, with each browser's name in the guide and in MDN's data. */
export const browsers = /** @type {const} */ ([
  { name: 'iOS', id: 'safari_ios', version: 16.4 },
  { name: 'Safari', id: 'safari', version: 16.4 },
  { name: 'Firefox', id: 'firefox', version: 115 },
  { name: 'Chrome', id: 'chrome', version: 111 },
]);

/** The latest edition whose syntax all of them have. */
const ecmaVersion = 2022;

const browserslist = browsers.map(({ name, version }) => `${name} ${version}`);

const isSupported = (/** @type {Identifier} */ feature) => browsers.every(({ id, version }) => {
  const statements = [feature.__compat?.support[id] ?? []].flat();
  const standard = statements.filter(({ flags, prefix, alternative_name }) => !flags && !prefix && !alternative_name);
  return standard.some(({ version_added }) => parseFloat(`${version_added}`.replace('≤', '')) <= version);
});

/**
 * Returns rules for the methods that eslint-plugin-compat overlooks: static ones, and those of instances. ESLint does not
 * know an instance's type, so a name is restricted only if no supported interface has it.
 */
function methodRules(/** @type {string[]} */ allowed) {
  const members = Object.entries({ ...mdn.api, ...mdn.javascript.builtins })
    .flatMap(([object, features]) => Object.entries(features).map(([name, feature]) => ({ object, name, supported: isSupported(feature) })));
  const known = new Set([...allowed, ...members.filter(({ supported }) => supported).map(({ name }) => name.replace(/_static$/, ''))]);
  const missing = members.filter(({ supported }) => !supported);
  const statics = missing.filter(({ name }) => name.endsWith('_static')).map(({ object, name }) => ({ object, property: name.replace(/_static$/, '') }));
  const names = missing.map(({ name }) => name).filter((name) => /^\w+$/.test(name) && !known.has(name));
  const calls = { selector: `CallExpression > .callee > Identifier.property[name=/^(${names.join('|')})$/]`, message: 'A supported browser lacks this method.' };
  return { statics, calls };
}

/** A style sheet ignores an unknown selector, but `querySelector` throws. */
const newSelectors = { selector: 'Literal[value=/^[^{]*:(has|dir|user-invalid)\\b[^{]*$/]', message: 'A supported browser lacks this selector.' };

/**
 * Returns the faults of a module.
 * @param {string} code
 * @param {string[]} allowed the names of methods to allow
 */
export function lintScript(code, allowed = []) {
  const { statics, calls } = methodRules(allowed);
  const messages = new Linter().verify(code, {
    languageOptions: { ecmaVersion },
    plugins: { compat },
    settings: { browsers: browserslist, lintAllEsApis: true, ignoreConditionalChecks: true },
    rules: { 'compat/compat': 'error', 'no-restricted-properties': ['error', ...statics], 'no-restricted-syntax': ['error', calls, newSelectors] },
  });
  const lines = code.split('\n');
  return messages.map(({ message, line, column }) => `${message} At: ${lines[line - 1].slice(column - 1, column + 40)}`);
}

/**
 * Returns the faults of a style sheet.
 * @param {string} code
 * @param {string[]} features the features to allow, by their names in MDN's data
 */
export async function lintStyles(code, features = []) {
  const options = { browserslist, allow: { features, partialImplementation: true } };
  // The plugin overlooks functions.
  const functions = Object.entries({ ...mdn.css.types, ...mdn.css.types.color, ...mdn.css.types.image });
  const disallowed = functions.filter(([name, feature]) => !isSupported(feature) && !features.includes(name)).map(([name]) => name);
  const rules = { 'plugin/browser-compat': [true, options], 'function-disallowed-list': disallowed };
  const config = { plugins: ['stylelint-browser-compat'], rules };
  const { results: [{ warnings, invalidOptionWarnings }] } = await stylelint.lint({ code, config, configBasedir: import.meta.dirname });
  return [...invalidOptionWarnings, ...warnings].map(({ text }) => text);
}
