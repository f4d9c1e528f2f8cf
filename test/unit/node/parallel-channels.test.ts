/** BOLT 4, "Non-strict Forwarding": a forward may leave over any channel to the peer of the one that its onion names. */
// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { MAX_WAIT_MS } from '../../../machines/forwarding/peer-share.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { decodeJson } from '../../../protocols/json.ts';
import { decodeMessage, type MessageOf } from '../../../protocols/wire/messages.ts';
import { faultsOf } from '../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { summaryOf } from '../../harness/books/books.ts';

interface Options {
  /** Bob's side of the channel that Alice names. */
  readonly namedMsat?: bigint;
  readonly isOtherPublic?: boolean;
  readonly slots?: number;
}

/** Bob has two channels to Carol. Alice names the larger one, which is likelier to carry her payments. */
async function setUp({ namedMsat = 0n, isOtherPublic = true, slots = 483 }: Options = {}) {
  const mesh = await Mesh.create({
    seed: 'parallel',
    nodes: ['alice', 'bob', 'carol'],
    policyOf: (name) => (name === 'carol' ? { maxAcceptedHtlcs: slots } : {}),
  });
  onTestFinished(() => mesh.end());
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  await mesh.outcome(mesh.openChannel(alice, bob, 2_000_000n));
  await mesh.outcome(mesh.openChannel(carol, bob, 2_000_000n, { pushMsat: namedMsat }));
  await mesh.outcome(mesh.openChannel(bob, carol, 300_000n, { announce: isOtherPublic }));
  await mesh.settle();
  await mesh.mine(6);
  await mesh.runFor(20_000);
  const toCarol = (await nodeApi(bob.node).channels({})).channels.filter(({ nodeId }) => nodeId === carol.nodeId);
  const [named, other] = [2_000_000n, 300_000n].map((sat) => toCarol.find(({ capacitySat }) => capacitySat === sat)!);
  /** Alice pays without hints, so she knows only the public channels. */
  const send = async (count: number, amountMsat: bigint) => {
    const one = () => mesh.keysend(alice, carol, amountMsat);
    const hashes = await mesh.outcome(Promise.all(Array.from({ length: count }, one)));
    await mesh.runFor(10_000);
    return hashes.map((hash) => alice.node.payments.getPayment(hash));
  };
  const forwards = async () => (await nodeApi(bob.node).forwards({ limit: 100 })).forwards;
  const end = async (): Promise<void> => {
    await mesh.settle();
    expect(faultsOf(mesh)).toEqual([]);
    expect((await summaryOf(mesh, bob)).isBalanced).toBe(true);
  };
  return { mesh, alice, bob, carol, named: named!, other: other!, send, forwards, end };
}

describe('a forward that names a drained channel', () => {
  it.each([true, false])('leaves over another channel to that peer (public: %s)', async (isOtherPublic) => {
    const { named, other, send, forwards, end } = await setUp({ isOtherPublic });
    expect(await send(1, 15_000_000n)).toMatchObject([{ status: 'succeeded', attempts: [{}] }]);
    expect(await forwards()).toMatchObject([
      { status: 'settled', outgoing: { channelId: other.channelId, requestedShortChannelId: named.shortChannelId } },
    ]);
    await end();
  });

  it('does so also where the forwards before it in the same turn have drained the channel', async () => {
    const { named, other, send, forwards, end } = await setUp({ namedMsat: 70_000_000n });
    const payments = await send(6, 20_000_000n);
    expect(payments.map(({ status, attempts }) => [status, attempts.length])).toEqual(
      payments.map(() => ['succeeded', 1]),
    );
    const used = (await forwards()).map(({ outgoing }) => outgoing.channelId);
    expect([named, other].map(({ channelId }) => used.filter((id) => id === channelId).length)).toEqual([2, 4]);
    await end();
  });

  it('does not get the other channel for less than its fee', async () => {
    const { mesh, bob, named, other, send, forwards, end } = await setUp({ isOtherPublic: false });
    await mesh.outcome(nodeApi(bob.node).setpolicy({ channel: other.channelId, feeProportionalMillionths: 5_000 }));
    await mesh.runFor(11 * 60_000);
    expect(await send(1, 15_000_000n)).toMatchObject([{ status: 'failed' }]);
    expect(await forwards()).toMatchObject([
      { failureCode: 'temporary_channel_failure', outgoing: { channelId: named.channelId } },
    ]);
    await end();
  });

  it("fails with the named channel's update if the other one is too empty as well", async () => {
    const { mesh, bob, named, other, send, forwards } = await setUp({ isOtherPublic: false });
    await mesh.outcome(nodeApi(bob.node).setpolicy({ channel: named.channelId, feeBaseMsat: 900n }));
    await mesh.outcome(nodeApi(bob.node).setpolicy({ channel: other.channelId, feeBaseMsat: 7n }));
    expect(await send(1, 200_000_000n)).toMatchObject([{ status: 'succeeded' }]);
    expect(await send(1, 200_000_000n)).toMatchObject([{ status: 'failed' }]);
    expect((await forwards())[0]).toMatchObject({ status: 'failed', outgoing: { channelId: other.channelId } });
    const row = bob.database.get<{ failure: string }>("SELECT failure FROM circuits WHERE state = 'failed'");
    const { failure } = decodeJson(row!.failure) as { failure: { channelUpdate: Uint8Array } };
    const update = decodeMessage(failure.channelUpdate) as MessageOf<'channel_update'>;
    expect([formatScid(update.shortChannelId), update.feeBaseMsat]).toEqual([named.shortChannelId, 900]);
  });
});

describe('held forwards over two channels', () => {
  it("take the peer's share of each, and end where they went after a crash", async () => {
    const { mesh, alice, bob, carol, named, other, forwards, end } = await setUp({ namedMsat: 900_000_000n, slots: 4 });
    const hold = () => mesh.outcome(mesh.pay(alice, carol, 1_000_000n, { blocks: 20 }));
    const hashes: Uint8Array[] = [];
    for (let count = 0; count < 5; count++) {
      hashes.push(await hold());
      await mesh.runFor(1_000);
    }
    const places = async () => (await forwards()).map(({ state, outgoing }) => [state, outgoing.channelId]).reverse();
    const offered = [named, named, other, other].map(({ channelId }) => ['offered', channelId]);
    expect(await places()).toEqual([...offered, ['waiting', named.channelId]]);
    const settle = (hash: Uint8Array) => mesh.outcome(carol.node.payments.settleInvoice(hash));
    // The forward that waits for the named channel finds room in the other one when its wait is over.
    await settle(hashes[2]!);
    await mesh.runFor(MAX_WAIT_MS);
    bob.crash();
    bob.start();
    await mesh.runFor(5_000);
    expect((await places()).at(-1)).toEqual(['offered', other.channelId]);
    for (const hash of hashes.toSpliced(2, 1)) await settle(hash);
    await end();
    expect((await forwards()).map(({ status }) => status)).toEqual(hashes.map(() => 'settled'));
  });
});
