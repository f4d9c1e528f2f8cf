/** A light node gets only the blocks that match its scripts. Whatever concerns it must be in one of those. */
// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { RETURN_MS } from '../../../../machines/backup/peer-storage.machine.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { LossyMesh, statesOf, walletSat } from '../../../harness/backup/lossy-mesh.ts';
import { makeLight } from '../../../harness/chain/as-light.ts';
import { heldPair, hold, learn } from '../../../harness/crashes/flows.ts';
import { channelOf, isClosed, quiet, tell, usable } from '../../../harness/endings/endings.ts';
import { copyCommitment } from '../../../harness/endings/revoked.ts';
import { mineAbove, mineOnly, mineUntil, spenderOf, statuses } from '../../../harness/mesh/adversity.ts';
import { PeerPair } from '../../../harness/streams/peer-pair.ts';

/** The node is down while something happens, which then lies below the blocks that always come whole. */
async function asleep(mesh: Mesh, node: MeshNode, happening: () => Promise<void> | void, blocks = 10): Promise<void> {
  node.crash();
  await happening();
  await mesh.mine(blocks);
  node.start();
  await mesh.until('the node is up', () => node.isReady);
  await quiet(mesh);
}

async function loneNode() {
  const mesh = await Mesh.create({ seed: 'light wallet', nodes: ['light', 'other'] });
  const node = mesh.named('light');
  return { mesh, node, other: mesh.named('other'), light: await makeLight(mesh, node) };
}

describe('the wallet of a light node', () => {
  it('finds a payment beyond its old gap, and fetches no other old block', async () => {
    const { mesh, node, light } = await loneNode();
    const { wallet } = node.node;
    // The simulation's gap has four addresses.
    const scripts = wallet.dryRun(() => Array.from({ length: 8 }, () => wallet.newAddress().script));
    const [beforeSat, height] = [walletSat(node), mesh.chain.height];
    await asleep(mesh, node, () => {
      for (const script of [scripts[3]!, scripts[7]!]) {
        mesh.chain.mine(2);
        mesh.chain.fund([{ script, amountSat: 10_000n }]);
      }
    });
    expect(walletSat(node)).toBe(beforeSat + 20_000n);
    expect(light.fetched.map((each) => each - height)).toEqual([3, 6, 11, 12, 13, 14, 15, 16]);
  });

  it('writes once for many skipped blocks, and tells of each', async () => {
    const { mesh, node, other } = await loneNode();
    other.crash();
    const heights: number[] = [];
    node.node.options.events.subscribe((event) => void (event.type === 'block' && heights.push(event.height)));
    const [before, height] = [node.progress.commits, mesh.chain.height];
    await mesh.mine(250);
    expect(heights).toEqual(Array.from({ length: 250 }, (_, index) => height + 1 + index));
    expect(node.progress.commits - before).toBeLessThan(15);
  });

  it('sees that a payment which a reorg took out is spent otherwise', async () => {
    const { mesh, node, other } = await loneNode();
    const { wallet } = other.node;
    const send = (address: string) =>
      wallet.dryRun(() => wallet.buildSend({ address, amountSat: 'all', feeratePerKw: 1_000, reference: 'all' }));
    const [payment, rival] = [send(node.node.wallet.newAddress().address), send(wallet.newAddress().address)];
    const beforeSat = walletSat(node);
    await mineOnly(mesh, [payment.transaction]);
    await mesh.reorg(1);
    expect(walletSat(node)).toBeGreaterThan(beforeSat);
    await asleep(mesh, node, () => mesh.chain.mineOnly([rival.transaction]));
    expect(walletSat(node)).toBe(beforeSat);
  });
});

describe('the channels of a light node', () => {
  it('punish a revoked commitment and its second stage after a long sleep', async () => {
    const pair = await heldPair('light penalty', 144);
    const { mesh, opener: cheater, accepter: node, openerHolds: holder } = pair;
    const light = await makeLight(mesh, node);
    await usable(mesh);
    const hash = await hold(pair, node, holder, 50_000_000n);
    const old = copyCommitment(channelOf(cheater, node), cheater.node.options.signer, (each) => holder.preimage(each));
    await holder.answer(mesh, hash);
    cheater.crash();
    const [beforeSat, fetchedBefore] = [walletSat(node), light.fetched.length];
    await asleep(mesh, node, () => {
      for (const transactions of [[old.commitment], old.htlcTransactions]) {
        mesh.chain.mine(20);
        mesh.chain.mineOnly(transactions);
      }
    });
    expect(light.fetched.length - fetchedBefore).toBe(2 + 6);
    await mineUntil(mesh, 'it is closed', () => isClosed(node, cheater));
    expect(walletSat(node) - beforeSat).toBeGreaterThan(995_000n);
  });

  it('learn a preimage from a spend that a reorg has moved', async () => {
    const pair = await heldPair('light reorg');
    const { mesh, opener: node, accepter: payee, accepterHolds } = pair;
    const light = await makeLight(mesh, node);
    light.wholeBlocks = 0;
    await usable(mesh);
    const hash = await hold(pair, node, accepterHolds, 50_000_000n);
    mesh.cut(node, payee);
    await tell(mesh, node, payee, { type: 'forceClose' });
    await quiet(mesh);
    await mineAbove(mesh);
    await learn(pair, accepterHolds, hash);
    const row = () => channelOf(node, payee).data.outputs.find(({ kind }) => kind === 'htlc')!;
    await mineUntil(mesh, 'the payee has taken it', () => row().spend !== undefined);
    await mesh.reorg(1);
    expect(row().spend).toBeUndefined();
    await mineAbove(mesh);
    expect(row().spend).toMatchObject({ by: 'peer', blockHeight: mesh.chain.height });
    await mineUntil(mesh, 'it is closed', () => isClosed(node, payee));
    expect(statuses(node)).toEqual(['50000000 succeeded']);
  });

  it('keep no false balance after a stranger has swept their anchor', async () => {
    const { mesh, opener: node, accepter: peer } = await heldPair('light anchor', 144);
    await mesh.chain.setFees({ estimate: 5_000 });
    const light = await makeLight(mesh, node);
    const before = node.node.wallet.balance();
    await tell(mesh, node, peer, { type: 'forceClose' });
    await quiet(mesh);
    const { commitment, anchor } = channelOf(node, peer).bump!;
    expect(node.node.wallet.balance().unconfirmedSat).toBeGreaterThan(0n);
    const theft = new Transaction();
    theft.version = 2;
    theft.addInput(anchor!.outpoint.txid, anchor!.outpoint.outputIndex, 16);
    theft.setWitness(0, [new Uint8Array(), anchor!.witnessScript]);
    theft.addOutput(peer.node.wallet.newAddress().script, 300n);
    await asleep(mesh, node, () => {
      for (let blocks = 0; blocks < 17; blocks++) mesh.chain.mineOnly(blocks === 0 ? [commitment] : []);
      mesh.chain.mineOnly([theft]);
    });
    expect(light.fetched).toContain(mesh.chain.height - 10);
    expect(node.node.wallet.balance()).toEqual(before);
  });

  it.each(['backup file', "peer's copy"])('come back from a %s, with a close that is long past', async (source) => {
    const lossy = await LossyMesh.create('light restore', ['alice', 'bob', 'carol']);
    const { mesh } = lossy;
    const [alice, bob, carol] = [lossy.named('alice'), lossy.named('bob'), lossy.named('carol')];
    await lossy.openAndPay(bob, alice);
    await lossy.openAndPay(carol, alice);
    await mesh.runFor(RETURN_MS + 5_000);
    const light = await makeLight(mesh, alice);
    const [{ backup }, beforeSat] = [alice, walletSat(alice)];
    await asleep(mesh, alice, async () => {
      alice.loseData();
      alice.recovery = source === 'backup file' ? { backup: backup! } : { seed: 'restored' };
      await tell(mesh, bob, alice, { type: 'forceClose' });
      await quiet(mesh);
    });
    await mesh.until('carol closes', () => statesOf(carol)[0] === 'failed');
    await lossy.mineUntil('all is resolved', () => statesOf(alice).length === 0, 30);
    expect(walletSat(alice) - beforeSat).toBeGreaterThan(2n * 420_000n);
    expect(light.fetched).not.toContain(50);
  });

  it('are not restored from below the checkpoint, and the node says why', async () => {
    const { mesh, node, light } = await loneNode();
    light.checkpoint = 100;
    node.crash();
    node.loseData();
    node.recovery = { seed: 'restored', scanFromHeight: 50 };
    node.start();
    await quiet(mesh);
    expect(mesh.problems.join()).toMatch(
      /cannot restore from block 50, which is below its checkpoint.*needs a bitcoind/,
    );
  });
});

describe('a stream channel that a light node pays through', () => {
  it('gives the rest back after a close during a sleep', async () => {
    const pair = await PeerPair.create('light stream');
    const { mesh, payer, payee } = pair;
    const light = await makeLight(mesh, payer);
    light.wholeBlocks = 0;
    await quiet(mesh);
    await mesh.outcome(mesh.connect(payer, payee));
    await pair.open();
    await pair.pay(3_000_000n);
    const { outpoint } = payer.node.streams.all()[0]!.terms;
    await asleep(mesh, payer, async () => {
      await pair.ask(payee, 'closestream', { channel: pair.channel });
      await quiet(mesh);
    });
    await mineUntil(mesh, 'it has ended', () => payer.node.streams.all().length === 0);
    const closing = spenderOf(mesh, outpoint.txid, outpoint.outputIndex)!.transaction;
    expect(payer.node.wallet.isPaidBy(spenderOf(mesh, closing.getHash(), 0)!.transaction)).toBe(true);
  });
});
