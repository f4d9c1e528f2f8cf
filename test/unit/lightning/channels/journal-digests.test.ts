// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { digestOf, isPlaceholder, toPlaceholder } from '../../../../protocols/onion/placeholder.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { checkChannels } from '../../../../src/lightning/channels/channel-check.ts';
import { replayChannel } from '../../../../src/lightning/channels/replay.ts';
import { rechained } from '../../../harness/audit/journal-forger.ts';
import { SplicedChannel } from '../../../harness/audit/spliced-channel.ts';
import { quiet, usable } from '../../../harness/endings/endings.ts';

/** Bob holds an HTLC of Alice's, while checkpoints come and another payment ends. */
async function holding() {
  const channel = await SplicedChannel.open(4);
  const { mesh, alice, bob } = channel;
  onTestFinished(() => mesh.end());
  const { invoice } = await mesh.outcome(
    bob.node.payments.createInvoice({ amountMsat: 5_000_000n, description: '', hold: {} }),
  );
  await mesh.outcome(alice.node.payments.pay({ invoice: invoice! }));
  await mesh.runFor(1_000);
  await channel.pay(alice, 1_000n);
  const onion = alice.node.channelStore.load(0)!.htlcs[0]!.details.onionRoutingPacket;
  return { mesh, alice, bob, onion };
}

it('a stand-in has the length and the digest of its packet, and stands in for itself', () => {
  const packet = Uint8Array.from({ length: 292 }, (_, at) => at);
  const placeholder = toPlaceholder(packet.slice());
  expect([placeholder.length, digestOf(placeholder)]).toEqual([292, sha256(packet)]);
  expect(toPlaceholder(placeholder.slice())).toEqual(placeholder);
  expect([placeholder, packet, new Uint8Array(292)].map(isPlaceholder)).toEqual([true, false, false]);
  expect(toPlaceholder(packet.slice(0, 50))).toEqual(packet.slice(0, 50));
});

it('both journals have the digest of an onion, and show it as that', async () => {
  const { mesh, alice, bob, onion } = await holding();
  for (const { node } of [alice, bob]) {
    const api = nodeApi(node);
    const channel = (await mesh.outcome(api.channels({}))).channels[0]!.channelId;
    const { entries } = await mesh.outcome(api.journal({ channel, from: 0, limit: 200, decode: true }));
    const fields = entries.flatMap(({ decoded }) => decoded!.fields);
    expect(fields).toContainEqual({ name: 'onionRoutingPacketSha256', type: 'hex', value: hexOf(sha256(onion)) });
    expect(entries.map(({ text }) => text).join()).not.toContain(hexOf(onion.subarray(100, 132)));
  }
});

it("a checkpoint's digest must be that of the onion which an earlier version wrote into the journal", async () => {
  const { alice, onion } = await holding();
  const entries = alice.node.channelStore.journal(0, 0, Infinity).map(({ entry }) => entry);
  const added = entries.find(({ event }) => event.type === 'addHtlc')!;
  const withOnion = (onionRoutingPacket: Uint8Array) =>
    rechained(
      entries.map((entry) => (entry === added ? { ...entry, event: { ...entry.event, onionRoutingPacket } } : entry)),
    );
  expect(replayChannel(withOnion(onion))).toMatchObject({ ok: true });
  expect(replayChannel(withOnion(onion.toReversed()))).toMatchObject({ reason: expect.stringContaining('checkpoint') });
});

it('a channel that is repaired from its journal keeps the onions of its HTLCs', async () => {
  const { channelStore, options } = (await holding()).bob.node;
  const sound = channelStore.load(0);
  options.database.run('UPDATE htlcs SET id_u64 = id_u64 + 4');
  options.database.run("UPDATE channels SET row = replace(row, 'toLocalMsat', 'toLocalMsau')");
  expect(atOnce(checkChannels(channelStore, options.signer))).toEqual([0]);
  expect(channelStore.load(0)).toEqual(sound);
});

it("a repair does not take a peer's packet that looks like the stand-in of an onion", async () => {
  const { bob, onion } = await holding();
  const { channelStore, options } = bob.node;
  const sound = channelStore.load(0);
  const attribution = toPlaceholder(onion.slice()).slice(0, 920);
  options.database.run("INSERT INTO htlc_attributions VALUES (0, 'offered', 9, ?)", attribution);
  options.database.run("UPDATE channels SET row = replace(row, 'toLocalMsat', 'toLocalMsau')");
  expect(atOnce(checkChannels(channelStore, options.signer))).toEqual([0]);
  expect(channelStore.load(0)).toEqual(sound);
});

it.each([
  ['its own onion', 1],
  ['all onions of its channel', 0],
])('an unsent forward fails after the loss of %s, and a sent one is settled', async (_, firstId) => {
  const mesh = await Mesh.create({ seed: 'lost onions', nodes: ['alice', 'bob', 'carol'] });
  onTestFinished(() => mesh.end());
  const [alice, bob, carol] = [mesh.named('alice'), mesh.named('bob'), mesh.named('carol')];
  await quiet(mesh);
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.outcome(mesh.openChannel(bob, carol, 1_000_000n));
  await quiet(mesh);
  await mesh.mine(6);
  await usable(mesh);
  await mesh.runFor(120_000);
  // Bob cannot sign the second HTLC before Carol has answered his first signature.
  bob.loses = (_type, to) => to === carol.nodeId;
  for (const amountMsat of [5_000_000n, 6_000_000n]) {
    await mesh.outcome(mesh.pay(alice, carol, amountMsat));
    await mesh.runFor(1_000);
  }
  expect(bob.node.channelStore.load(1)!.htlcs.map(({ state }) => state)).toEqual(['SENT_ADD_COMMIT', 'SENT_ADD_HTLC']);
  bob.crash();
  bob.database.run('DELETE FROM htlc_onions WHERE channel_index = 0 AND id_u64 >= ?', firstId);
  bob.loses = () => false;
  bob.start();
  await mesh.runFor(120_000);
  expect(mesh.problems).toEqual([expect.stringContaining('storage_repaired')]);
  const { forwards } = bob.node.payments.listForwards();
  expect(forwards.slice(-2).map(({ status }) => status)).toEqual(['failed', 'settled']);
  expect([0, 1].map((index) => bob.node.channelStore.load(index)!.htlcs)).toEqual([[], []]);
});
