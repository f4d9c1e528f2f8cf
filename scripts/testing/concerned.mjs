/**
 * Reads the paths of changed files from standard input, and prints the test files that they concern. A file concerns
 * those that import it, directly or not. A file that is not code concerns the code that has its name, and a change of the
 * tests' setup concerns all. Imports of types alone do not count, since the types are always checked.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

const SETUP =
  /^(vitest\.config\.ts|package(-lock)?\.json|test\/harness\/(property-seed\.ts|remembered-curve\.ts|setup\.ts|loader\/))/;
/** These tests read sources and pages as text. */
const READERS = /^test\/(docs\/|vectors\/.*citation)/;
const CODE = /\.(tsx?|mjs)$/;

const linesOf = (text) => text.split('\n').filter((line) => line !== '');
const listed = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { encoding: 'utf8' });
const code = linesOf(listed).filter((path) => CODE.test(path) && existsSync(path));
const concerned = new Set(linesOf(readFileSync(0, 'utf8')));
const data = [...concerned].filter((path) => !CODE.test(path));

const users = new Map();
const note = (used, user) => users.set(used, [...(users.get(used) ?? []), user]);
for (const path of code) {
  const text = readFileSync(path, 'utf8').replace(/^(import|export) type [^;]*? from '.*';$|^\s*(\/?\*|\/\/).*/gm, '');
  for (const [, used] of text.matchAll(/'(\.\.?\/[^']+)'/g)) note(join(dirname(path), used), path);
  for (const used of data) if (text.includes(`${basename(used)}'`) && path.startsWith('test/')) note(used, path);
}
const changesSetup = [...concerned].some((path) => SETUP.test(path));
// The loop also visits what it adds.
for (const path of concerned) for (const user of users.get(path) ?? []) concerned.add(user);

for (const path of code.filter((each) => /^test\/.*\.test\.ts$/.test(each)))
  if (changesSetup || concerned.has(path) || (concerned.size > 0 && READERS.test(path)))
    process.stdout.write(`${path}\n`);
