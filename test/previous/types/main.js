// Prints the incompatible differences between the types of two built clients: node main.js OLD-DIRECTORY NEW-DIRECTORY
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { compareModules } from './compare.js';

/** Returns a package's declaration files, by the name under which they are imported. */
function entryPoints(/** @type {string} */ directory) {
  const { name, exports } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
  return new Map(Object.entries(exports).map(([entry, { types }]) => [posix.join(name, entry), join(directory, types)]));
}

const [before, after] = process.argv.slice(2).map(entryPoints);
for (const difference of compareModules(before, after)) console.log(difference);
