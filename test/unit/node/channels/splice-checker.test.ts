// @module-tag long
import { describe, expect, it } from 'vitest';
import type { Contribution } from '../../../../machines/channel/splice/splice-data.ts';
import { feeFor } from '../../../../src/bitcoin/wallet/coin-selection.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import type { NodeOptions } from '../../../../src/features/all/node.ts';
import { weightOf } from '../../../../src/lightning/channels/splicing/splice-plans.ts';
import type { SpliceOrder } from '../../../../src/lightning/channels/splicing/splicer.ts';
import { ELSEWHERE } from '../../../harness/channel/splices.ts';
import { madeUp, pairOf, payouts, peerSplices, rewrite, type Pair } from '../../../harness/dishonest/splicing.ts';
import { channelOf, mine, openBetween, quiet } from '../../../harness/endings/endings.ts';
import { lock, REPLACEMENT, splice, SPLICE_IN, spliceOutTo } from '../../../harness/endings/splices.ts';
import { drain } from '../../../harness/mesh/adversity.ts';
import { pays } from '../../../harness/opening/trio.ts';

const numPending = ({ owner, peer }: Pair): number => channelOf(owner, peer).data.splices?.length ?? 0;
const byPeer = ({ mesh, owner, peer }: Pair, order: SpliceOrder) => splice(mesh, peer, owner, order);

async function restart({ mesh }: Pair, node: MeshNode, options: Partial<NodeOptions>): Promise<void> {
  node.crash();
  node.options = options;
  node.start();
  await mesh.runFor(130_000);
}

/** Returns the list to which the texts of the owner's aborts are added. */
function abortsOf({ owner }: Pair): string[] {
  const texts: string[] = [];
  rewrite(owner, (message) => void (message.type === 'tx_abort' && texts.push(Buffer.from(message.data).toString())));
  return texts;
}

describe("a peer's splice", () => {
  it.each<[string, (pair: Pair) => Promise<void>]>([
    ['at most 7500 vB', (pair) => peerSplices(pair, payouts(215, 1_000n, 253))],
    ['a locktime of at most', (pair) => peerSplices(pair, payouts(1, 1_000n, 253), { locktime: 499_999_999 })],
    [
      'a locktime of at most',
      (pair) => peerSplices(pair, payouts(1, 1_000n, 253), { locktime: pair.mesh.chain.height + 7 }),
    ],
  ])('is declined, since this node expects %s (%#)', async (reason, begin) => {
    const pair = await pairOf('declined');
    const aborts = abortsOf(pair);
    await begin(pair);
    expect([numPending(pair), aborts]).toEqual([0, [expect.stringContaining(reason)]]);
    expect(await pays(pair.mesh, pair.peer, pair.owner, 300_000_000n)).toBe('succeeded');
    expect(journalFaults(pair.mesh)).toEqual([]);
  });

  it.each([
    [0, 1],
    [1, 1],
    [0xffff_fffd, 1],
    [2, 0],
    [0xffff, 0],
    [0x40_0001, 0],
  ])('with the sequence %d leaves %d attempts', async (sequence, expected) => {
    const pair = await pairOf('sequence');
    const aborts = abortsOf(pair);
    rewrite(pair.peer, (message) => (message.type === 'tx_add_input' ? { ...message, sequence } : undefined));
    // The peer's own chart has another sequence, so its signatures would be for another transaction.
    pair.peer.loses = (type) => type === 'commitment_signed';
    pair.owner.loses = (type) => type === 'commitment_signed';
    await peerSplices(pair, payouts(1, 1_000n, 253));
    expect(numPending(pair)).toBe(expected);
    expect(aborts).toEqual(expected === 1 ? [] : [expect.stringContaining('no relative lock')]);
  });

  it('must pay a quarter of the estimate for a day, and what the mempool asks, also as a replacement', async () => {
    const pair = await pairOf('feerate');
    const { chain } = pair.mesh;
    const at = (feeratePerKw: number) => byPeer(pair, spliceOutTo(ELSEWHERE, 100_000n, feeratePerKw));
    chain.estimator = (blocks) => (blocks < 144 ? 20_000 : 4_000);
    await expect(at(999)).rejects.toThrow(/the peer declined: .*at least 1000 sat\/kw, got 999.*offer 4 sat\/vB/);
    await quiet(pair.mesh);
    await at(1_000);
    await chain.setFees({ mempoolMinimum: 2_500 });
    await expect(byPeer(pair, REPLACEMENT)).rejects.toThrow('at least 2500 sat/kw, got 2000');
    expect(numPending(pair)).toBe(1);
  });

  it('may pay the least feerate if this node has no estimate', async () => {
    const pair = await pairOf('no estimate');
    pair.mesh.chain.estimator = () => undefined;
    await byPeer(pair, spliceOutTo(ELSEWHERE, 100_000n, 253));
    expect(numPending(pair)).toBe(1);
  });

  it('may bring 100 coins, and be replaced while the mempool has it', async () => {
    const pair = await pairOf('many coins');
    const { mesh, owner, peer } = pair;
    await drain(mesh, peer, owner);
    const outputs = Array.from({ length: 104 }, () => ({
      script: peer.node.wallet.newAddress().script,
      amountSat: 20_000n,
    }));
    const { transaction } = owner.node.wallet.fundTransaction({ outputs, feeratePerKw: 1_000, reference: 'coins' });
    owner.node.funding.broadcastFunding(transaction.toBuffer());
    await quiet(mesh);
    await mine(mesh);
    const { ins } = await byPeer(pair, { ...SPLICE_IN, amountSat: 1_960_000n });
    expect(ins).toHaveLength(101);
    await byPeer(pair, REPLACEMENT);
    expect(numPending(pair)).toBe(2);
    await lock(mesh, owner, peer);
    expect(journalFaults(mesh)).toEqual([]);
  });

  it.each(['is unknown or spent', 'has 0 of 1 confirmations'])('is declined with an input that %s', async (reason) => {
    const pair = await pairOf('input');
    const { mesh, peer } = pair;
    const aborts = abortsOf(pair);
    const output = { script: peer.node.wallet.newAddress().script, amountSat: 50_000n };
    const real = peer.node.wallet.fundTransaction({ outputs: [output], feeratePerKw: 1_000, reference: 'parent' });
    await mesh.outcome(peer.node.options.chain.broadcast(real.transaction));
    const parent = reason.startsWith('has') ? real.transaction : madeUp(output.script, output.amountSat);
    const outputIndex = parent.outs.findIndex(({ value }) => value === output.amountSat);
    const parts = {
      inputs: [{ ...output, txid: parent.getHash(), outputIndex, path: { chain: 0, index: 0 } as const }],
      outputs: [],
    };
    const contribution: Contribution = { ...parts, amountSat: output.amountSat - feeFor(weightOf(parts), 253) };
    await peerSplices(pair, contribution, { previousTransactions: [parent.toBuffer()] });
    expect([numPending(pair), aborts]).toEqual([0, [expect.stringContaining(reason)]]);
  });

  it('is told that its inputs must be confirmed', async () => {
    const pair = await pairOf('required');
    const demands: unknown[] = [];
    rewrite(pair.owner, (message) => {
      if (message.type === 'splice_ack' || message.type === 'tx_ack_rbf') demands.push(message.requireConfirmedInputs);
      return undefined;
    });
    await byPeer(pair, SPLICE_IN);
    await byPeer(pair, REPLACEMENT);
    expect(demands).toEqual([new Uint8Array(), new Uint8Array()]);
  });

  it('is taken by a light node, which cannot look up its inputs', async () => {
    const mesh = await Mesh.create({ seed: 'light', nodes: ['owner', 'peer'], chainBackend: 'p2p' });
    const [owner, peer] = mesh.nodes as [MeshNode, MeshNode];
    await openBetween(mesh, peer, owner, 1_000_000n, 0n);
    await splice(mesh, peer, owner, SPLICE_IN);
    expect(numPending({ mesh, owner, peer })).toBe(1);
  });

  it('is declined while the backend is away', async () => {
    const pair = await pairOf('away');
    pair.owner.isChainAway = true;
    await expect(byPeer(pair, SPLICE_IN)).rejects.toThrow('cannot reach its Bitcoin backend');
  });

  it('stays pending, and its journal replays, if the rules of an earlier edition took it', async () => {
    const pair = await pairOf('edition', { policy: { edition: 3 } });
    const { mesh, owner, peer } = pair;
    await peerSplices(pair, payouts(215, 1_000n, 253), { locktime: mesh.chain.height + 7 });
    await restart(pair, owner, { channelPolicy: { ...owner.node.options.channelPolicy, edition: 4 } });
    expect([numPending(pair), await pays(mesh, peer, owner)]).toEqual([1, 'succeeded']);
    await mesh.mine(8);
    await lock(mesh, owner, peer);
    expect(journalFaults(mesh)).toEqual([]);
  });
});

describe('the setting splicePeers', () => {
  it("declines all peers that it does not name, and none of the owner's splices", async () => {
    const pair = await pairOf('setting');
    const { mesh, owner, peer } = pair;
    for (const splicePeers of [[], [owner.nodeId]]) {
      await restart(pair, owner, { splicePeers });
      await expect(byPeer(pair, SPLICE_IN)).rejects.toThrow(/the peer declined: .*channel.splice_peers/);
    }
    await quiet(mesh);
    await splice(mesh, owner, peer, SPLICE_IN);
    await lock(mesh, owner, peer);
    await restart(pair, owner, { splicePeers: [peer.nodeId] });
    await byPeer(pair, SPLICE_IN);
    expect(numPending(pair)).toBe(1);
  });
});
