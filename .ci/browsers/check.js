// @ts-check
// Checks /cartd.js against the browser versions that its guide states.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { browsers, lintScript, lintStyles } from './lint.js';

const read = (/** @type {string} */ path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

const allowedMethods = [
  'run', 'last', 'watch', // the client's own
  'format', // of Intl.NumberFormat
  'createPolicy', 'createHTML', // lit-html uses Trusted Types only if they exist
];

/** The CSS features that a browser may lack, with the consequence. */
const optionalStyles = {
  'light-dark': 'an @supports rule has other colors',
  'selectors.has': 'the chosen option has no highlight, and a field beside an error sits lower',
  'selectors.dir': 'in right-to-left pages, the drawer slides in from the right, and Latin fields are aligned left',
  'selectors.user-invalid': 'only fields="auto" gives a wrong field a red border',
  'properties.hyphenate-limit-chars': 'short words are hyphenated too',
  'properties.text-wrap': 'the lines of a heading are uneven',
};

test('the guide states the versions', () => {
  const guide = read('clients/js/docs/elements.md');
  for (const { name, version } of browsers) assert.ok(guide.includes(`${name} ${version}`), `${name} ${version} is missing`);
});

test('the browsers have the syntax and the APIs of the script', () => {
  assert.deepEqual(lintScript(read('web/static/vendor/cartd.js'), allowedMethods), []);
});

test('the browsers have the CSS of the elements', async () => {
  const sheets = read('clients/js/src/elements/styles.ts').match(/(?<== `)[^`]*/g);
  assert.ok(sheets, 'no styles were found');
  assert.deepEqual(await lintStyles(sheets.join('\n'), Object.keys(optionalStyles)), []);
});

test('newer features are reported', async () => {
  const scripts = ['/a/v', 'requestIdleCallback(f)', 'Response.json({})', 'Promise.withResolvers()', 'a.checkVisibility()', 'a.matches(":has(p)")'];
  for (const code of scripts) assert.notDeepEqual(lintScript(code), [], code);
  const styles = ['a { field-sizing: content }', 'a:popover-open { top: 0 }', '@starting-style { a { top: 0 } }', 'a { color: light-dark(red, blue) }'];
  for (const code of styles) assert.notDeepEqual(await lintStyles(code), [], code);
});
