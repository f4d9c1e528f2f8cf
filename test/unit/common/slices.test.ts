import { expect, it } from 'vitest';
import { inSlices, STEPS_PER_SLICE } from '../../../src/common/runtime/slices.ts';

it('pauses after each slice, and returns the result', async () => {
  let count = 0;
  function* steps() {
    while (++count <= 2.5 * STEPS_PER_SLICE) yield;
    return 'done';
  }
  const pauses: number[] = [];
  const result = await inSlices(steps(), (run) => {
    pauses.push(count);
    setImmediate(run);
  });
  expect([result, pauses]).toEqual(['done', [STEPS_PER_SLICE, 2 * STEPS_PER_SLICE]]);
});
