/** The program behind scripts/mutate. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { table } from '../../src/common/text.ts';
import { testFiles, type Tier } from '../tiers.ts';
import { Campaign, type Result } from './campaign.ts';
import { areas, drawn, mutantsOf, mutantText } from './mutants.ts';
import { Sandbox } from './sandbox.ts';

const PROGRESS_MS = 20_000;

const text = { type: 'string' } as const;
const { values, positionals: paths } = parseArgs({
  allowPositionals: true,
  options: {
    seed: text,
    count: text,
    jobs: text,
    out: text,
    again: text,
    tier: text,
    tests: { ...text, multiple: true },
  },
});
const { seed = '1', count = '150', jobs = '2', out, again, tier, tests = [] } = values;

function refuse(message: string): never {
  console.error(`${message}. See ./scripts/mutate --help`);
  process.exit(2);
}

if (!/^[1-9][0-9]*$/.test(count) || !/^[1-9][0-9]*$/.test(jobs))
  refuse('--count and --jobs take a whole number from 1 on');
if (tier !== undefined && tier !== 'quick' && tier !== 'ci') refuse(`--tier takes quick or ci, got ${tier}`);
const tiers: Tier[] = tier === undefined ? ['quick', 'ci'] : [tier];
/** A test that runs built programs would need a new build for each mutant. */
const files = testFiles
  .filter(({ hasProcesses, text }) => !hasProcesses && !text.includes('compilePrograms'))
  .filter((file) => file.tiers.some((each) => tiers.includes(each)))
  .map(({ path }) => path)
  .filter((path) => tests.length === 0 || tests.some((prefix) => path.startsWith(prefix)));
for (const path of paths) if (!existsSync(path)) refuse(`${path} is no file or folder in ${process.cwd()}`);
// Without a test, every mutant that compiles would count as a survivor.
for (const prefix of tests)
  if (!files.some((path) => path.startsWith(prefix)))
    refuse(
      `--tests: no test of these tiers has a path that begins with ${prefix}; expected one such as test/unit/bitcoin`,
    );
const fromCaller = (path: string): string => resolve(process.env.RUNNEL_CALLER ?? '.', path);

/** A survivor is found again by the text of its line, since the lines around it may have changed. */
function mutants(): Result[] {
  const all = mutantsOf(paths.length > 0 ? paths : areas().flat());
  if (again === undefined) return drawn(all, seed, Number(count));
  const earlier: Result[] = JSON.parse(readFileSync(join(fromCaller(again), 'results.json'), 'utf8')).mutants;
  return earlier.flatMap(({ killer, file, line, before, after }) => {
    const same = all.filter((each) => each.file === file && each.before === before && each.after === after);
    return killer === undefined
      ? same.toSorted((a, b) => Math.abs(a.line - line) - Math.abs(b.line - line)).slice(0, 1)
      : [];
  });
}

function rowOf(name: string, results: readonly Result[]): string[] {
  const numSurvivors = results.filter(({ killer }) => killer === undefined).length;
  const numByCompiler = results.filter(({ killer }) => killer === 'the compiler').length;
  const counts = [results.length, results.length - numSurvivors - numByCompiler, numByCompiler, numSurvivors];
  return [name, ...counts.map(String), `${(100 - (100 * numSurvivors) / results.length).toFixed(1)} %`];
}

let toldMs = 0;
function tell(progress: string): void {
  if (Date.now() - toldMs < PROGRESS_MS) return;
  toldMs = Date.now();
  console.error(progress);
}

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130));
const folder = out === undefined ? mkdtempSync(join(tmpdir(), 'runnel-mutants-')) : fromCaller(out);
mkdirSync(folder, { recursive: true });
console.error(`After an interruption, --out ${folder} goes on.`);
const copies = Array.from({ length: Number(jobs) }, (_, index) => join(folder, `checkout-${index + 1}`));
const fresh = () => ({ mutants: mutants(), files: files.map((file) => ({ file })) });
const campaign = new Campaign(
  join(folder, 'results.json'),
  fresh,
  copies.map((copy) => new Sandbox(copy, tiers)),
  tell,
);
await campaign.run();
for (const copy of copies) rmSync(copy, { recursive: true });

const results = campaign.state.mutants;
const rows = areas().flatMap((folders, index) => {
  const own = results.filter(({ file }) => folders.some((each) => file.startsWith(`${each}/`)));
  return own.length === 0 ? [] : [rowOf(`${index + 1} ${folders[0]}, …`, own)];
});
for (const survivor of results.filter(({ killer }) => killer === undefined)) console.log(`${mutantText(survivor)}\n`);
const heads = ['AREA', 'MUTANTS', 'BY TESTS', 'BY THE COMPILER', 'SURVIVED', 'KILLED'];
console.log(table(heads, [...rows, rowOf('all', results)], ''));
console.log(`\n${join(folder, 'results.json')} names the test that killed each mutant.`);
