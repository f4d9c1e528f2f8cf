/** Reads the arguments of `scripts/explore`, whose help explains them. */
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { areas, drawn, mutantsOf, mutantText, mutated } from '../mutation/mutants.ts';
import { Explorer, NAMES, Violation } from './explorer.ts';
import { untakenIn } from './untaken.ts';
import { auditFiles, stepWords } from './witness.ts';
import { worlds, type Bounds } from './worlds.ts';

const PROGRESS_MS = 10_000;
const number = (value: number): string => value.toLocaleString('en-US');

const count = z.int().min(0);
const someBounds = z
  .strictObject({
    opens: z.boolean(),
    announces: z.boolean(),
    isZeroConf: z.boolean(),
    format: z.enum(['anchors', 'zero_fee']),
    contribution: count,
    htlcs: z.tuple([count.max(3), count.max(3)]),
    feeUpdates: count,
    close: z.enum(['legacy', 'simple']),
    splices: count,
    reorgs: count,
    signsLate: z.boolean(),
    interruptions: count.or(z.literal('any').transform(() => Infinity)),
  })
  .partial();

function refuse(message: string): never {
  console.error(`${message} (see scripts/explore --help)`);
  process.exit(2);
}

function readArguments() {
  const text = { type: 'string' } as const;
  const options = { small: { type: 'boolean' }, bounds: text, out: text, untaken: text, mutate: text } as const;
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    return {
      ...values,
      names: positionals,
      changes: someBounds.parse(JSON.parse(values.bounds ?? '{}')) as Partial<Bounds>,
    };
  } catch (error) {
    if (error instanceof SyntaxError) refuse(`--bounds takes JSON in single quotes, such as '{"reorgs":1}'`);
    return refuse(error instanceof z.ZodError ? `--bounds: ${z.prettifyError(error)}` : (error as Error).message);
  }
}

const { names, small, changes, out = '.', untaken, mutate: seed } = readArguments();
const fromCaller = (path: string): string => resolve(process.env.RUNNEL_CALLER ?? '.', path);

function report(name: string, bounds: Bounds, { message, steps }: Violation): void {
  console.log(`${name}: ${message}\n\nA shortest way there:`);
  for (const [at, step] of steps.entries()) console.log(`${String(at + 1).padStart(4)}. ${stepWords(step)}`);
  const files = auditFiles(bounds, steps);
  const paths = NAMES.flatMap((end) => {
    const [text, path] = [files[end], join(out, `${name}-${end}.audit`)];
    if (text === undefined) return [];
    mkdirSync(fromCaller(out), { recursive: true });
    writeFileSync(fromCaller(path), text);
    return path;
  });
  const runnel = relative(fromCaller('.'), 'scripts/runnel');
  console.log(
    paths.length === 0
      ? '\nThere is no audit file, since the channel has no funding yet.'
      : `\nPlay it before you change the charts: ./${runnel} audit view ${paths.join(' ')}`,
  );
}

function explore(name: string, bounds: Bounds): void {
  let explorer: Explorer;
  try {
    explorer = new Explorer(bounds);
  } catch (error) {
    console.log(
      `${name}: its first state cannot be reached (${String(error)}). The world opening explores the way there.`,
    );
    process.exitCode = 1;
    return;
  }
  const startMs = performance.now();
  let toldMs = startMs;
  try {
    const states = explorer.run((doing, done) => {
      if (performance.now() < toldMs + PROGRESS_MS) return;
      toldMs = performance.now();
      console.error(`${name}: of ${number(explorer.size)} states found so far, ${number(done)} ${doing}`);
    });
    const seconds = Math.round((performance.now() - startMs) / 1_000);
    console.log(`${name}: all checks hold in ${number(states)} states (${seconds} s)`);
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    report(name, bounds, error);
    process.exitCode = 1;
  }
}

function listUntaken(file: string): void {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true)
    refuse(`There is no file ${file}. Run tests with RUNNEL_TRANSITIONS=${file} first`);
  const { all, untaken: ids } = untakenIn(file);
  console.log([...ids, `${ids.length} of ${all.length} transitions were never taken.`].join('\n'));
}

function mutate(seed: string): void {
  const mutant = drawn(mutantsOf(areas()[0]!), seed, 1)[0]!;
  writeFileSync(mutant.file, mutated(readFileSync(mutant.file, 'utf8'), [mutant]));
  console.log(`${mutantText(mutant)}\nUndo it with: git restore ${mutant.file}`);
}

if (seed !== undefined) mutate(seed);
else if (untaken !== undefined) listUntaken(fromCaller(untaken));
else {
  const unknown = names.find((name) => !Object.hasOwn(worlds, name));
  if (unknown !== undefined) refuse(`There is no world ${unknown}. Choose from ${Object.keys(worlds).join(', ')}`);
  for (const name of names.length > 0 ? names : Object.keys(worlds))
    explore(name, { ...worlds[name]![small ? 'small' : 'full'], ...changes });
}
