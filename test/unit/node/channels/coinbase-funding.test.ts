// @module-tag long
import { describe, expect, it } from 'vitest';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { ChannelPair, fundingDepth, reachConfirming } from '../../../harness/channel/pair.ts';
import { apiOf, channelWith, gatherTrio, openToBob, pays } from '../../../harness/opening/trio.ts';

/** The node finds each transaction at the place of the coinbase. */
function seeCoinbases({ node: { feed } }: MeshNode): void {
  const tellChannels = feed.tellChannels.bind(feed);
  feed.tellChannels = (channels, block, placed, turn) =>
    tellChannels(
      channels,
      block,
      [...placed].map(([, transaction]) => [0, transaction]),
      turn,
    );
}

describe('a channel that a coinbase funds', () => {
  it.each([
    ['waits', false, 'confirming'],
    ['pauses, if it is zero-conf,', true, 'normal'],
  ])('%s until 100 blocks hold that', async (_name, isZeroConf, state) => {
    const trio = await gatherTrio('coinbase', isZeroConf ? {} : { trusts: {} });
    const { mesh, alice, bob } = trio;
    seeCoinbases(bob);
    await openToBob(trio, { isZeroConf, announce: false });
    await mesh.mine(99);
    await mesh.runFor(1_000);
    const shown = await apiOf(bob).channel({ channel: alice.nodeId });
    expect(shown).toMatchObject({ state, fundingConfirmations: 99, minimumDepth: 100, spendableMsat: 0n });
    expect(await pays(mesh, alice, bob)).toBe('failed');
    await mesh.mine(1);
    await mesh.runFor(1_000);
    expect(channelWith(bob, alice).isUsable).toBe(true);
  });

  it('is ready as early as it was in a journal of the second edition', () => {
    const pair = new ChannelPair({ policy: { edition: 2 } });
    reachConfirming(pair);
    pair.bob.send({ ...fundingDepth(pair, 3), transactionIndex: 0 });
    expect(pair.bob.data.localReady).toBe(true);
  });
});
