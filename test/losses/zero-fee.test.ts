/** Zero-fee commitments keep the owner's money where they meet other features. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { claimWitness } from '../../machines/onchain/claim-transaction.ts';
import { REPLACEABLE, unsignedTransaction } from '../../src/bitcoin/wallet/transaction-builder.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { expiryOf, hold, Holder } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, openBetween, quiet, settled, tell, usable } from '../harness/endings/endings.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { commitmentsOn, splice, spliceOutTo, SPLICE_IN } from '../harness/endings/splices.ts';
import { closeByForce, copyOf, lifecycleOf, pinOwnCommitment } from '../harness/endings/zero-fee.ts';
import {
  alarms,
  confirmedSat,
  ELSEWHERE,
  fundingSpent,
  largeChild,
  meshOf,
  pairOf,
  restart,
  withCoins,
} from '../harness/losses/attacks.ts';
import { ASKED, ESTIMATE, finish, isInTime, withPayment } from '../harness/losses/deadlines.ts';
import { mineAbove, mineOnly, mineUntil, type Trial } from '../harness/mesh/adversity.ts';
import { Guarded } from '../harness/towers/guarded.ts';

describe('a zero-fee channel', () => {
  it('is enforced with one UTXO, although the node crashes after each block', async () => {
    const { pair, mesh, opener, accepter, accepterHolds, hash, expiry, gainSat } = await withPayment(
      'crashes',
      100_000n,
      [40_000n],
    );
    opener.crash();
    await accepterHolds.answer(mesh, hash);
    await mesh.chain.setFees({ estimate: ESTIMATE, mempoolMinimum: 2_000 });
    await mesh.mine(expiry - 19 - mesh.chain.height);
    for (let blocks = 0; blocks < 6; blocks++) {
      await mineAbove(mesh, ASKED);
      await restart(mesh, accepter);
    }
    await finish(pair, ASKED);
    expect(gainSat()).toBeGreaterThan(85_000n);
  });

  it("evicts a peer's CPFP transaction that spends another output than the anchor", async () => {
    const pair = await pairOf('sibling', true, 400_000_000n);
    const { mesh, opener, accepter, accepterHolds } = pair;
    const hash = await hold(pair, opener, accepterHolds, 100_000_000n);
    await hold(pair, opener, accepterHolds, 300_000n);
    const expiry = expiryOf(opener, accepter);
    const commitment = commitmentsOn(accepter, opener)[0]!;
    const { signer } = opener.node.options;
    const { index, data } = channelOf(opener, accepter);
    const outputIndex = commitment.outs.findIndex(({ script }) => script.length === 22);
    const { value, script } = commitment.outs[outputIndex]!;
    const outputs = Array.from({ length: 28 }, () => ({ script: ELSEWHERE, amountSat: (value - 3_000n) / 28n }));
    const child = unsignedTransaction([{ txid: commitment.getId(), outputIndex, sequence: REPLACEABLE }], outputs, 0);
    child.version = 3;
    const code = Uint8Array.of(0x76, 0xa9, 20, ...script.subarray(2), 0x88, 0xac);
    const claim = {
      outpoint: { txid: commitment.getHash(), outputIndex },
      amountSat: value,
      witnessScript: script,
      witness: { kind: 'to_remote' },
    } as never;
    const signature = signer.channel(index).signToRemote(child.hashForWitnessV0(0, code, value, 1));
    child.setWitness(0, [claimWitness(claim, signature)[0]!, data.local.paymentBasepoint]);
    await opener.node.options.chain.submitPackage([commitment, child]);
    opener.crash();
    await accepterHolds.answer(mesh, hash);
    await mesh.chain.setFees({ estimate: ESTIMATE });
    expect(await isInTime(pair, expiry)).toBe(true);
    expect(mesh.chain.height).toBeLessThan(expiry - 8);
  });

  it('frees the balance of a node without UTXOs after a deposit, if the peer is gone', async () => {
    const pair = await pairOf('gone', true, 900_000_000n);
    const { mesh, opener, accepter } = pair;
    await withCoins(mesh, accepter, []);
    opener.crash();
    await closeByForce(pair, accepter);
    for (let blocks = 0; blocks < 10; blocks++) await mineAbove(mesh);
    expect([fundingSpent(pair), alarms(accepter)]).toEqual([false, expect.arrayContaining(['no_fee_coins'])]);
    mesh.chain.fund([{ script: accepter.node.wallet.newAddress().script, amountSat: 5_000n }]);
    await finish(pair);
    expect(walletSat(accepter)).toBeGreaterThan(900_000n);
  });

  it.each(['own', "peer's"])(
    'claims an HTLC again after a reorg drops the %s commitment and its CPFP transaction',
    async (whose) => {
      const { pair, mesh, opener, accepter, accepterHolds, hash, lean, gainSat } = await withPayment('reorg');
      opener.crash();
      await accepterHolds.answer(mesh, hash);
      if (whose === 'own') await closeByForce(pair, accepter);
      await (whose === 'own' ? mineAbove(mesh) : mineOnly(mesh, [lean.commitment]));
      await mineAbove(mesh);
      await mesh.reorg(2);
      await mesh.chain.setFees({ estimate: 12_000, mempoolMinimum: 10_000 });
      await restart(mesh, accepter);
      await finish(pair, 9_000);
      expect(gainSat()).toBeGreaterThan(50_000n);
    },
  );

  it.each(['own', "peer's"])(
    'enforces a payment past a slow %s splice, with a restart and a full mempool',
    async (whose) => {
      const pair = await pairOf('slow splice', true, 400_000_000n, {
        policyOf: () => ({ toSelfDelay: 6, minimumDepth: 1 }),
      });
      const { mesh, opener, accepter, accepterHolds } = pair;
      await mesh.chain.setFees({ estimate: 300 });
      const [a, b] = whose === 'own' ? [accepter, opener] : [opener, accepter];
      await splice(mesh, a, b, spliceOutTo(ELSEWHERE, 100_000n, 600));
      const hash = await hold(pair, opener, accepterHolds, 100_000_000n);
      const expiry = expiryOf(opener, accepter);
      opener.crash();
      await accepterHolds.answer(mesh, hash);
      await mesh.chain.setFees({ estimate: ESTIMATE, mempoolMinimum: 500 });
      await restart(mesh, accepter);
      expect(await isInTime(pair, expiry)).toBe(true);
      expect(mesh.chain.height).toBeLessThan(expiry - 8);
    },
  );

  it("enforces a payment if the peer's splice takes the place of our commitment at the last moment", async () => {
    const pair = await pairOf('late splice', true, 400_000_000n, {
      policyOf: () => ({ toSelfDelay: 6, minimumDepth: 1 }),
    });
    const { mesh, opener, accepter, accepterHolds } = pair;
    await withCoins(mesh, accepter, [60_000n]);
    await mesh.chain.setFees({ estimate: 300 });
    const spliced = await splice(mesh, opener, accepter, { ...SPLICE_IN, feeratePerKw: 300 });
    const hash = await hold(pair, opener, accepterHolds, 100_000_000n);
    opener.crash();
    await accepterHolds.answer(mesh, hash);
    await mesh.chain.setFees({ estimate: ESTIMATE });
    const before = walletSat(accepter);
    await mineUntil(
      mesh,
      'it fails',
      () => lifecycleOf(accepter, opener) === 'failed',
      () => mineOnly(mesh),
    );
    await mineOnly(mesh, [spliced]);
    await finish(pair, ASKED);
    expect(walletSat(accepter) - before).toBeGreaterThan(480_000n);
  });

  it('forwards over our own unconfirmed zero-conf funding, and takes the HTLC back in time', async () => {
    const mesh = await meshOf('zero-conf', ['payer', 'node', 'buyer'], { zeroFee: true, trusts: { buyer: ['node'] } });
    const [payer, node, buyer] = [mesh.named('payer'), mesh.named('node'), mesh.named('buyer')];
    await withCoins(mesh, node, [1_200_000n, 40_000n]);
    await openBetween(mesh, payer, node, 1_000_000n, 0n);
    await mesh.outcome(mesh.openChannel(node, buyer, 1_000_000n, { isZeroConf: true, announce: false }));
    await usable(mesh);
    const holder = new Holder(buyer);
    const hash = await mesh.outcome(mesh.pay(payer, buyer, 200_000_000n));
    await mesh.runFor(3_000);
    expect(holder.holds(hash)).toBe(true);
    const into = expiryOf(node, payer);
    buyer.crash();
    await mesh.chain.setFees({ estimate: ESTIMATE });
    const isBack = () =>
      channelOf(node, buyer).data.outputs.some(({ kind, spend }) => kind === 'htlc' && spend !== undefined);
    await mineUntil(mesh, 'the HTLC is back', isBack, () => mineAbove(mesh, ASKED));
    expect(mesh.chain.height).toBeLessThan(into - 12);
  });

  it('learns a preimage from a claim in the block of the commitment, and is paid upstream', async () => {
    const mesh = await meshOf('same block', ['payer', 'node', 'payee'], { zeroFee: true });
    const [payer, node, payee] = [mesh.named('payer'), mesh.named('node'), mesh.named('payee')];
    await openBetween(mesh, payer, node, 1_000_000n, 0n);
    await openBetween(mesh, node, payee, 1_000_000n, 0n);
    const holder = new Holder(payee);
    const hash = await mesh.outcome(mesh.pay(payer, payee, 200_000_000n));
    await mesh.until('it stands', () => holder.holds(hash));
    await settled(mesh, node, payee);
    const copy = copyCommitment(channelOf(payee, node), payee.node.options.signer, (each) => holder.preimage(each));
    payee.crash();
    node.crash();
    mesh.chain.mineOnly([copy.commitment, ...copy.htlcTransactions]);
    mesh.chain.mine(5);
    node.start();
    await mesh.runFor(90_000);
    expect(channelOf(node, payer).data.toLocalMsat).toBeGreaterThan(200_000_000n);
  });

  it('punishes a revoked commitment that waits in the mempool behind a pin, without UTXOs', async () => {
    const pair = await pairOf('revoked pin', true, 100_000_000n, { policyOf: () => ({ toSelfDelay: 20 }) });
    const { mesh, opener, accepter, accepterHolds } = pair;
    await withCoins(mesh, accepter, []);
    const old = copyOf(opener, accepter);
    const hash = await hold(pair, opener, accepterHolds, 200_000_000n);
    const expiry = expiryOf(opener, accepter);
    await opener.node.options.chain.submitPackage([
      old.commitment,
      largeChild(opener, old.commitment, old.anchor, 2_000n),
    ]);
    opener.crash();
    await accepterHolds.answer(mesh, hash);
    await mesh.chain.setFees({ estimate: ESTIMATE });
    expect(await isInTime(pair, expiry)).toBe(true);
    await finish(pair, ASKED);
    expect(walletSat(accepter)).toBeGreaterThan(980_000n);
  });

  it('is guarded by a tower after a splice', async () => {
    const guarded = await Guarded.open('splice', undefined, true);
    const { mesh, mallory, bob } = guarded;
    await guarded.attic.watchFor(bob);
    await splice(mesh, mallory, bob, SPLICE_IN);
    const commitment = commitmentsOn(mallory, bob)[1]!;
    await guarded.pay();
    await mesh.runFor(60_000);
    bob.crash();
    await mineAbove(mesh);
    await guarded.cheat({ commitment, htlcTransactions: [] });
    await mineAbove(mesh);
    expect(guarded.penaltyOf({ commitment, htlcTransactions: [] })).toBeDefined();
    mesh.end();
  });

  it("comes back from a backup, although the peer's commitment has only a slow CPFP transaction", async () => {
    const pair = await pairOf('restore', true, 900_000_000n);
    const { mesh, accepter } = pair;
    await mesh.runFor(5_000);
    const backup = accepter.backup!;
    accepter.crash();
    await pinOwnCommitment(pair);
    accepter.loseData();
    accepter.recovery = { backup };
    accepter.start();
    await mesh.runFor(120_000);
    await mesh.chain.setFees({ estimate: ESTIMATE });
    for (let blocks = 0; blocks < 20; blocks++) await mineAbove(mesh, ASKED);
    await finish(pair);
    expect(walletSat(accepter)).toBeGreaterThan(12_890_000n);
  });

  it('spends no change of an unconfirmed version 3 CPFP transaction in a withdrawal', async () => {
    const pair = await pairOf('change', true, 400_000_000n);
    const { mesh, opener, accepter } = pair;
    await withCoins(mesh, accepter, [500_000n, 100_000n]);
    opener.crash();
    await closeByForce(pair, accepter);
    const { txid } = await mesh.outcome(
      apiOfNode(accepter.node).withdraw({
        address: 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080',
        amountSat: 50_000n,
        feeratePerKw: 2_000,
      }),
    );
    expect(await mesh.chain.rpc.call('getrawmempool', [])).toContain(txid);
  });

  it('enforces a payment with its only UTXO, which the CPFP transaction of another channel holds', async () => {
    const mesh = await meshOf('one coin', ['opener', 'accepter', 'other'], { zeroFee: true });
    const [opener, accepter, other] = [mesh.named('opener'), mesh.named('accepter'), mesh.named('other')];
    await withCoins(mesh, accepter, [104_000n]);
    await openBetween(mesh, opener, accepter, 1_000_000n, 0n);
    await openBetween(mesh, other, accepter, 20_000n, 0n);
    const pair = {
      mesh,
      opener,
      accepter,
      openerHolds: new Holder(opener),
      accepterHolds: new Holder(accepter),
    } as Trial;
    const hash = await hold(pair, opener, pair.accepterHolds, 900_000_000n);
    const expiry = expiryOf(opener, accepter);
    opener.crash();
    await pair.accepterHolds.answer(mesh, hash);
    other.crash();
    await tell(mesh, accepter, other, { type: 'forceClose' });
    await quiet(mesh);
    expect(confirmedSat(accepter)).toBe(0n);
    await mesh.chain.setFees({ estimate: ESTIMATE });
    expect(await isInTime(pair, expiry)).toBe(true);
    await finish(pair, ASKED);
    expect(walletSat(accepter)).toBeGreaterThan(964_000n);
  });
});
