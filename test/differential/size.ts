import { askedSeed, effort } from '../harness/effort.ts';

/** How many transactions are compared, and from which seed: both can be set for long runs. */
export const CASES = effort({ usual: 300, thorough: 1_000 });
export const SEED = askedSeed ?? 'differential';
