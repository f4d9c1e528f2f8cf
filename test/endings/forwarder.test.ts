import { describe, expect, it } from 'vitest';
import { longAfter, sampled } from '../harness/effort.ts';
import { linesOf } from '../harness/endings/line-table.ts';
import { nameOfLine, playLine } from '../harness/endings/line.ts';

/*
 * Channels that end on either side of a forwarder, or on both: what stands upstream is settled exactly as what stood downstream (docs/reference/channel-endings.md).
 */
describe.each(['downstream', 'upstream', 'both'] as const)('%s', (where) => {
  for (const [index, line] of sampled(linesOf(where)).entries())
    it(nameOfLine(line), longAfter(2, index), async () => {
      expect(await playLine(line)).toEqual([]);
    });
});
