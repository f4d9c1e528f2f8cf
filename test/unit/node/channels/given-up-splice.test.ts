// @module-tag long
import { expect, it } from 'vitest';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
/* The peer has signed our splice in, and is away until our node has freed the coins. */
import type { SpliceOrder } from '../../../../src/lightning/channels/splicing/splicer.ts';
import { pairOf, type Pair } from '../../../harness/dishonest/splicing.ts';
import { channelOf, isClosed, tell } from '../../../harness/endings/endings.ts';
import { lock, REPLACEMENT, splice, SPLICE_IN } from '../../../harness/endings/splices.ts';
import { drain, mineAbove, statuses } from '../../../harness/mesh/adversity.ts';
import { alarmsOf, pays } from '../../../harness/opening/trio.ts';

/** The peer's machine fails after it has stored its tx_signatures, and before the lost messages arrive. */
async function peerFails({ mesh, owner, peer }: Pair, order: SpliceOrder, lost: readonly string[]): Promise<void> {
  peer.loses = (type) => lost.includes(type);
  owner.node.splicer.splice(channelOf(owner, peer), order).catch(() => {});
  await mesh.runFor(2_000);
  peer.crash();
  peer.loses = () => false;
}

it.each([
  [29, ['tx_signatures']],
  [31, ['tx_signatures']],
  [31, ['commitment_signed', 'tx_signatures']],
])('a channel works after its peer was down for %d minutes, and had lost %j', async (minutes, lost) => {
  const pair = await pairOf('peer away');
  const { mesh, owner, peer } = pair;
  await peerFails(pair, SPLICE_IN, lost);
  await mesh.runFor(minutes * 60_000);
  expect(owner.node.wallet.reservations()).toHaveLength(minutes < 30 ? 1 : 0);
  owner.crash();
  owner.start();
  peer.start();
  await mesh.runFor(600_000);

  await mesh.outcome(mesh.pay(owner, peer, 100_000_000n));
  await mesh.runFor(600_000);
  expect([statuses(owner), alarmsOf(owner)]).toEqual([['100000000 succeeded'], []]);
  await lock(mesh, owner, peer);
  expect(channelOf(owner, peer).data.fundingSatoshis).toBe(2_200_000n);
  expect([owner.node.wallet.reservations(), journalFaults(mesh)]).toEqual([[], []]);
});

it('a replacement is finished however long the peer was down', async () => {
  const pair = await pairOf('peer away');
  const { mesh, owner, peer } = pair;
  await splice(mesh, owner, peer, SPLICE_IN);
  await peerFails(pair, REPLACEMENT, ['tx_signatures']);
  await mesh.runFor(31 * 60_000);
  peer.start();
  await mesh.runFor(600_000);
  expect([await pays(mesh, owner, peer), channelOf(owner, peer).data.splices?.length]).toEqual(['succeeded', 2]);
});

it('a channel whose freed coins are spent signs nothing, offers nothing, and keeps its alarm', async () => {
  const pair = await pairOf('peer away');
  const { mesh, owner, peer } = pair;
  await peerFails(pair, SPLICE_IN, ['tx_signatures']);
  await mesh.runFor(31 * 60_000);
  const sent = new Set<string>();
  owner.loses = (type) => (sent.add(type), false);
  peer.start();
  mesh.cut(owner, peer);
  await drain(mesh, owner, peer);
  mesh.heal(owner, peer);
  await mesh.runFor(600_000);
  const payment = await pays(mesh, owner, peer).catch(() => 'failed');
  expect([payment, sent.has('channel_reestablish'), sent.has('tx_signatures'), sent.has('update_add_htlc')]).toEqual([
    'failed',
    true,
    false,
    false,
  ]);
  const message = expect.stringMatching(/^channel .* cannot carry payments: .*only a force close/);
  expect(owner.node.alarms.list()).toContainEqual(expect.objectContaining({ code: 'splice_stalled', message }));
  await tell(mesh, owner, peer, { type: 'forceClose' });
  for (let block = 0; block < 30; block++) await mineAbove(mesh);
  expect([isClosed(owner, peer), journalFaults(mesh)]).toEqual([true, []]);
});
