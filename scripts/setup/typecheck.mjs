/**
 * Checks all types in less than 2.5 GB. A checker keeps every type that it has met, and the files of tsconfig.json
 * together need more than that. So two processes check a part each, one after the other, and a third checks the pages.
 * Arguments go to tsc.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './commands.mjs';
import { prepare } from './prepare.mjs';

const TSC = join(root, 'node_modules/typescript/bin/tsc');
const CACHE = join(root, 'node_modules/.cache/typecheck');

/**
 * These tests are checked with the source. That makes the parts equally large, and only one of them loads the types of
 * viem, LDK and Playwright.
 */
const WITH_SOURCE = /^\.\/(?!test\/)|^\.\/test\/(e2e|harness|interop|unit\/(api|devnet|protocols\/http402|sdk))\//;

/**
 * Little of tsc's heap is garbage, so Go should collect it mainly when it nears the limit. The limit is soft: a part that
 * outgrows it becomes slow, and should then be split. `--extendedDiagnostics` prints what each part needs.
 */
const GO_RUNTIME = { GOGC: '400', GOMEMLIMIT: '2250MiB' };

/**
 * Writes a project with the options of tsconfig.json, and returns its path.
 * @param {string} name
 * @param {string[]} files
 */
function writePart(name, files) {
  const path = join(CACHE, `${name}.json`);
  const project = { extends: join(root, 'tsconfig.json'), files: files.map((file) => join(root, file)), include: [] };
  writeFileSync(path, JSON.stringify(project));
  return path;
}

/** @param {string} name */
const resultsOf = (name) => join(CACHE, `${name}.tsbuildinfo`);

/**
 * Exits on errors, which a later part would repeat.
 * @param {string} name
 * @param {string} project
 */
function check(name, project) {
  // Each further checker would infer the types of the charts and the API again.
  const options = ['--checkers', '1', '--incremental', '--tsBuildInfoFile', resultsOf(name)];
  const { status } = spawnSync(process.execPath, [TSC, '-p', project, ...options, ...process.argv.slice(2)], {
    cwd: root,
    env: { ...GO_RUNTIME, ...process.env },
    stdio: 'inherit',
  });
  if (status !== 0) process.exit(status ?? 1);
}

await prepare(['lnd', 'extras']);

/** @type {{ files: string[] }} */
const { files } = JSON.parse(execFileSync(process.execPath, [TSC, '--showConfig'], { cwd: root, encoding: 'utf8' }));
const source = files.filter((file) => WITH_SOURCE.test(file));
const tests = files.filter((file) => !WITH_SOURCE.test(file));
// Both parts must have the same global declarations, or tsc reuses nothing from the first part.
const globals = [...files.filter((file) => file.endsWith('.d.ts')), 'node_modules/@types/compression/index.d.ts'];

mkdirSync(CACHE, { recursive: true });
check('source', writePart('source', [...globals, ...source]));
// The tests import most of the source, which tsc does not check again if it starts from the results above.
if (!existsSync(resultsOf('tests'))) copyFileSync(resultsOf('source'), resultsOf('tests'));
check('tests', writePart('tests', [...globals, ...tests]));
check('pages', 'tsconfig.dashboard.json');
