/**
 * Tests that could run for hours try a part of their cases, so that the suite fits into the time that CI has. They try
 * all with `RUNNEL_THOROUGH=1`, which `./scripts/test --thorough` sets.
 */
export const isThorough = process.env['RUNNEL_THOROUGH'] === '1';

/** How many: as the variable of that name says, if it is set. */
export function effort(
  variable: string,
  { quick, thorough }: { readonly quick: number; readonly thorough: number },
): number {
  return Number(process.env[variable] ?? (isThorough ? thorough : quick));
}

/** Cases come in pairs and fours: a fifth of them has all kinds. */
const SHARE = 5;

/** The same fifth of them every time, or all. */
export const sampled = <Case>(cases: readonly Case[]): readonly Case[] =>
  isThorough ? cases : cases.filter((_, index) => index % SHARE === 0);

/** Returns the options of a case in a table. The first `count` cases are in every run, and the others are `long`. */
export const longAfter = (count: number, index: number): { tags: string[] } => ({
  tags: index < count ? [] : ['long'],
});
