/** Writes and reads what `./scripts/test` leaves for `./scripts/test --rest`, in the folder that RUNNEL_FIRST_RUN names. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import type { JsonTestResults } from 'vitest/reporters';
import type { History } from '../chain/histories.ts';

export interface RecordedTest {
  readonly name: string;
  readonly histories: readonly History[];
}

const folder = process.env.RUNNEL_FIRST_RUN ?? '';
const [resultsPath, historiesPath] = [join(folder, 'results.json'), join(folder, 'histories')];

export const isFirstRunOver = folder !== '' && existsSync(resultsPath);

/** The results have many megabytes, so a worker reads them once. */
let results: JsonTestResults | undefined;

/** Returns the names of the tests of a file that have passed or failed. A name that a skipped test shares is left out. */
export function testsThatRan(path: string): Set<string> {
  if (!isFirstRunOver) return new Set();
  const { testResults } = (results ??= JSON.parse(readFileSync(resultsPath, 'utf8')) as JsonTestResults);
  const tests = testResults.find(({ name }) => name === path)?.assertionResults ?? [];
  const [ran, skipped] = [new Set<string>(), new Set<string>()];
  for (const { ancestorTitles, title, status } of tests) {
    (status === 'passed' || status === 'failed' ? ran : skipped).add([...ancestorTitles, title].join(' > '));
  }
  return new Set([...ran].filter((name) => !skipped.has(name)));
}

export function saveRecorded(testFile: string, testId: string, test: RecordedTest): void {
  const place = join(historiesPath, encodeURIComponent(testFile));
  mkdirSync(place, { recursive: true });
  writeFileSync(join(place, testId), serialize(test));
}

export const recordedFiles = (): string[] =>
  isFirstRunOver && existsSync(historiesPath) ? readdirSync(historiesPath).map(decodeURIComponent) : [];

/** Reads one test at a time, since the histories of a file may be large. */
export function* recordedTests(testFile: string): Generator<RecordedTest> {
  const place = join(historiesPath, encodeURIComponent(testFile));
  for (const testId of readdirSync(place)) yield deserialize(readFileSync(join(place, testId))) as RecordedTest;
}
