/** The program behind `./scripts/test` and `npm test`. `vitest.config.ts` says which files each tier has. */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { node, outputOf, root, say, SetupError, tool } from '../setup/commands.mjs';
import { prepare } from '../setup/prepare.mjs';
import { testsChangedSince } from './importers.mjs';
import { minutesOf } from './reporter.mjs';

/** @import { Results } from './reporter.mjs' */

const HELP = `Runs the tests. docs/internals/testing.md explains the tiers.

Usage: scripts/test [options] [files or folders] [arguments for vitest]
  (nothing)           the lint and the quick tier, without a build
  <files or folders>  all tests in them, and nothing else
  --changed [commit]  the lint, the test files that have changed since the commit (HEAD by default). After any
                      change, also the tests of the docs, and the quick tests that import a changed file.
  --ci                also the types, the build and CI's tier. A test that skips itself counts as failed.
  --all               also the extra tier: all other tests, and repeats on a bitcoind, with light nodes and on a cluster mempool
  --thorough          like --all, but tests try all their cases instead of a sample, and properties use a new seed
  --rest              like --all, but without the lint and the quick tier. With --ci, it leaves these out of --ci.
`;
const FLAGS = ['--ci', '--all', '--thorough', '--rest'];
const MAX_LISTED = 50;
/** The summary names the slowest files of a run that has more files than this. */
const NUM_SLOWEST = 5;

/** @type {Results} */
const total = { passed: {}, failed: [], skipped: [], times: [] };

/** @type {(group: string, count: number) => void} */
const countPassed = (group, count) => void (total.passed[group] = (total.passed[group] ?? 0) + count);

/**
 * A check counts as one test.
 *
 * @param {string} name
 * @param {() => Promise<unknown>} work
 * @returns {Promise<void>}
 */
async function check(name, work) {
  try {
    await work();
    countPassed('checks', 1);
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    say(`FAILED ${name}\n${error.message}`);
    total.failed.push(name);
  }
}

/** @type {() => Promise<unknown>} */
const lint = () =>
  Promise.all([
    check('the lint', () => outputOf(tool('oxlint', 'oxlint'))),
    check('the format (npm run format corrects it)', () => outputOf(tool('oxfmt', 'oxfmt', '--check'))),
  ]);

/** @type {(args: readonly string[]) => Promise<void>} */
async function runVitest(args) {
  const [program = '', ...rest] = tool('vitest', 'vitest', 'run', '--reporter=./scripts/testing/reporter.mjs', ...args);
  const child = spawn(program, rest, { cwd: root, stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  const numFailed = total.failed.length;
  child.on('message', (/** @type {Results} */ { passed, failed, skipped, times }) => {
    for (const [tier, count] of Object.entries(passed)) countPassed(tier, count);
    total.failed.push(...failed);
    total.skipped.push(...skipped);
    total.times.push(...times);
  });
  const [status, signal] = await once(child, 'close');
  if (status !== 0 && total.failed.length === numFailed)
    total.failed.push(`vitest, which ended with ${signal ?? `status ${status}`}: see its output above`);
}

/** @type {(tiers: readonly string[]) => string[]} */
const projectsOf = (tiers) => tiers.map((tier) => `--project=${tier}:*`);

/** @type {(args: readonly string[]) => Promise<void>} */
async function runChanged([first, ...rest]) {
  const isCommit = first !== undefined && !first.startsWith('-');
  const [commit, args] = isCommit ? [first, rest] : ['HEAD', first === undefined ? [] : [first, ...rest]];
  const { edited, affected } = testsChangedSince(commit);
  const linted = lint();
  if (edited.length + affected.length === 0)
    say(`No test is affected by the changes since ${commit}, so only the lint and the format are checked.`);
  if (edited.length > 0) await runVitest([...edited, ...args]);
  if (affected.length > 0) await runVitest([...affected, ...projectsOf(['quick']), '--passWithNoTests', ...args]);
  await linted;
}

/** @type {(args: readonly string[]) => Promise<boolean>} */
async function namesFiles(args) {
  return args.length > 0 && (await import('vitest/node')).parseCLI(['vitest', 'run', ...args]).filter.length > 0;
}

/** @type {(words: readonly string[]) => Promise<void>} */
async function runTiers(words) {
  const [isCi, isAll, isThorough, isRest] = FLAGS.map((flag) => words.includes(flag));
  const args = words.filter((word) => !FLAGS.includes(word));
  const hasExtra = isAll || isThorough || (isRest && !isCi);
  const hasCi = hasExtra || isCi;
  const tiers = [...(isRest ? [] : ['quick']), ...(hasCi ? ['ci'] : []), ...(hasExtra ? ['extra'] : [])];
  const chosen = [...projectsOf(tiers), ...(hasExtra ? ['--mode=all'] : []), ...args];
  if (isThorough) {
    process.env.RUNNEL_THOROUGH = '1';
    process.env.RUNNEL_PROPERTY_SEED ??= String(randomInt(2 ** 30));
    say(`To repeat the properties' cases of this run, set RUNNEL_PROPERTY_SEED=${process.env.RUNNEL_PROPERTY_SEED}`);
  }
  if (await namesFiles(args)) await runVitest(hasCi ? chosen : args);
  else {
    say(`Running the ${tiers.length === 1 ? 'tier' : 'tiers'} ${new Intl.ListFormat('en').format(tiers)} …`);
    if (hasCi) await check('the build', () => prepare(['extras', 'everything']));
    const types = hasCi && check('the types', () => outputOf(node('scripts/setup/typecheck.mjs')));
    await Promise.all([types, isRest || lint(), runVitest(chosen)]);
  }
  // Otherwise a machine that lacks a program would pass with fewer tests.
  if (isCi && !hasExtra) total.failed.push(...total.skipped.splice(0).map((name) => `because it was skipped: ${name}`));
}

/** The failures come last, so that the end of a long output shows them. */
function summary() {
  const { passed, failed, skipped, times } = total;
  const slowest = times.length > NUM_SLOWEST ? times.toSorted((a, b) => b[1] - a[1]).slice(0, NUM_SLOWEST) : [];
  const groups = Object.entries(passed).map(([group, count]) => `${group} ${count}`);
  const numPassed = Object.values(passed).reduce((sum, count) => sum + count, 0);
  const numSkippedFiles = new Set(skipped.map((name) => name.split(' > ')[0])).size;
  return [
    ...slowest.map(([file, ms], index) => `${index ? '        ' : 'Slowest:'} ${(ms / 1e3).toFixed(1)} s  ${file}`),
    ...(skipped.length > 0 ? [`Skipped tests are in ${numSkippedFiles} of the files, such as ${skipped[0]}`] : []),
    ...failed.slice(0, MAX_LISTED).map((name) => `FAILED ${name}`),
    ...(failed.length > MAX_LISTED ? [`… and ${failed.length - MAX_LISTED} more`] : []),
    `It took ${minutesOf(performance.now())}.${groups.length > 1 ? ` Passed: ${groups.join(', ')}.` : ''}`,
    `${numPassed} passed, ${failed.length} failed${skipped.length > 0 ? `, ${skipped.length} skipped` : ''}`,
  ].join('\n');
}

const words = process.argv.slice(2);
try {
  if (words.includes('--help') || words.includes('-h')) process.stdout.write(HELP);
  else {
    await prepare(['install']);
    await (words[0] === '--changed' ? runChanged(words.slice(1)) : runTiers(words));
    process.stdout.write(`${summary()}\n`);
    process.exitCode = total.failed.length > 0 ? 1 : 0;
  }
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  say(error.message);
  process.exitCode = 2;
}
