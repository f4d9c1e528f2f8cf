// @module-tag long
import { expect, it, onTestFinished, vi } from 'vitest';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { readHeader } from '../../../../src/features/audit/header.ts';
import { versionFor, versionOfJournal } from '../../../../src/features/audit/version.ts';
import type { ChainedEntry } from '../../../../src/lightning/channels/journal.ts';
import { PeerManager } from '../../../../src/lightning/peers/peer-manager.ts';
import { exportOf, SplicedChannel } from '../../../harness/audit/spliced-channel.ts';
import { ELSEWHERE } from '../../../harness/channel/splices.ts';
import { tell, usable } from '../../../harness/endings/endings.ts';
import { hearFrom } from '../../../harness/endings/new-key.ts';
import { splice, SPLICE_IN } from '../../../harness/endings/splices.ts';

/** Alice and Bob have made no payment, and cannot splice until the test says so. */
async function setUp() {
  const peer = { canSplice: false };
  const { channelFeatures } = PeerManager.prototype;
  const spy = vi.spyOn(PeerManager.prototype, 'channelFeatures').mockImplementation(function (this: PeerManager, id) {
    return channelFeatures.call(this, id)?.filter((name) => peer.canSplice || name !== 'option_splice');
  });
  onTestFinished(() => spy.mockRestore());
  const channel = await SplicedChannel.open();
  const { mesh, alice, bob } = channel;
  onTestFinished(() => mesh.end());
  async function reconnect(canSplice: boolean): Promise<void> {
    peer.canSplice = canSplice;
    bob.crash();
    bob.start();
    await mesh.runFor(10_000);
    await usable(mesh);
  }
  /** Returns the version that the entries need. The export itself has version 10, since it names the channel's blocks. */
  async function versionOf(node: MeshNode): Promise<number> {
    const lines = await mesh.outcome(exportOf(node));
    expect(verifyTexts(lines).failure).toBeUndefined();
    const { version, numEntries, notes } = readHeader(lines[0]!);
    expect([version, notes?.localAlias]).toEqual([10, node.name]);
    return mesh.outcome(versionOfJournal(node.node.channelStore, 0, numEntries - 1));
  }
  return { channel, mesh, alice, bob, reconnect, versionOf };
}

it('a journal needs only version 1 until one of its entries names a peer that can splice', async () => {
  const { channel, alice, bob, reconnect, versionOf } = await setUp();
  await reconnect(false);
  expect([await versionOf(alice), await versionOf(bob)]).toEqual([1, 1]);
  await reconnect(true);
  expect(await versionOf(alice)).toBe(2);
  await reconnect(false);
  await channel.mesh.mine(3);
  expect(await versionOf(alice)).toBe(2);
});

it('a payment needs version 4, also when the file has more than a page of other entries after it', async () => {
  const { channel, alice, bob, reconnect, versionOf } = await setUp();
  await channel.pay(alice, 2_000_000n);
  for (let time = 0; time < 35; time++) await reconnect(false);
  expect([await versionOf(alice), await versionOf(bob)]).toEqual([4, 4]);
});

it('a fulfillment payload needs version 9, in a removal and in a checkpoint', () => {
  const decided = { removal: { kind: 'fulfilled', fulfillmentPayload: new Uint8Array(1) } };
  const events = [
    { type: 'removeHtlc', ...decided },
    { type: 'checkpoint', snapshot: { htlcs: [decided], data: {} } },
    { type: 'checkpoint', snapshot: { htlcs: [], data: { heldRemovals: [decided] } } },
  ];
  expect(events.map((event) => versionFor([{ entry: { event } } as unknown as ChainedEntry]))).toEqual([9, 9, 9]);
});

it("the node's approval of a splice needs version 3", async () => {
  const { mesh, alice, bob, reconnect, versionOf } = await setUp();
  await reconnect(true);
  await splice(mesh, alice, bob, SPLICE_IN);
  expect([await versionOf(alice), await versionOf(bob)]).toEqual([2, 3]);
});

it('a cold address for a close, or a message of a splice that was never offered, needs version 2', async () => {
  const { mesh, alice, bob, versionOf } = await setUp();
  await tell(mesh, bob, alice, { type: 'closeTo', script: ELSEWHERE });
  await hearFrom(mesh, alice, bob, { type: 'tx_complete' });
  expect([await versionOf(alice), await versionOf(bob)]).toEqual([2, 2]);
});
