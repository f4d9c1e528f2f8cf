import { address } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { BudgetExceededError } from '../../../../src/bitcoin/sweep/errors.ts';
import { bytes } from '../../../harness/chain/fakes.ts';
import { failure } from '../../../harness/wallet/fixtures.ts';
import { walletWith } from '../../../harness/wallet/many-coins.ts';

const PAYEE = address.toBech32(bytes(9, 20), 0, 'bcrt');

/** At 1,000 sat/kw a payment with one input and change costs 562 sat, and one without change 438 sat. */
function sending(amountsSat = [100_000n]) {
  const { wallet, chain } = walletWith(amountsSat);
  let count = 0;
  function send(amountSat: bigint | 'all', feeratePerKw = 1_000) {
    const sent = wallet.buildSend({ address: PAYEE, amountSat, feeratePerKw, reference: `${count++}` });
    wallet.recordWithdrawal(sent, amountSat === 'all');
    return sent;
  }
  return { wallet, chain, send };
}
const urgently = (budgetSat = 50_000n) => ({ budgetSat });

describe('a withdrawal on which a deadline depends', () => {
  it('keeps its txid if its change can pay, and is replaced if it has none', () => {
    const kinds = [10_000n, 'all' as const].map((amountSat) => {
      const { wallet, send } = sending();
      return wallet.bumpTransaction(send(amountSat).txid, 2_000, urgently()).kind;
    });
    expect(kinds).toEqual(['child', 'replacement']);
  });

  it('pays up to its budget, by one CPFP transaction that is replaced in its turn', () => {
    const { wallet, send } = sending();
    const { txid } = send(10_000n);
    const bump = (budgetSat?: bigint) => wallet.dryRun(() => wallet.bumpTransaction(txid, 2_000, urgently(budgetSat)));
    const { feeSat } = bump();
    expect(bump(feeSat).feeSat).toBe(feeSat);
    expect(() => bump(feeSat - 1n)).toThrow(BudgetExceededError);
    const first = wallet.bumpTransaction(txid, 2_000, urgently());
    expect(wallet.bumpTransaction(txid, 4_000, urgently())).toMatchObject({
      kind: 'replacement',
      bumpedTxid: first.txid,
    });
  });
});

describe('an RBF attempt', () => {
  it.each([
    [10_000n, 562n],
    ['all' as const, 438n],
  ])('of a payment of %s must pay for its own relay too', (amountSat, weight) => {
    const { wallet, send } = sending();
    const { txid } = send(amountSat);
    expect(failure(() => wallet.bumpTransaction(txid, 1_250)).code).toBe('fee_too_low');
    expect(wallet.bumpTransaction(txid, 1_253).feeSat).toBe(weight + (weight * 253n + 999n) / 1_000n);
  });

  it('that sends everything leaves the payee an output above dust', () => {
    const { wallet, send } = sending([1_170n]);
    const { txid } = send('all');
    expect(failure(() => wallet.bumpTransaction(txid, 2_001)).details).toEqual({ neededSat: 1n });
    expect(wallet.bumpTransaction(txid, 2_000).transaction.outs[0]!.value).toBe(294n);
  });

  it('is not made while a funding transaction has reserved the change', () => {
    const { wallet, send } = sending([100_000n, 1_000n]);
    const { txid } = send(10_000n);
    const [change, other] = [true, false].map((isChange) =>
      wallet.listUnspent().filter((each) => (each.txid === txid) === isChange),
    );
    wallet.reserveUtxos(other!, 'other');
    expect([wallet.isBuiltOn(txid), wallet.dryRun(() => wallet.bumpTransaction(txid, 2_000)).kind]).toEqual([
      false,
      'replacement',
    ]);
    wallet.reserveUtxos(change!, 'funding');
    expect(wallet.isBuiltOn(txid)).toBe(true);
    expect(failure(() => wallet.bumpTransaction(txid, 2_000)).message).toContain('is being spent');
  });
});

describe('a chain of unconfirmed payments', () => {
  it('is described from any of them by its ancestors and by its best feerate, until it confirms', () => {
    const { wallet, chain, send } = sending();
    const all = [send(10_000n), send(10_000n), send(10_000n, 7_000)];
    const [first, , last] = all.map(({ txid }) => wallet.waitingPackage(txid));
    expect(first).toMatchObject({ feeSat: 562n, numAncestors: 0, firstAncestors: [] });
    expect(last).toMatchObject({
      feeSat: 5_058n,
      numAncestors: 2,
      firstAncestors: [all[0]!.txid],
      feeratePerKw: first!.feeratePerKw,
    });
    // A signature may be a byte shorter than the fee assumed.
    expect(Math.floor(last!.feeratePerKw / 100)).toBe(30);
    wallet.handleChainEvent(chain.mine([all[0]!.transaction]));
    expect([
      wallet.waitingPackage(all[0]!.txid),
      wallet.waitingPackage('unknown'),
      wallet.expects(all[0]!.txid),
    ]).toEqual([undefined, undefined, false]);
  });

  it('is paid for by a split of its change, unless it pays enough', () => {
    const feesSat = [1_000, 9_000].map((feeratePerKw) => {
      const { wallet, send } = sending();
      send(10_000n, feeratePerKw);
      return wallet.buildSplit({ utxo: wallet.ownChange()[0]!, pieces: 1, feeratePerKw: 2_000, minFeeSat: () => 0n })
        .feeSat;
    });
    expect(feesSat.map((feeSat) => feeSat / 100n)).toEqual([14n, 8n]);
  });

  it('is abandoned only from its end', () => {
    const { wallet, send } = sending();
    const txids = [send(10_000n).txid, send(10_000n).txid];
    for (const txid of txids) wallet.abandonUnlessSpent(txid);
    expect(txids.map((txid) => wallet.expects(txid))).toEqual([true, false]);
  });
});
