import { expect, it } from 'vitest';
import { encodeMessage } from '../../../../protocols/wire/messages.ts';
import { GossipQuestion } from '../../../../src/adapters/bolt8/gossip-question.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { defaultNetworkLimits } from '../../../../src/lightning/network/limits.ts';
import { end } from '../../../harness/gossip/sync-pair.ts';
import { CHAIN_HASH, keysOf, scid, update } from '../../../harness/graph/gossip.ts';

it('hands over answers that come one by one in batches, and all of them with the last', async () => {
  const clock = new VirtualClock(0);
  const query = encodeMessage({ type: 'query_short_channel_ids', chainHash: CHAIN_HASH, shortChannelIds: [scid(100)] });
  const question = new GossipQuestion(query, () => true, clock, defaultNetworkLimits);
  const answer = update(scid(100), keysOf(1), keysOf(2));
  for (let index = 1; index <= 60; index++) clock.setTimer(21 * index, () => question.push(index < 60 ? answer : end));
  const readAtMs: number[] = [];
  const read = async (): Promise<void> => {
    for await (const _ of question.answers()) readAtMs.push(clock.now());
  };
  await Promise.all([read(), clock.run({ untilMs: 2_000 })]);
  expect([readAtMs.length, [...new Set(readAtMs)]]).toEqual([60, [521, 1_025, 1_260]]);
});
