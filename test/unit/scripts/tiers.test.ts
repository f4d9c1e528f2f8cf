import { expect, it } from 'vitest';
import { usesExtras } from '../../../scripts/testing/importers.mjs';
import { testFile, testFiles, WITH_PROCESSES_IN_CI } from '../../tiers.ts';

const quick = testFiles.filter(({ tiers }) => tiers[0] === 'quick');
const paths = quick.map(({ path }) => path);

it("every file that CI's tier names exists", () => {
  expect(testFiles.map(({ path }) => path)).toEqual(expect.arrayContaining([...WITH_PROCESSES_IN_CI]));
});

it.each([
  ['test/unit/a.test.ts', '', ['quick']],
  ['test/unit/a.test.ts', '// TAG long', ['ci']],
  ['test/unit/a.test.ts', '/** TAG long */', ['ci']],
  ['test/unit/a.test.ts', '// TAG extra', ['extra']],
  ['test/unit/a.test.ts', "{ tags: 'long' }, { tags: ['extra'] }", ['quick', 'ci', 'extra']],
  ['test/e2e/a.test.ts', '', ['extra']],
  ['test/e2e/signer.test.ts', "{ tags: 'extra' }", ['ci', 'extra']],
])('%s with "%s" has tests in the tiers %j', (path, text, tiers) => {
  // Vitest would apply a tag that this file spells out.
  expect(testFile(path, text.replace('TAG', '@module-tag')).tiers).toEqual(tiers);
});

it.each(['endings', 'losses', 'towers', 'simulation'])('the quick tier has a sample of test/%s', (suite) => {
  expect(paths.filter((path) => path.startsWith(`test/${suite}/`)).length).toBeGreaterThan(1);
});

it('no quick test runs on some machines only', () => {
  expect(quick.filter(({ text }) => /\.(skip|run)If\(/.test(text)).map(({ path }) => path)).toEqual([]);
});

it('no quick test needs the packages of test/extras', () => {
  expect(usesExtras(['test/unit/sdk/paywall/mcp.test.ts'])).toBe(true);
  expect(paths.filter((path) => usesExtras([path]))).toEqual([]);
});
