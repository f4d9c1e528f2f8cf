import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { searchText } from '../../../src/cli/local/attack-search.ts';

it.each([
  [0, /failed$/],
  [1, /\n1 sequence is kept\. It reaches 63 /],
  [2, /\n2 sequences are kept\. They reach 63 /],
])('sums up a search that keeps %i sequences', (numKept, text) => {
  const result = { numRuns: 2, numFailed: 0, numKept, numReached: 63, elapsedMs: 0, effects: {}, tolerated: {} };
  expect(searchText(result, '')).toMatch(text);
});

it.each([
  ['jbo.ts', 'job.test.ts', 'jbo.ts is no file or folder'],
  ['job.ts', 'jbo.test.ts', '--tests: no test of these tiers'],
])('refuses to mutate %s with %s', { tags: 'long' }, (source, test, message) => {
  const program = ['--import', './test/harness/loader/register.mjs', 'test/mutation/main.ts', '--count=2', '--jobs=1'];
  const paths = [`src/bitcoin/sweep/${source}`, '--tests', `test/unit/bitcoin/sweep/${test}`];
  const result = spawnSync(process.execPath, [...program, ...paths], { encoding: 'utf8' });
  expect(result).toMatchObject({ status: 2, stderr: expect.stringContaining(message) });
});
