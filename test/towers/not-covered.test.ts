import { expect, it } from 'vitest';
import { channelCover } from '../../src/api/answers/channels/channel-views.ts';
import { coverOf } from '../../src/api/answers/cover-view.ts';
import { renderAdded, renderTowers } from '../../src/cli/render/towers.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { Guarded } from '../harness/towers/guarded.ts';

it('a restored channel that no tower watches is not called covered', async () => {
  const guarded = await Guarded.open('restored');
  const { mesh, mallory, bob, attic } = guarded;
  const old = await guarded.keepAndPay();
  mallory.crash();
  bob.crash();
  bob.recovery = { backup: bob.backup ?? '' };
  bob.loseData();
  await mesh.runFor(100);
  bob.start();
  await mesh.runFor(5_000);
  await attic.watchFor(bob);
  const said = [coverOf(bob.node), channelCover(bob.node.towers.list(), guarded.channel)];
  const listed = await nodeApi(bob.node).towers({});
  expect(listed.cover.uncovered.numChannels).toBe(1);
  expect(renderTowers(listed)).toMatch(/1 channel with an unknown balance of ours[^]*may lack/);
  expect(listed.towers.map(renderAdded)).toEqual([expect.stringContaining('it cannot cover 1 channel')]);
  bob.crash();
  mesh.chain.mineOnly([old.commitment]);
  await mesh.runFor(5_000);
  await mesh.mine(3);
  expect(guarded.penaltyOf(old)).toBeUndefined();
  expect(said.filter(({ covered }) => covered).map(({ text }) => text)).toEqual([]);
});

it('the overview does not call a node covered that would lose what a stream channel has earned', async () => {
  const { mesh, mallory, bob } = await Guarded.watched('stream');
  const payer = nodeApi(mallory.node);
  const { channel, expiryHeight } = await mesh.outcome(payer.openstream({ nodeId: bob.nodeId, capacitySat: 500_000n }));
  await mesh.mine(3);
  await mesh.runFor(2_000);
  expect(coverOf(bob.node).covered).toBe(true);
  await mesh.outcome(payer.paystream({ channel, amountMsat: 400_000_000n }));
  expect(coverOf(bob.node).text).toMatch(/stream/);
  // On regtest the payee closes 20 blocks before the expiry.
  const streams = { numChannels: 1, earnedSat: 400_000n, onlineFromHeight: expiryHeight - 20 };
  expect(coverOf(bob.node)).toMatchObject({ covered: false, streams });
  expect(coverOf(bob.node).text).toContain(`Be online from block ${expiryHeight - 20} on`);
  await mesh.outcome(payer.closestream({ channel }));
  await mesh.runFor(2_000);
  expect(coverOf(bob.node).covered).toBe(false);
  await mesh.mine(1);
  await mesh.runFor(2_000);
  expect(coverOf(bob.node).text).toMatch(/^Watched/);
});
