// Tests the installed package.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { buildSync } from 'esbuild';
import { Cartd, app } from './harness.js';

const gitApp = process.env.GIT_APP;
const readme = readFileSync(join(app, 'node_modules/cartd-client/README.md'), 'utf8');
const local = (path) => fileURLToPath(new URL(path, import.meta.url));

function run(cwd, program, ...args) {
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, encoding: 'utf8' });
  assert.equal(status, 0, stdout + stderr);
  return stdout;
}

for (const entry of ['cartd-client', 'cartd-client/shop', 'cartd-client/store', 'cartd-client/react', 'cartd-client/ui', 'cartd-client/server']) {
  test(`${entry} has the size that the README states`, (t) => {
    const { outputFiles } = buildSync({ stdin: { contents: `export * from '${entry}'`, resolveDir: app }, external: ['react'], bundle: true, minify: true, format: 'esm', write: false });
    const size = gzipSync(outputFiles[0].contents).length;
    t.diagnostic(`${entry}: ${size} bytes, minified and gzipped`);
    const stated = 1024 * new RegExp(`^\\| \`${entry}\` \\|.* (\\d+) KiB \\|$`, 'm').exec(readme)[1];
    assert.ok(size <= stated && size > stated - 2048, `the README states ${stated} bytes, but the size is ${size}`);
  });
}

test('the package includes its documents and license, and does not install React', () => {
  assert.deepEqual(readdirSync(join(app, 'node_modules/cartd-client')).sort(), ['LICENSE', 'README.md', 'dist', 'docs', 'package.json']);
  for (const dir of [app, gitApp]) assert.ok(!existsSync(join(dir, 'node_modules/react')));
});

test('a Git URL installs the same modules as a packed file', () => {
  const modules = (dir) => {
    const dist = dirname(createRequire(`${dir}/`).resolve('cartd-client'));
    const names = readdirSync(dist, { recursive: true }).filter((name) => name.includes('.'));
    return Object.fromEntries(names.map((name) => [name, name.endsWith('.js') && readFileSync(join(dist, name), 'utf8')]));
  };
  assert.deepEqual(modules(gitApp), modules(app));
  run(gitApp, process.execPath, '--input-type=module', '--eval', "import 'cartd-client/server'");
});

test('the types and the first example in the README compile in strict mode, and the example runs', async (t) => {
  const cartd = await new Cartd().start(`--products=${local('../../../examples/products.csv')}`);
  t.after(() => cartd.kill());
  const example = /```ts\n(.*?)```/s.exec(readme)[1].replace('http://localhost:8080', cartd.url);
  for (const dir of [app, gitApp]) writeFileSync(join(dir, 'example.mts'), example);
  copyFileSync(local('usage.mts'), join(app, 'usage.mts'));
  // Each file resolves the package from its own directory, so one run of the compiler covers both installations.
  run(app, local('../node_modules/.bin/tsc'), '--strict', '--skipDefaultLibCheck', '--module', 'nodenext', 'usage.mts', 'example.mts', join(gitApp, 'example.mts'));
  for (const dir of [app, gitApp]) assert.match(run(dir, process.execPath, 'example.mjs'), /\b2800\b/);
});
