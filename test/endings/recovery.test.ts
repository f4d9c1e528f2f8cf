/** The paths that recover from a fault must not do harm where they meet reorgs, pruning and rejected broadcasts. */
// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { ChainRpcError } from '../../src/bitcoin/chain/errors.ts';
import type { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { drainingTransaction } from '../../src/devnet/testing/simulated/wallets.ts';
import { expiryOf, hold } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed } from '../harness/endings/endings.ts';
import { frozenAlarms, heldForward, inject, throwsAt } from '../harness/endings/faults.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { copyOf } from '../harness/endings/zero-fee.ts';
import { confirmedSat, ELSEWHERE, meshOf, pairOf, restart, withCoins } from '../harness/losses/attacks.ts';
import { raceToExpiry } from '../harness/losses/padding.ts';
import { mineAbove, mineOnly, mineUntil } from '../harness/mesh/adversity.ts';

/** Returns the heights of the blocks that the node's next processes fetch. Its bitcoind has only the last `kept`. */
function prune(mesh: Mesh, node: MeshNode, kept = 288): number[] {
  const fetched: number[] = [];
  node.isFullNode = true;
  node.backend = (rpc) => ({
    async call(method, params) {
      if (method !== 'getblock') return rpc.call(method, params);
      const { height } = (await rpc.call('getblockheader', [params![0]])) as { height: number };
      if (height <= mesh.chain.height - kept) throw new ChainRpcError(-1, 'Block not available (pruned data)');
      fetched.push(height);
      return rpc.call(method, params);
    },
  });
  return fetched;
}

/** The forwarder's channel with the payee has a bug at these events until `fix` is called. The payee can cheat. */
async function buggy(...events: string[]) {
  const { mesh, forwarder: node, payee: peer, holder, hash } = await heldForward();
  const copy = () => copyCommitment(channelOf(peer, node), peer.node.options.signer, (each) => holder.preimage(each));
  const revoked = copy().commitment;
  await holder.answer(mesh, hash);
  const latest = copy().commitment;
  peer.crash();
  const bug = { events };
  inject(node, peer, (step) => throwsAt(...bug.events)(step));
  const beforeSat = walletSat(node);
  async function gainSat(): Promise<bigint> {
    await mineUntil(mesh, 'the channel is closed', () => isClosed(node, peer));
    return walletSat(node) - beforeSat;
  }
  return { mesh, node, peer, revoked, latest, bug, gainSat, fix: () => void (bug.events = []) };
}

const missedBy = (node: MeshNode): number[] => node.node.feed.missed.all().map(({ height }) => height);

describe('the rescan for a channel that has dropped a chain event', () => {
  it('begins at that event, and leaves the wallet at the tip', async () => {
    const { mesh, node, revoked, fix, gainSat } = await buggy('fundingSpent');
    await mesh.mine(5);
    await mineOnly(mesh, [revoked]);
    const { height } = mesh.chain;
    await mesh.mine(2);
    fix();
    const fetched = prune(mesh, node);
    node.crash();
    node.start();
    const walletHeights = new Set<unknown>();
    await mesh.until('it is up', () => walletHeights.add(node.node.wallet.tipHeight()) && node.isReady);
    expect([fetched, [...walletHeights], missedBy(node)]).toEqual([[height, height + 1, height + 2], [height + 2], []]);
    expect(await gainSat()).toBeGreaterThan(990_000n);
  });

  it('is repeated at the next start if the bug is still there', async () => {
    const { mesh, node, revoked, fix, gainSat } = await buggy('fundingSpent');
    await mineOnly(mesh, [revoked]);
    const { height } = mesh.chain;
    await mineAbove(mesh);
    await restart(mesh, node);
    expect([frozenAlarms(node).length, missedBy(node)]).toEqual([1, [height - 1]]);
    fix();
    await restart(mesh, node);
    expect(await gainSat()).toBeGreaterThan(990_000n);
  });

  it('finds a breach in a block that has replaced an earlier one while the node was down', async () => {
    const { mesh, node, revoked, latest, fix, gainSat } = await buggy('fundingSpent');
    await mesh.mine(2);
    await mineOnly(mesh, [latest]);
    fix();
    node.crash();
    mesh.chain.reorg(3, [revoked]);
    await restart(mesh, node);
    expect(await gainSat()).toBeGreaterThan(990_000n);
  });

  it('undoes a reorg that the channel has dropped', async () => {
    const { mesh, node, peer, latest, bug, fix } = await buggy();
    await mineOnly(mesh, [latest]);
    bug.events = ['fundingSpent', 'blockDisconnected'];
    await mesh.reorg(1);
    expect(channelOf(node, peer).data.fundingSpend).toBeDefined();
    fix();
    await restart(mesh, node);
    expect(channelOf(node, peer).data.fundingSpend).toBeUndefined();
  });

  it('keeps the channel frozen if its close is pruned, until a bitcoind has that block', async () => {
    const { mesh, node, latest, fix, gainSat } = await buggy('fundingSpent');
    await mineOnly(mesh, [latest]);
    const { height } = mesh.chain;
    await mesh.mine(300);
    fix();
    prune(mesh, node);
    await restart(mesh, node);
    expect(frozenAlarms(node)).toEqual([expect.stringContaining(`missed block ${height}, which bitcoind has pruned`)]);
    prune(mesh, node, Infinity);
    await restart(mesh, node);
    expect(frozenAlarms(node)).toEqual([]);
    expect(await gainSat()).toBeGreaterThan(400_000n);
  });

  describe('after an upgrade from a version that did not store which channel was frozen', () => {
    async function upgrade(mesh: Mesh, node: MeshNode, height: number): Promise<void> {
      node.crash();
      const database = (node.database = node.copyDatabase());
      database.execute(`DROP TABLE missed_blocks;
        CREATE TABLE frozen_at (height INTEGER NOT NULL, hash TEXT NOT NULL, checksum INTEGER) STRICT;
        INSERT INTO frozen_at VALUES (${height}, '', NULL);
        DELETE FROM migrations WHERE name = 'a rescan for each channel'`);
      prune(mesh, node);
      await restart(mesh, node);
    }

    it('skips pruned blocks, punishes a later breach, and leaves the open channels working', async () => {
      const { mesh, node, peer, revoked, fix, gainSat } = await buggy('fundingSpent');
      const { height } = mesh.chain;
      await mesh.mine(400);
      await mineOnly(mesh, [revoked]);
      fix();
      await upgrade(mesh, node, height);
      const frozen = [...node.node.channels.all()].filter(({ index }) => node.node.channels.isFrozen(index));
      expect(frozen.map(({ nodeId }) => nodeId)).toEqual([peer.nodeId]);
      expect(await gainSat()).toBeGreaterThan(990_000n);
    });
  });
});

it.each([
  ['its balance', 'channels', `row = replace(row, '"toLocalMsat":{"$n":"1', '"toLocalMsat":{"$n":"3')`],
  ['the state of an HTLC', 'htlcs', "state = replace(state, 'ADD', 'ADE')"],
])('does not reload a running channel with a flipped bit in %s', async (_, table, flip) => {
  const pair = await pairOf('reloaded row', false, 0n);
  const { mesh, opener: node, accepter: peer, accepterHolds } = pair;
  const hash = await hold(pair, node, accepterHolds, 50_000_000n);
  const { toLocalMsat, channelIndex } = channelOf(node, peer).data;
  await mesh.outcome(node.node.dispatcher.inTurn(() => node.database.run(`UPDATE ${table} SET ${flip}`)));
  node.failCommit(1, 'storage_constraint');
  await accepterHolds.answer(mesh, hash);
  await mesh.runFor(60_000);
  const { data, htlcs } = channelOf(node, peer);
  expect([data.toLocalMsat, htlcs.size]).toEqual([toLocalMsat - 50_000_000n, 0]);
  expect(mesh.story()).toContain(`channels/${channelIndex} (corrected)`);
});

it('undoes a replaced block before a rescan of the wallet', async () => {
  const mesh = await meshOf('rescan after a reorg', ['node', 'payer']);
  onTestFinished(() => mesh.end());
  const [node, payer] = [mesh.named('node'), mesh.named('payer')];
  const [beforeSat, scanFromHeight] = [confirmedSat(node), mesh.chain.height - 3];
  const rival = drainingTransaction(payer, ELSEWHERE);
  await mineOnly(mesh, [drainingTransaction(payer, node.node.wallet.newAddress().script)]);
  node.crash();
  mesh.chain.reorg(1, [rival]);
  node.recovery = { scanFromHeight };
  await restart(mesh, node);
  expect([confirmedSat(node), node.tipHash]).toEqual([beforeSat, mesh.chain.tipHash]);
});

describe.each([
  ['an anchor', false],
  ['a zero-fee', true],
])('a claim in %s channel', (_, isZeroFee) => {
  /** Each kind of damage is more than a checksum can correct. */
  it.each([
    ['has a higher amount', 'amount_sat = 500777', /does not know the UTXO/],
    ['does not exist', 'output_index = 77', /does not know the UTXO/],
    ['has another key', 'address_index = (address_index | 3) + 1', /a signature for the UTXO/],
  ])('is paid from other UTXOs if the best one %s', async (_damage, change, cause) => {
    const pair = await pairOf('wrong utxo', isZeroFee, 0n);
    const { mesh, opener: payer, accepter: node, accepterHolds } = pair;
    node.isFullNode = true;
    await withCoins(mesh, node, [500_000n, 3_000_000n, 3_000_000n]);
    const hash = await hold(pair, payer, accepterHolds, 900_000_000n);
    const [expiry, lean] = [expiryOf(node, payer), copyOf(payer, node)];
    payer.crash();
    await accepterHolds.answer(mesh, hash);
    await mesh.outcome(node.stop());
    node.database.run(`UPDATE wallet_outputs SET ${change} WHERE amount_sat = 500000`);
    await restart(mesh, node);
    expect(await raceToExpiry({ mesh, node, peer: payer }, { expiry, lean, satPerVb: 2 })).toBe(true);
    expect(mesh.story().match(/so the node tries other UTXOs.*broadcast_rejected/)?.[0]).toMatch(cause);
  });
});
