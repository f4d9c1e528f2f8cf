/** A transaction that no mempool has holds no UTXO, and its fee does not grow. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { nodeApi } from '../../src/features/all/node.ts';
import { expiryOf, hold } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { isClosed, quiet } from '../harness/endings/endings.ts';
import { closeByForce, copyOf, pinOwnCommitment } from '../harness/endings/zero-fee.ts';
import { confirmedSat, fundingSpent, largeChild, pairOf, restart, withCoins } from '../harness/losses/attacks.ts';
import { ESTIMATE, finish, isInTime } from '../harness/losses/deadlines.ts';
import { mineAbove, mineUntil, type Trial } from '../harness/mesh/adversity.ts';

const withdraw = ({ mesh, accepter }: Trial) =>
  mesh.outcome(
    nodeApi(accepter.node).withdraw({
      address: 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080',
      amountSat: 100_000n,
      feeratePerKw: 2_000,
    }),
  );

describe('a CPFP transaction that a pin keeps out of the mempool', () => {
  /** The peer has seen our commitment in a mempool, and has cycled our CPFP transaction out. */
  async function pinned(pushMsat: bigint): Promise<Trial> {
    const pair = await pairOf('refused child', true, pushMsat);
    const { mesh, opener, accepter } = pair;
    await withCoins(mesh, accepter, [3_000_000n]);
    await mesh.chain.setFees({ estimate: 1_250 });
    const { commitment, anchor } = copyOf(accepter, opener);
    await opener.node.options.chain.submitPackage([commitment, largeChild(opener, commitment, anchor, 3_000n)]);
    opener.crash();
    await closeByForce(pair, accepter);
    for (let blocks = 0; blocks < 7; blocks++) await mineAbove(mesh, 1_200);
    expect(fundingSpent(pair)).toBe(false);
    return pair;
  }

  it.each([0n, 400_000_000n])('leaves its UTXO to a withdrawal (balance: %d msat)', async (pushMsat) => {
    const pair = await pinned(pushMsat);
    expect(confirmedSat(pair.accepter)).toBe(3_000_000n);
    const { txid } = await withdraw(pair);
    await mineAbove(pair.mesh, 1_200);
    expect(pair.mesh.chain.transactions.map(({ transaction }) => transaction.getId())).toContain(txid);
  });

  it('does not take back a UTXO that a withdrawal has spent, also after a restart', async () => {
    const pair = await pinned(400_000_000n);
    const { mesh, accepter } = pair;
    const { txid } = await withdraw(pair);
    await restart(mesh, accepter, true);
    expect(accepter.node.wallet.expects(txid)).toBe(true);
    expect(accepter.node.wallet.listUnspent().map((utxo) => utxo.txid)).toContain(txid);
    await finish(pair);
    expect(walletSat(accepter)).toBeGreaterThan(3_295_000n);
  });

  it('keeps its UTXO near the deadline, and outbids the pin', async () => {
    const pair = await pairOf('outbids', true, 0n);
    const { mesh, opener, accepter, accepterHolds } = pair;
    await withCoins(mesh, accepter, [3_000_000n]);
    const hash = await hold(pair, opener, accepterHolds, 200_000_000n);
    const expiry = expiryOf(opener, accepter);
    await pinOwnCommitment(pair, 11_000n);
    await accepterHolds.answer(mesh, hash);
    await mesh.chain.setFees({ estimate: ESTIMATE });
    while (mesh.chain.height < expiry - 18) await mineAbove(mesh, 2_450);
    expect([fundingSpent(pair), confirmedSat(accepter)]).toEqual([false, 0n]);
    expect(await isInTime(pair, expiry)).toBe(true);
  });
});

describe.each([
  ['zero-fee', true],
  ['anchors', false],
])('a commitment that the node withholds, since its state is unverified (%s)', (_type, zeroFee) => {
  it('has no CPFP transaction that holds a UTXO', async () => {
    const pair = await pairOf('withheld child', zeroFee, 900_000_000n);
    const { mesh, opener, accepter, openerHolds } = pair;
    await withCoins(mesh, accepter, [3_000_000n]);
    await hold(pair, accepter, openerHolds, 5_000_000n);
    const expiry = expiryOf(accepter, opener);
    opener.crash();
    await restart(mesh, accepter);
    await mesh.chain.setFees({ estimate: 5_000 });
    await mesh.mine(expiry + 3 - mesh.chain.height);
    for (let blocks = 0; blocks < 10; blocks++) await mineAbove(mesh);
    expect([fundingSpent(pair), confirmedSat(accepter)]).toEqual([false, 3_000_000n]);
  });

  it('pays about the estimate once the owner confirms the state', async () => {
    const pair = await pairOf('confirmed', zeroFee, 900_000_000n);
    const { mesh, opener, accepter, accepterHolds } = pair;
    const before = walletSat(accepter);
    const hash = await hold(pair, opener, accepterHolds, 80_000_000n);
    const expiry = expiryOf(accepter, opener);
    opener.crash();
    await accepterHolds.answer(mesh, hash);
    await restart(mesh, accepter);
    await mesh.mine(expiry - 19 - mesh.chain.height);
    for (let blocks = 0; blocks < 10; blocks++) await mineAbove(mesh);
    expect(fundingSpent(pair)).toBe(false);
    const api = nodeApi(accepter.node);
    await mesh.outcome(api.confirmstate({ channel: (await api.channels({})).channels[0]!.channelId }));
    await quiet(mesh);
    await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener));
    expect(before + 980_000n - walletSat(accepter)).toBeLessThan(5_000n);
  });
});
