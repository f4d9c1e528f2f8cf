/**
 * Tests that could run for hours try a part of their cases, so that the suite fits into the time that CI has. They try
 * all with `RUNNEL_THOROUGH=1`, which `./scripts/test --thorough` sets.
 */
export const isThorough = process.env['RUNNEL_THOROUGH'] === '1';

/** Replaces the fixed seed of a test that draws its cases at random. */
export const askedSeed: string | undefined = process.env['RUNNEL_SEED'];

function countOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  // Any other text would give a loop without a single case, which passes.
  if (!/^[1-9][0-9]*$/.test(text)) throw new Error(`RUNNEL_CASES takes a whole number from 1 on, got "${text}"`);
  return Number(text);
}

/** Replaces the number of cases that a test tries. */
export const askedCases: number | undefined = countOf(process.env['RUNNEL_CASES']);

/** Returns the number of cases to try. */
export const effort = ({ usual, thorough }: { readonly usual: number; readonly thorough: number }): number =>
  askedCases ?? (isThorough ? thorough : usual);

/** Cases come in pairs and fours: a fifth of them has all kinds. */
const SHARE = 5;

/** The same fifth of them every time, or all. */
export const sampled = <Case>(cases: readonly Case[]): readonly Case[] =>
  isThorough ? cases : cases.filter((_, index) => index % SHARE === 0);

/** Returns the options of a case in a table. The first `count` cases are in the quick tier, and the others in CI's. */
export const longAfter = (count: number, index: number): { tags: string[] } => ({
  tags: index < count ? [] : ['long'],
});
