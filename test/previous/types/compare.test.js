import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { compareModules } from './compare.js';

const sample = `
  export type Result = { status: 'paid'; lines: Line[] } | { status: 'failed'; type: '/problems/a' | '/problems/b' };
  export interface Line { state: 'open' | 'sold'; title: string; parts: Record<string, 1 | 2>; next?: Line }
  export type Mode = 'fast' | 'safe';
  export interface Options { mode?: Mode; onEvent(event: 'start' | 'end'): void; decide(): 'yes' | 'no' }
  export type Unused = 'x' | 'y';
  export declare function pay(options?: Options): Promise<Result>;
  export declare class Failure extends Error { #private; reason: 'down' | 'slow' }`;

const directory = mkdtempSync(join(tmpdir(), 'types-'));
after(() => rmSync(directory, { recursive: true }));

function moduleOf(/** @type {string} */ name, /** @type {string} */ source) {
  const file = join(directory, `${name}.d.ts`);
  writeFileSync(file, `/// <reference no-default-lib="true" />\n/// <reference lib="es5" />\n${source}`); // The full library is slow to parse.
  return new Map([['shop', file]]);
}

for (const [from, to, ...want] of [
  ['Result =', "Result = { status: 'held' } |", 'Result has the new member { status: "held"; }'],
  ['Result =', "Result = { status: 'held'; lines: Line[] } |", 'Result has the new member { status: "held"; lines: Line[]; }'],
  ["'failed'", "'failed' | 'held'", 'shop pay().status has the new member "held"'],
  ["'sold'", "'sold' | 'held'", 'shop pay().lines.state has the new member "held"'],
  ["'sold'", 'string', 'shop pay().lines.state has the new member string'],
  ['1 | 2', '1 | 2 | 3', 'shop pay().lines.parts has the new member 3'],
  ['title:', 'title?:', 'shop pay().lines.title has the new member undefined'],
  ["'end'", "'end' | 'pause'", 'shop pay(options).onEvent(event) has the new member "pause"'],
  ["'slow'", "'slow' | 'full'", 'shop Failure.prototype.reason has the new member "full"'],
  ["'y'", "'y' | 'z'", 'Unused has the new member "z"'],
  ['title: string;', '', 'shop pay().lines.title is missing'],
  ['Unused', 'Renamed', 'shop Unused is missing'],

  // These changes are compatible.
  ["'paid';", "'paid'; kind: 'card' | 'debit';"],
  ["'safe'", "'safe' | 'cheap'"],
  ["'no'", "'no' | 'later'"],
  ["'/problems/b'", "'/problems/b' | '/problems/c'"],
]) {
  test(`"${to}" in place of "${from}"`, () => {
    assert.ok(sample.includes(from));
    assert.deepEqual(compareModules(moduleOf('old', sample), moduleOf('new', sample.replace(from, to))), want);
  });
}
