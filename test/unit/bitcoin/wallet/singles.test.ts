/** A zero-fee channel with a large HTLC needs 89,470 sat in a single UTXO, however much the small UTXOs add up to. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { EmptyCloses } from '../../../../src/bitcoin/sweep/empty-closes.ts';
import { enforcement } from '../../../../src/bitcoin/sweep/enforcement.ts';
import { BudgetExceededError } from '../../../../src/bitcoin/sweep/errors.ts';
import { claimJob } from '../../../../src/bitcoin/sweep/job.ts';
import { keptFunds } from '../../../../src/bitcoin/sweep/kept-funds.ts';
import { checkKeptFunds } from '../../../../src/bitcoin/sweep/spending-rules.ts';
import type { Outpoint } from '../../../../src/bitcoin/wallet/records.ts';
import { paysSingles, Singles } from '../../../../src/bitcoin/wallet/singles.ts';
import { unsignedTransaction } from '../../../../src/bitcoin/wallet/transaction-builder.ts';
import { bytes, fake } from '../../../harness/chain/fakes.ts';
import { claimOf, htlcClaimOf } from '../../../harness/sweep/fakes.ts';
import { WalletChain } from '../../../harness/wallet/chain.ts';
import { foreignScript } from '../../../harness/wallet/fixtures.ts';

const SINGLE_SAT = 89_470n;
const [ZERO_FEE, OTHER] = [7, 8];

const enforcing = (utxos: readonly { amountSat: bigint }[], indexes = [ZERO_FEE], amountMsat = 900_000_000n) =>
  enforcement({
    htlcs: indexes.map((channelIndex) => ({
      amountMsat,
      channels: [{ channelIndex, format: 'zero_fee', outputs: { now: 1, max: 114 } }],
    })),
    utxos,
    feeratePerKw: 2_500,
    maxUnbackedMsat: 250_000_000n,
  });

function walletWith(largeSat: bigint) {
  const rig: WalletChain = new WalletChain({ enforcement: () => enforcing(rig.wallet.reserve.utxos()) });
  rig.deposit(largeSat, ...Array(10).fill(20_000n));
  const [large, small] = rig.wallet.reserve.utxos();
  return { wallet: rig.wallet, reserve: rig.wallet.reserve, large: large!, small: small! };
}

const spending = (...utxos: Outpoint[]) =>
  unsignedTransaction(
    utxos.map((utxo) => ({ ...utxo, sequence: 0 })),
    [],
    0,
  );

describe('the single UTXO of a zero-fee channel', () => {
  it('is spent by no splice of another channel', () => {
    const { reserve, large, small } = walletWith(100_000n);
    expect(reserve.sparesHtlcs([large], OTHER)).toBe(false);
    expect([reserve.sparesHtlcs([small], OTHER), reserve.sparesHtlcs([large], ZERO_FEE)]).toEqual([true, true]);
  });

  it('may become the change of a payment, a fee bump or a sweep, and no smaller', () => {
    const { wallet, reserve, large } = walletWith(100_000n);
    const leaving = (changeSat: bigint) => ({ utxos: [large], changeSat, feeratePerKw: 1_000 });
    expect(reserve.leftSat(leaving(SINGLE_SAT))).toBe(SINGLE_SAT + 200_000n);
    expect(reserve.leftSat(leaving(SINGLE_SAT - 1n))).toBe(SINGLE_SAT - 1n);
    expect(() => reserve.checkBump(spending(large), SINGLE_SAT)).not.toThrow();
    expect(() => reserve.checkBump(spending(large), SINGLE_SAT - 1n)).toThrow('89\u202f469 sat of the 89\u202f470 sat');
    const [job, kept] = [claimJob([htlcClaimOf(OTHER, 50_000n)]), keptFunds(reserve.enforcement(), OTHER)];
    expect(() => checkKeptFunds(wallet, job, leaving(SINGLE_SAT), 1n, kept)).not.toThrow();
    expect(() => checkKeptFunds(wallet, job, leaving(SINGLE_SAT - 1n), 1n, kept)).toThrow('deposit more');
  });

  it('may go into a splice of its own channel, if small UTXOs remain for the others', () => {
    const shares = new Map([...enforcing([]).shares, [OTHER, fake({ neededSat: 50_000n, singleSat: 0n })]]);
    const rig = new WalletChain({ enforcement: () => fake({ shares, neededSat: SINGLE_SAT + 50_000n }) });
    rig.deposit(100_000n, 25_000n, 25_000n);
    const { reserve } = rig.wallet;
    expect(reserve.sparesHtlcs(reserve.utxos().slice(0, 1), ZERO_FEE)).toBe(true);
  });

  it('pays only what it can spare in an RBF attempt that keeps it', () => {
    const { wallet, large } = walletWith(100_000n);
    const request = { inputs: [], outputs: [], lockTime: 0, feeratePerKw: 1_000, keep: [large], extraFeeSat: 20_000n };
    const { utxos } = wallet.addFunds({ ...request, singlesSat: [SINGLE_SAT] });
    expect(utxos.map((utxo) => wallet.utxoSat(utxo))).toEqual([100_000n, 20_000n]);
  });

  it('pays no subsidy for an empty channel', () => {
    const { wallet, large, small } = walletWith(100_000n);
    const closes = new EmptyCloses(fake({ all: () => [], run: () => {} }), fake({}), wallet);
    const job = { claims: [claimOf(OTHER)], budgetSat: 2_500n, maxSubsidySat: 2_500n };
    const anchor = { txid: displayTxid(bytes(OTHER)), outputIndex: 0 };
    const charge = (utxo: Outpoint) => () =>
      closes.charge(fake(job), { transaction: spending(anchor, utxo), feeSat: 2_000n }, 1);
    expect(charge(small)).not.toThrow();
    expect(charge(large)).toThrow(BudgetExceededError);
  });

  it.each([
    ['pays a fee that it can spare', 150_000n, 50_000n, [150_000n]],
    ['leaves a larger fee to small UTXOs', 90_000n, 50_000n, Array(3).fill(20_000n)],
    ['adds what it can spare to these', 150_000n, 90_000n, [150_000n, 20_000n, 20_000n]],
    ['keeps its change where nothing else would be left', 150_000n, 79_400n, [150_000n, 20_000n, 20_000n]],
  ])('%s', (_name, largeSat, extraFeeSat, spentSat) => {
    const { wallet } = walletWith(largeSat);
    const outputs = [{ script: wallet.payoutScript(), amountSat: 400n }];
    const request = { inputs: [], outputs, lockTime: 0, feeratePerKw: 1_000, keep: [], extraFeeSat };
    const { utxos, transaction, feeSat } = wallet.addFunds({ ...request, singlesSat: [SINGLE_SAT] });
    expect(utxos.map((utxo) => wallet.utxoSat(utxo)).sort((a, b) => Number(b - a))).toEqual(spentSat);
    expect(transaction.outs[1]!.value + 400n + feeSat).toBe(spentSat.reduce((a, b) => a + b));
  });

  it('is kept only for a channel that is backed, and must be', () => {
    const utxos = [{ amountSat: 100_000n }];
    const backedSinglesSat = (...terms: Parameters<typeof keptFunds>) => keptFunds(...terms).singlesSat;
    const two = enforcing(utxos, [ZERO_FEE, OTHER]);
    expect([backedSinglesSat(two), backedSinglesSat(two, ZERO_FEE)]).toEqual([[SINGLE_SAT], []]);
    expect(backedSinglesSat(two, OTHER), 'a large HTLC may use the margin').toEqual([SINGLE_SAT / 2n]);
    expect(backedSinglesSat(enforcing(utxos, [ZERO_FEE], 250_000_000n))).toEqual([]);
  });
});

describe('a command beside a zero-fee channel', () => {
  function backed(amountsSat: bigint[], indexes?: number[]) {
    const needs = () => enforcing(rig.wallet.reserve.utxos(), indexes);
    const rig: WalletChain = new WalletChain({ enforcement: needs, reserveSat: () => needs().neededSat });
    rig.deposit(...amountsSat);
    function withdraw(amountSat: bigint) {
      const outputs = [{ script: foreignScript, amountSat }];
      rig.send(rig.wallet.fundTransaction({ outputs, feeratePerKw: 2_500, reference: 'a' }).transaction);
    }
    return { rig, needs, withdraw };
  }

  it('leaves a reserve that shows as short while the single UTXO is unconfirmed', () => {
    const { rig, withdraw } = backed([1_000_000n, 50_000n, 50_000n]);
    withdraw(500_000n);
    expect(rig.wallet.feeReserve()).toEqual({ neededSat: SINGLE_SAT, availableSat: 50_000n });
  });

  it.each([
    ['takes the fee for cutting its change not from the single UTXO', [1_000_000n, 20_000n], 864_200n],
    ['spends more UTXOs so that its change is large enough', [500_000n, 80_000n, 80_000n, 80_000n], 450_000n],
  ])('%s', (_name, amountsSat, amountSat) => {
    const { rig, needs, withdraw } = backed(amountsSat);
    withdraw(amountSat);
    rig.mine();
    expect(needs().unbackedMsat).toBe(0n);
  });

  it('keeps the single UTXO confirmed if small ones can pay', () => {
    const { needs, withdraw } = backed([200_000n, 60_000n, 60_000n, 60_000n]);
    withdraw(100_000n);
    expect(needs().unbackedMsat).toBe(0n);
  });

  it('names the fee reserve if no change can be large enough', () => {
    expect(() => backed([200_000n]).withdraw(150_000n)).toThrow(expect.objectContaining({ code: 'fee_reserve' }));
  });

  it('consolidates none of the UTXOs that three channels need', () => {
    const { rig, needs } = backed([150_000n, 150_000n, 90_000n, 5_000n, 5_000n], [7, 8, 9]);
    rig.send(rig.wallet.buildMerge({ feeratePerKw: 253, reference: 'a' }).transaction);
    expect(needs().unbackedMsat).toBe(0n);
  });
});

it('keeps several amounts in one UTXO up to its value, and takes the largest UTXO first', () => {
  const pays = (utxosSat: bigint[], ...singlesSat: bigint[]) =>
    paysSingles(
      utxosSat.map((amountSat) => ({ amountSat })),
      singlesSat,
    );
  expect([pays([30n], 10n, 10n, 10n), pays([29n], 10n, 10n, 10n), pays([], 0n)]).toEqual([true, false, true]);
  const [small, large] = [{ amountSat: 20n }, { amountSat: 30n }];
  const singles = new Singles([small, large]);
  singles.keep(10n);
  expect([singles.keptSat(small), singles.keptSat(large)]).toEqual([0n, 10n]);
});
