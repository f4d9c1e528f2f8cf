/** A zero-fee commitment depends on somebody's child. The node pays for one where it must, and no more than it should. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { REPLACEABLE, unsignedTransaction } from '../../src/bitcoin/wallet/transaction-builder.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { coldPayments, nameCold } from '../harness/cold/cold-wallet.ts';
import { expiryOf, hold, Holder } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, quiet, usable } from '../harness/endings/endings.ts';
import { closeByForce, isSpent, lifecycleOf, pinOwnCommitment, zeroFeePair } from '../harness/endings/zero-fee.ts';
import { drain, mineAbove, mineOnly, mineUntil, paidSat } from '../harness/mesh/adversity.ts';

/** Returns the node's spend of its first output in a transaction. */
function childOf({ node: { wallet } }: MeshNode, parent: Transaction, feeSat: bigint): Transaction {
  wallet.recordTransaction(parent);
  const outputIndex = parent.outs.findIndex(({ script }) => wallet.owns(script));
  const child = unsignedTransaction(
    [{ txid: parent.getId(), outputIndex, sequence: REPLACEABLE }],
    [{ script: wallet.payoutScript(), amountSat: parent.outs[outputIndex]!.value - feeSat }],
    0,
  );
  wallet.signInputs(child);
  return child;
}

describe('the child of a zero-fee commitment', () => {
  it('does not grow while a cooperative close with two descendants keeps it out', async () => {
    const pair = await zeroFeePair('pinned close');
    const { mesh, opener, accepter } = pair;
    const api = apiOfNode(accepter.node);
    await mesh.outcome(api.close({ channel: (await api.channels({})).channels[0]!.channelId, feeratePerKw: 300 }));
    await quiet(mesh);
    const { transaction: close } = channelOf(opener, accepter).waitingClose!;
    const send = (transaction: Transaction) => mesh.chain.rpc.call('sendrawtransaction', [transaction.toHex()]);
    const [child, lone] = [childOf(opener, close, 200n), childOf(opener, close, 600n)];
    await send(child);
    await send(childOf(opener, child, 200n));
    opener.crash();
    await mesh.chain.setFees({ estimate: 2_000 });
    await closeByForce(pair, accepter);
    const from = mesh.chain.height + 1;
    // A cluster mempool lets our package replace the close at once, even with two descendants.
    if (mesh.chain.embedded.mempool.kind === 'ancestor') {
      for (let blocks = 0; blocks < 15; blocks++) await mineAbove(mesh, 1_900);
      expect(isSpent(pair)).toBe(false);
      await send(lone);
    }
    await mineUntil(
      mesh,
      'a commitment confirms',
      () => isSpent(pair),
      () => mineAbove(mesh, 1_900),
    );
    expect(paidSat(mesh, accepter, from)).toBeLessThan(4_000n);
  });

  it('outbids a rival on the shared anchor with no more than half of the HTLCs with deadlines, and the estimate for a pin', async () => {
    const pair = await zeroFeePair('bidding');
    const { mesh, opener, accepter, accepterHolds } = pair;
    const hash = await hold(pair, opener, accepterHolds, 10_000_000n);
    const { wallet } = opener.node;
    const coin = wallet.listUnspent()[0]!;
    const change = { script: wallet.payoutScript(), amountSat: coin.amountSat - 191_000n };
    const withoutAnchor = unsignedTransaction([{ ...coin, sequence: REPLACEABLE }], [change], 0);
    wallet.signInputs(withoutAnchor);
    await pinOwnCommitment(pair, 190_000n);
    await accepterHolds.answer(mesh, hash);
    await mineUntil(
      mesh,
      'the channel fails',
      () => lifecycleOf(accepter, opener) === 'failed',
      () => mineOnly(mesh),
    );
    for (let blocks = 0; blocks < 12; blocks++) await mineOnly(mesh);
    const from = mesh.chain.height + 1;
    // The peer takes its child back by replacement cycling.
    await mesh.chain.rpc.call('sendrawtransaction', [withoutAnchor.toHex()]);
    await mesh.runFor(31_000);
    await mineAbove(mesh);
    expect(isSpent(pair)).toBe(true);
    // The largest pin has 1,000 vB, and the estimate is 4 sat/vB.
    expect(paidSat(mesh, accepter, from)).toBeLessThanOrEqual(5_500n + 4_000n);
  });

  it('ties up no coin while its budget is below the estimate', async () => {
    const pair = await zeroFeePair('tiny balance', {}, 1_000_000n);
    const { mesh, opener, accepter } = pair;
    await mesh.chain.setFees({ estimate: 5_000 });
    const before = accepter.node.wallet.availableForFeesSat();
    opener.crash();
    await closeByForce(pair, accepter);
    for (let blocks = 0; blocks < 6; blocks++) await mineAbove(mesh, 4_900);
    expect(accepter.node.wallet.balance().confirmedSat).toBe(walletSat(accepter));
    expect(accepter.node.wallet.availableForFeesSat()).toBeGreaterThan(before - 10_000n);
    await mesh.chain.setFees({ estimate: 300 });
    await mineUntil(mesh, 'the channel is closed', () => isClosed(accepter, opener));
  });

  it('is paid by a node that has nothing in the channel, if the peer has lost its state', async () => {
    const pair = await zeroFeePair('restored opener', {}, 0n);
    const { mesh, opener, accepter } = pair;
    await mesh.runFor(5_000);
    const [backup, before, from] = [opener.backup!, walletSat(opener), mesh.chain.height + 1];
    opener.crash();
    opener.loseData();
    opener.recovery = { backup };
    opener.start();
    await mesh.runFor(120_000);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(opener, accepter) && isClosed(accepter, opener));
    expect(walletSat(opener) - before).toBeGreaterThan(999_000n);
    expect(paidSat(mesh, accepter, from)).toBeLessThan(2_500n);
    expect((await apiOfNode(accepter.node).books({})).isBalanced).toBe(true);
  });

  it("brings back the peer's commitment that a full mempool has dropped, if the node has no coins", async () => {
    const pair = await zeroFeePair('dropped');
    const { mesh, opener, accepter, accepterHolds } = pair;
    await drain(mesh, accepter, opener);
    const hash = await hold(pair, opener, accepterHolds, 100_000_000n);
    const expiry = expiryOf(opener, accepter);
    await pinOwnCommitment(pair);
    await accepterHolds.answer(mesh, hash);
    await mesh.chain.setFees({ estimate: 1_000 });
    const hasFailed = () => lifecycleOf(accepter, opener) === 'failed';
    await mineUntil(mesh, 'the channel fails', hasFailed, () => mineOnly(mesh));
    await mineOnly(mesh);
    await mesh.chain.setFees({ estimate: 12_000, mempoolMinimum: 10_000 });
    expect(await mesh.chain.rpc.call('getrawmempool', [])).toEqual([]);
    while (mesh.chain.height < expiry) await mineAbove(mesh, 900);
    // The balance alone is 400,000 sat.
    expect(accepter.node.wallet.balance().confirmedSat).toBeGreaterThan(450_000n);
  });

  it.each([
    ['takes a balance that is meant for cold storage if the wallet is empty', true, 0],
    ['takes that balance too if the coins add up to the reserve, but are too small for fees', true, 40],
    ['leaves a balance to cold storage if the coins can pay', false, 0],
  ])('%s', async (_name, isEmpty, numSmallCoins) => {
    const pair = await zeroFeePair('cold');
    const { mesh, opener, accepter } = pair;
    if (isEmpty) await drain(mesh, accepter, opener);
    const small = { script: accepter.node.wallet.payoutScript(), amountSat: 300n };
    if (numSmallCoins > 0) mesh.chain.fund(Array.from({ length: numSmallCoins }, () => small));
    await mesh.everybodySees();
    await nameCold(mesh, accepter);
    await usable(mesh);
    const holder = new Holder(accepter);
    const hash = await hold(pair, opener, holder, 100_000_000n);
    const expiry = expiryOf(opener, accepter);
    await pinOwnCommitment(pair);
    await holder.answer(mesh, hash);
    await mesh.chain.setFees({ estimate: 1_000 });
    const block = () => mineAbove(mesh, 900);
    await mineUntil(mesh, 'the channel fails', () => lifecycleOf(accepter, opener) === 'failed', block);
    const { ownTxid } = channelOf(accepter, opener).bump!;
    for (let looks = 0; looks < 3; looks++) {
      await mesh.runFor(30_000);
      expect(accepter.node.sweeper.takesBalance(ownTxid)).toBe(isEmpty);
    }
    await mineUntil(mesh, 'a commitment confirms', () => isSpent(pair), block);
    expect(mesh.chain.height).toBeLessThan(expiry - 12);
    await block();
    expect(coldPayments(mesh).some(([, amountSat]) => amountSat > 390_000n)).toBe(!isEmpty);
  });
});
