/** Two whole nodes play each row of docs/reference/stream-endings.md, from the funding to the last confirmation. */
import { describe, expect, it } from 'vitest';
import { longAfter } from '../../harness/effort.ts';
import { expectEnding } from '../../harness/streams/endings/books.ts';
import { ENDINGS } from '../../harness/streams/endings/table.ts';

describe.each(ENDINGS.map((ending) => [ending.name, ending] as const))('%s', (_name, ending) => {
  for (const [index, reorgs] of ending.reorgs.entries())
    it(`ends as the table says, with reorgs: ${reorgs}`, longAfter(1, index), async () => {
      const { miner } = await expectEnding(ending, { reorgs });
      expect(miner.reorgs).toBe({ none: 0, each: ending.transactions.length, deep: 2 }[reorgs]);
    });
});
