/** Runs before each test file, and notes the numbers of the mutants whose expressions that file evaluates. */
import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import { afterAll, expect } from 'vitest';

const reached = new Set<number>();
Object.assign(globalThis, { reachMutant: (number: number) => reached.add(number) });

afterAll(() => {
  const file = relative('.', expect.getState().testPath!);
  appendFileSync('events.jsonl', `${JSON.stringify({ file, reached: [...reached] })}\n`);
});
