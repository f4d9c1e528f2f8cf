// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import { encodeFeatures } from '../../../protocols/wire/features.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { journalFaults } from '../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { RECONNECTION_MS, STALL_MS } from '../../../src/lightning/channels/resumption-watch.ts';
import { channelsOf } from '../../harness/backup/lossy-mesh.ts';
import { ELSEWHERE } from '../../harness/channel/splices.ts';

const AMOUNT_MSAT = 5_000_000n;

async function setUp() {
  const mesh = await Mesh.create({ seed: 'resumption', nodes: ['alice', 'bob'] });
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { pushMsat: 400_000_000n }));
  await mesh.settle();
  await mesh.runFor(20_000);
  const statusOf = (hash: Uint8Array) => alice.node.payments.getPayment(hash).status;
  return { mesh, alice, bob, statusOf, disconnectBackoff: vi.spyOn(alice.node.peers, 'disconnect') };
}

const spliceOut = (node: MeshNode) =>
  node.node.splicer.splice(channelsOf(node)[0]!, {
    kind: 'out',
    output: { script: ELSEWHERE, amountSat: 100_000n },
    feeratePerKw: 1_000,
  });

/** The node sees those features in its peers by which it knows Core Lightning. */
function meetCoreLightning({ node: { peers } }: MeshNode): void {
  const features = encodeFeatures({
    gossip_queries_ex: 'optional',
    option_quiesce: 'optional',
    option_splice: 'optional',
  });
  vi.spyOn(peers, 'features').mockReturnValue(features);
}

describe('payments around the pause for a splice', () => {
  it.each([
    ['succeed if the peer is back soon', true, 'succeeded'],
    ['fail if it stays away', false, 'failed'],
  ])('wait when the connection ends, and %s', async (_name, isBack, status) => {
    const { mesh, alice, bob, statusOf } = await setUp();
    bob.loses = (type) => type === 'stfu';
    void spliceOut(alice).catch(() => {});
    await mesh.runFor(500);
    const during = await mesh.outcome(mesh.pay(alice, bob, AMOUNT_MSAT));
    mesh.cut(alice, bob);
    await mesh.runFor(500);
    const hashes = [during, await mesh.outcome(mesh.pay(alice, bob, AMOUNT_MSAT))];
    expect(hashes.map(statusOf)).toEqual(['inFlight', 'inFlight']);
    if (isBack) mesh.heal(alice, bob);
    await mesh.runFor(RECONNECTION_MS);
    expect(hashes.map(statusOf)).toEqual([status, status]);
  });

  it('fail at once if the connection ends after the pause', async () => {
    const { mesh, alice, bob, statusOf } = await setUp();
    await mesh.outcome(spliceOut(alice));
    await mesh.runFor(500);
    mesh.cut(alice, bob);
    await mesh.runFor(500);
    expect(statusOf(await mesh.outcome(mesh.pay(alice, bob, AMOUNT_MSAT)))).toBe('failed');
  });

  it('succeed, signed or not, if the peer falls silent after its stfu', async () => {
    const { mesh, alice, bob, statusOf, disconnectBackoff } = await setUp();
    meetCoreLightning(alice);
    bob.loses = (type) => type === 'revoke_and_ack' || type === 'commitment_signed';
    const signed = await mesh.outcome(mesh.pay(alice, bob, AMOUNT_MSAT));
    await mesh.runFor(500);
    const unsigned = await mesh.outcome(mesh.pay(alice, bob, AMOUNT_MSAT));
    const channelId = channelsOf(bob)[0]!.data.channelId!;
    bob.node.peers.send(alice.nodeId, [encodeMessage({ type: 'stfu', channelId, initiator: 1 })]);
    await mesh.runFor(STALL_MS - 500);
    expect(disconnectBackoff).not.toHaveBeenCalled();
    bob.loses = () => false;
    await mesh.runFor(STALL_MS);
    expect([signed, unsigned].map(statusOf)).toEqual(['succeeded', 'succeeded']);
    expect(journalFaults(mesh)).toEqual([]);
  });

  it.each([
    ['one new connection with Core Lightning', true, 1],
    ['the same connection with other peers', false, 0],
  ])('go on over %s', async (_name, isCoreLightning, numHangUps) => {
    const { mesh, alice, bob, statusOf, disconnectBackoff } = await setUp();
    if (isCoreLightning) meetCoreLightning(alice);
    const splice = spliceOut(alice);
    const payments: Promise<Uint8Array>[] = [];
    for (let made = 0; made < 6; made++) {
      payments.push(mesh.pay(alice, bob, AMOUNT_MSAT));
      await mesh.runFor(150);
    }
    await mesh.runFor(2 * RECONNECTION_MS);
    expect(await splice).toMatchObject({ isBroadcast: true });
    expect(new Set((await Promise.all(payments)).map(statusOf))).toEqual(new Set(['succeeded']));
    expect(disconnectBackoff).toHaveBeenCalledTimes(numHangUps);
    expect([mesh.problems, journalFaults(mesh)]).toEqual([[], []]);
  });
});
