/** Made by a model. Restarts a node whose channels have dropped chain events, beside a pruned bitcoind and a long stop. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { ChainRpcError } from '../../src/bitcoin/chain/errors.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { channelOf, openBetween } from '../harness/endings/endings.ts';
import { frozenAlarms, inject, throwsAt } from '../harness/endings/faults.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { meshOf, restart } from '../harness/losses/attacks.ts';
import { mineOnly } from '../harness/mesh/adversity.ts';

function pruneUpTo(node: MeshNode, prunedHeight: number): void {
  node.isFullNode = true;
  node.backend = (rpc) => ({
    async call(method, params) {
      const header = method === 'getblock' && ((await rpc.call('getblockheader', [params![0]])) as { height: number });
      if (header && header.height <= prunedHeight) throw new ChainRpcError(-1, 'Block not available (pruned data)');
      return rpc.call(method, params);
    },
  });
}

const commitmentOf = (peer: MeshNode, node: MeshNode) =>
  copyCommitment(channelOf(peer, node), peer.node.options.signer, () => undefined).commitment;

describe('the rescan', { timeout: 300_000 }, () => {
  it.each([
    ['no block (control)', false],
    ['an older block that another channel has missed', true],
  ])('shows a channel its close, which bitcoind has, if bitcoind has pruned %s', async (_what, isPruned) => {
    const mesh = await meshOf('two frozen', ['node', 'early', 'late']);
    const [node, early, late] = [mesh.named('node'), mesh.named('early'), mesh.named('late')];
    for (const peer of [early, late]) await openBetween(mesh, peer, node, 1_000_000n, 400_000_000n);
    const [first, second] = [commitmentOf(early, node), commitmentOf(late, node)];
    for (const peer of [early, late]) peer.crash();
    let events = ['fundingSpent'];
    inject(node, early, (step) => throwsAt(...events)(step));
    await mineOnly(mesh, [first]);
    const { height } = mesh.chain;
    await mesh.mine(3);
    // The harness injects into one channel at a time.
    const { channels } = node.node;
    const channel = channelOf(node, late);
    const copy = channel.copy.bind(channel);
    channels.freeze(channel.index, 'a bug');
    channel.copy = () => {
      throw new Error('a bug in fundingSpent');
    };
    await mineOnly(mesh, [second]);
    channel.copy = copy;
    expect(node.node.feed.missed.all().map((each) => each.height)).toEqual([height - 1, height + 3]);
    events = [];
    node.crash();
    mesh.chain.mine(400);
    pruneUpTo(node, isPruned ? height : 0);
    await restart(mesh, node);
    const after = node.node.channels.get(channel.index);
    const isNoticed = after === undefined || after.data.fundingSpend !== undefined;
    const state = { lifecycle: after?.lifecycle, alarms: frozenAlarms(node), missed: node.node.feed.missed.all() };
    expect(isNoticed, JSON.stringify(state)).toBe(true);
  });

  it.each([
    ['10 (control)', 10],
    ['110', 110],
  ])('finds a breach that replaced a mutual close, after a stop of %s blocks', async (_name, blocks) => {
    const mesh = await meshOf('late undo', ['node', 'peer'], {
      policyOf: () => ({ toSelfDelay: 1_000, irrevocableDepth: 100 }),
    });
    const [node, peer] = [mesh.named('node'), mesh.named('peer')];
    await openBetween(mesh, peer, node, 1_000_000n, 0n);
    const revoked = commitmentOf(peer, node);
    await mesh.outcome(mesh.pay(peer, node, 400_000_000n));
    await mesh.runFor(5_000);
    const { index } = channelOf(node, peer);
    const beforeSat = node.node.wallet.balance().confirmedSat;
    void nodeApi(peer.node)
      .close({ channel: node.nodeId })
      .catch(() => {});
    await mesh.runFor(10_000);
    await mesh.mine(1);
    expect(channelOf(node, peer).data.fundingSpend).toBeDefined();
    peer.crash();
    let events = ['fundingSpent', 'blockDisconnected'];
    inject(node, peer, (step) => throwsAt(...events)(step));
    mesh.chain.reorg(1, [revoked]);
    await mesh.everybodySees();
    expect(node.node.feed.missed.all()).toMatchObject([{ hasMissedReorg: true }]);
    events = [];
    node.crash();
    mesh.chain.mine(blocks);
    await restart(mesh, node);
    const lifecycle = node.node.channels.get(index)?.lifecycle ?? 'closed';
    await mesh.mine(3);
    const gainSat = node.node.wallet.balance().confirmedSat - beforeSat;
    expect(gainSat, `${lifecycle}: ${node.node.alarms.list().map(({ code }) => code)}`).toBeGreaterThan(900_000n);
  });
});
