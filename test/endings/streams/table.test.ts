/** Two whole nodes play each row of docs/reference/stream-endings.md, from the funding to the last confirmation. */
import { describe, expect, it } from 'vitest';
import { expectEnding } from '../../harness/streams/endings/books.ts';
import { ENDINGS } from '../../harness/streams/endings/table.ts';

describe.each(ENDINGS.map((ending) => [ending.name, ending] as const))('%s', (_name, ending) => {
  it.each(ending.reorgs)('reorgs: %s', async (reorgs) => {
    const { miner } = await expectEnding(ending, { reorgs });
    expect(miner.reorgs).toBe({ none: 0, each: ending.transactions.length, deep: 2 }[reorgs]);
  });
});
