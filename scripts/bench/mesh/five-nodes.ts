/** Gives the benchmarks of test meshes their topology, and the library as users load it. */
import type * as Testing from '../../../src/devnet/testing/testing.ts';

export const channels = [
  ['alice', 'bob'],
  ['bob', 'carol'],
  ['carol', 'dave'],
  ['dave', 'erin'],
  ['erin', 'alice'],
  ['alice', 'carol'],
  ['bob', 'dave'],
] as const;

/** The bundle exists only after the compiler has run, so the compiler must not look for it. */
const BUNDLE = new URL('../../../programs/testing.js', import.meta.url);

export const loadTesting = (): Promise<typeof Testing> => import(BUNDLE.href);
