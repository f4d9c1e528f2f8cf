// @module-tag long
import { describe, expect, it } from 'vitest';
import { storyFaults } from '../harness/audit/story-faults.ts';
import { longAfter, sampled } from '../harness/effort.ts';
import { playPair } from '../harness/endings/pair.ts';
import { casesOf, nameOf } from '../harness/endings/table.ts';

/*
 * Channels that end by agreement, with either side's latest commitment, or with what a cheater had revoked: the table of docs/reference/channel-endings.md, each case
 * with two whole nodes on one chain, from the opening to the last confirmation.
 */
describe.each(['mutual', 'latest', 'revoked'] as const)('%s', (closing) => {
  for (const [index, end] of sampled(casesOf(closing)).entries())
    it(nameOf(end), longAfter(2, index), async () => {
      expect(await playPair(end, async (mesh, facts) => storyFaults(mesh, facts))).toEqual([]);
    });
});
