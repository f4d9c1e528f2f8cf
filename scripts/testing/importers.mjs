/** Finds the test files that depend on other files, by reading the paths in the code. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { root, SetupError } from '../setup/commands.mjs';

const SETUP = /^(vitest\.config\.ts|package(-lock)?\.json|test\/harness\/(property-seed|remembered-curve|loader)\b)/;
/** These tests read sources and pages as text. */
const READERS = /^test\/(docs\/|vectors\/.*citation)/;
const CODE = /\.(tsx?|mjs)$/;

/** @type {(...args: string[]) => string[]} */
const pathsFromGit = (...args) =>
  execFileSync('git', args, { cwd: root, encoding: 'utf8', stdio: 'pipe' }).split('\0').slice(0, -1);

/** @type {(path: string) => boolean} */
const isTest = (path) => /^test\/.*\.test\.ts$/.test(path);

/**
 * Returns the paths of the files that this one imports or names. Imports of types alone do not count, since they change
 * nothing that runs.
 *
 * @param {string} path From the root of the checkout.
 * @param {readonly string[]} [data] Files that are not code. They count for a test that has their name.
 * @returns {string[]}
 */
function usedBy(path, data = []) {
  if (!CODE.test(path) || !existsSync(join(root, path))) return [];
  const text = readFileSync(join(root, path), 'utf8').replace(
    /^(import|export) type [^;]*? from '.*';$|^\s*(\/?\*|\/\/).*/gm,
    '',
  );
  const imported = [...text.matchAll(/'(\.\.?\/[^']+)'/g)].map(([, used = '']) => posix.join(path, '..', used));
  return [...imported, ...data.filter((used) => path.startsWith('test/') && text.includes(`${posix.basename(used)}'`))];
}

/**
 * Says whether any of these tests imports a package of `test/extras`, directly or through the harness.
 *
 * @param {readonly string[]} tests
 * @returns {boolean}
 */
export function usesExtras(tests) {
  const reached = new Set(tests);
  // The loop also visits what it adds.
  for (const path of reached) for (const used of usedBy(path)) if (used.startsWith('test/')) reached.add(used);
  return [...reached].some((path) => path.startsWith('test/extras/'));
}

/**
 * Returns the test files that have changed since a commit, and the others that use a changed file, directly or not.
 *
 * @param {string} commit
 * @returns {{ edited: string[], affected: string[] }}
 */
export function testsChangedSince(commit) {
  try {
    pathsFromGit('rev-parse', '--verify', `${commit}^{commit}`);
  } catch {
    throw new SetupError(`--changed takes a commit of this repository, such as main, and ${commit} is none.`);
  }
  const untracked = pathsFromGit('ls-files', '-z', '--others', '--exclude-standard');
  const changed = [...pathsFromGit('diff', '-z', '--name-only', '--no-renames', commit, '--'), ...untracked];
  const data = changed.filter((path) => !CODE.test(path));
  const files = [...pathsFromGit('ls-files', '-z'), ...untracked].filter((path) => existsSync(join(root, path)));

  /** @type {Map<string, string[]>} */
  const users = new Map();
  for (const path of files) for (const used of usedBy(path, data)) users.set(used, [...(users.get(used) ?? []), path]);
  const reached = new Set(changed);
  // The loop also visits what it adds.
  for (const path of reached) for (const user of users.get(path) ?? []) reached.add(user);

  const changesSetup = changed.some((path) => SETUP.test(path));
  const tests = files
    .filter(isTest)
    .filter((path) => changesSetup || reached.has(path) || (changed.length > 0 && READERS.test(path)));
  return {
    edited: tests.filter((path) => changed.includes(path)),
    affected: tests.filter((path) => !changed.includes(path)),
  };
}
