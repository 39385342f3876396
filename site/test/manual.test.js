import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collect } from '../manual.js';

/** Collects a small repository, in which `files` are added or replaced. */
function manualOf(/** @type {Record<string, string>} */ files) {
  /** @type {Record<string, string>} */
  const all = {
    'README.md': '# Home',
    'docs/README.md': '# Index',
    'docs/reference/a.md': '# Run `cartd --dev`\n## Twice\n<a id="former"></a>\n## Twice\n## Why "503"? A & [B](#twice)\n```sh\n# comment\n```',
    'docs/images/a.svg': '<svg/>',
    'deploy/proxy.cfg': 'bind <address>',
    'api/client/client.go': 'package client',
    'api/client/client_test.go': 'package client',
    '.ci/run': 'true',
    ...files,
  };
  return collect(Object.keys(all), (path) => all[path]);
}

test('headings have the anchors that GitHub gives them', () => {
  const page = manualOf({}).pages.get('docs/reference/a.md');
  assert.deepEqual(page?.anchors, ['former', 'run-cartd---dev', 'twice', 'twice-1', 'why-503-a--b']);
});

test('links are relative, and name a file of the site', () => {
  for (const [href, want] of [
    ['reference/a.md#twice-1', 'reference/a.html#twice-1'],
    ['../README.md', '../index.html'],
    ['./', 'index.html'],
    ['../deploy/proxy.cfg', '../deploy/proxy.cfg.html'],
    ['../api/client/', '../api/client/index.html'],
    ['../.ci/run', '../dot-ci/run.html'],
    ['images/a.svg', 'images/a.svg'],
    ['https://example.com/a.md', 'https://example.com/a.md'],
  ]) {
    const { pages, problems } = manualOf({ 'docs/b.md': `[link](${href})` });
    assert.deepEqual(problems, []);
    assert.equal(pages.get('docs/b.md')?.html, `<p><a href="${want}">link</a></p>\n`);
  }
});

test('linked source files and directories become pages', () => {
  const { pages, copies } = manualOf({ 'docs/b.md': '[a](../deploy/proxy.cfg) [b](../api/client) ![c](images/a.svg)' });
  assert.match(pages.get('deploy/proxy.cfg')?.html ?? '', /bind &lt;address&gt;/);
  assert.deepEqual(pages.get('api/client')?.files, [{ label: 'client.go', url: 'api/client/client.go.html' }]);
  assert.ok(pages.has('api/client/client.go'));
  assert.ok(!pages.has('.ci/run'));
  assert.deepEqual([...copies.keys()], ['deploy/proxy.cfg', 'docs/images/a.svg']);
});

test('whatever would not work on the site is a problem', () => {
  for (const text of [
    '[a](gone.md)',
    '[a](#gone)',
    '[a](reference/a.md#comment)',
    '[a](../deploy/proxy.cfg#bind)',
    '[a](../api/cli)',
    '[a](../../README.md)',
    '[a](/reference/a.md)',
    '[a][b]\n\n[b]: gone.md',
    '| a |\n|---|\n| [a](gone.md) |',
    '![a](images/gone.svg)',
    '![a](https://example.com/a.png)',
    '<img src="images/a.svg">',
    'the cart <id>',
    '```mermaid\ngraph LR\n```',
  ]) {
    const { problems } = manualOf({ 'docs/b.md': text });
    assert.equal(problems.length, 1, text);
    assert.match(problems[0], /^docs\/b\.md: /);
  }
});

test('the navigation has the first link of each bullet, and then the pages that the index omits', () => {
  const { navigation } = manualOf({
    'docs/README.md': '# Index\n\n## Start\n\n- [The `a` page](reference/a.md): also\n  [b](b.md)\n- No link\n\n## Empty',
    'docs/b.md': '# B',
  });
  assert.deepEqual(navigation, [
    { title: 'Start', entries: [{ label: 'The a page', summary: 'The a page: also b', url: 'docs/reference/a.html' }] },
    { title: 'More', entries: [{ label: 'B', summary: '', url: 'docs/b.html' }] },
  ]);
});
