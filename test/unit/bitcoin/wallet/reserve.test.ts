// @module-tag long
import { describe, expect, it } from 'vitest';
import {
  feeReserveSat,
  feeReserveWarning,
  type FundedTransaction,
  type Wallet,
} from '../../../../src/bitcoin/wallet/wallet.ts';
import { formatSat } from '../../../../src/common/amounts.ts';
import { Key } from '../../../harness/chain/fixtures.ts';
import { WalletChain } from '../../../harness/wallet/chain.ts';
import { failure } from '../../../harness/wallet/fixtures.ts';

const payee = new Key(50);
const channelScript = Uint8Array.of(0, 32, ...new Uint8Array(32).fill(9));

let reference = 0;
const pay = (wallet: Wallet, amountSat: bigint | 'all', feeratePerKw = 1_000): FundedTransaction =>
  wallet.buildSend({ address: payee.address, amountSat, feeratePerKw, reference: `${reference++}` });
const open = (wallet: Wallet, amountSat: bigint): FundedTransaction =>
  wallet.fundTransaction({
    outputs: [{ script: channelScript, amountSat }],
    feeratePerKw: 1_000,
    reference: `${reference++}`,
  });

/** A wallet with these coins that keeps what `channels` channels need. */
function rigOf(channels: number, ...amounts: readonly bigint[]) {
  const state = { channels };
  const rig = new WalletChain({ reserveSat: () => feeReserveSat(state.channels) });
  rig.deposit(...amounts);
  return { rig, wallet: rig.wallet, state };
}

describe('the reserve for the fees of channels', () => {
  it('is 10,000 sat a channel, 100,000 sat at most', () => {
    expect([0, 1, 2, 9, 10, 11, 500].map(feeReserveSat)).toEqual([
      0n,
      10_000n,
      20_000n,
      90_000n,
      100_000n,
      100_000n,
      100_000n,
    ]);
  });

  it('is left by payments to the satoshi, the change counted', () => {
    const { wallet } = rigOf(2, 50_000n);
    const { feeSat } = pay(rigOf(0, 50_000n).wallet, 20_000n);
    const maxSat = 50_000n - 20_000n - feeSat;
    const refused = failure(() => pay(wallet, maxSat + 1n));
    expect(refused).toMatchObject({ code: 'fee_reserve', details: { reserveSat: 20_000n, sendableSat: maxSat } });
    expect(refused.message).toContain('20\u202f000 sat');
    expect(refused.message).toContain(`at most ${formatSat(maxSat)}`);
    expect(wallet.reservations()).toEqual([]);
    expect(pay(wallet, maxSat).changeSat).toBe(20_000n);
  });

  it('is left by openings, the new channel counted', () => {
    const { wallet, state } = rigOf(0, 100_000n);
    state.channels = 1;
    const { feeSat, reference: first } = open(wallet, 80_000n);
    wallet.release(first);
    expect(failure(() => open(wallet, 90_001n - feeSat)).code).toBe('fee_reserve');
    expect(open(wallet, 90_000n - feeSat).changeSat).toBe(10_000n);
  });

  it('is left where everything is sent', () => {
    const { rig, wallet, state } = rigOf(3, 40_000n, 60_000n);
    const sent = pay(wallet, 'all');
    expect(sent.transaction.outs[sent.outputIndexes[0]!]?.value).toBe(70_000n - sent.feeSat);
    rig.send(sent.transaction);
    rig.mine();
    expect(wallet.listUnspent().map(({ amountSat }) => amountSat)).toEqual([10_000n, 10_000n, 10_000n]);
    expect(wallet.feeReserve()).toEqual({ neededSat: 30_000n, availableSat: 30_000n });
    expect(failure(() => pay(wallet, 'all'))).toMatchObject({ code: 'fee_reserve', details: { sendableSat: 0n } });
    expect(failure(() => pay(wallet, 1_000n))).toMatchObject({ code: 'fee_reserve', details: { sendableSat: 0n } });
    // What no fee pays for is told as such.
    expect(failure(() => pay(wallet, 'all', 100_000)).code).toBe('insufficient_funds');
    expect(failure(() => pay(wallet, 40_000n)).code).toBe('insufficient_funds');
    state.channels = 0;
    expect(pay(wallet, 'all').changeSat).toBe(0n);
  });

  it('is kept by a withdrawal of everything, whatever change waits for a block', () => {
    const { rig, wallet } = rigOf(1, 100_000n, 20_000n);
    rig.send(pay(wallet, 50_000n).transaction);
    expect(wallet.feeReserve().availableSat).toBe(20_000n);
    expect(pay(wallet, 'all')).toMatchObject({ changeSat: 10_000n });
  });

  it('counts change that confirms no later than the payment, so that it need not be kept twice', () => {
    const { rig, wallet } = rigOf(1, 100_000n, 20_000n);
    rig.send(pay(wallet, 50_000n).transaction);
    pay(wallet, 55_000n);
    expect(wallet.feeReserve().availableSat).toBe(0n);
  });

  it('counts such change in the amount that a refusal names', () => {
    const { rig, wallet } = rigOf(1, 100_000n, 20_000n);
    rig.send(pay(wallet, 50_000n).transaction);
    const sendableSat = failure(() => pay(wallet, 65_000n)).details.sendableSat as bigint;
    expect(failure(() => pay(wallet, sendableSat + 1n)).code).toBe('fee_reserve');
    expect(pay(wallet, sendableSat).changeSat).toBe(10_000n);
  });

  it('is not left to the change of a slower transaction', () => {
    const { rig, wallet } = rigOf(1, 100_000n, 20_000n);
    rig.send(pay(wallet, 50_000n, 253).transaction);
    // This needs the confirmed coin and the waiting change, so its own change would wait for the slow transaction.
    const refused = failure(() => pay(wallet, 55_000n));
    expect(refused).toMatchObject({ code: 'fee_reserve' });
    expect([...wallet.utxosByHold().keys()]).toContain('change');
    pay(wallet, refused.details.sendableSat as bigint);
    expect(wallet.feeReserve().availableSat).toBe(20_000n);
  });

  it('lets a wallet with one coin open two channels before a block comes', () => {
    const { rig, wallet, state } = rigOf(1, 1_000_000n);
    rig.send(open(wallet, 400_000n).transaction);
    state.channels = 2;
    rig.send(open(wallet, 550_000n).transaction);
    rig.mine();
    expect(feeReserveWarning(wallet.feeReserve())).toBeUndefined();
  });

  it('is not added to a fee bump while HTLCs may need it, unless a deadline depends on that bump', () => {
    const rig = new WalletChain({ reserveSat: () => 20_000n, htlcNeedSat: () => 20_000n });
    const { wallet } = rig;
    rig.deposit(100_000n, 20_000n);
    const sent = pay(wallet, 99_000n);
    wallet.recordWithdrawal(sent, false);
    expect(failure(() => wallet.bumpTransaction(sent.txid, 10_000)).code).toBe('fee_reserve');
    expect(wallet.feeReserve().availableSat).toBe(20_000n);
    expect(wallet.bumpTransaction(sent.txid, 10_000, { budgetSat: 15_000n }).feeSat).toBeGreaterThan(5_000n);
  });

  it('warns when there is less in confirmed coins, which fees are paid with', () => {
    const { rig, wallet, state } = rigOf(1, 12_000n);
    expect(feeReserveWarning(wallet.feeReserve())).toBeUndefined();
    state.channels = 2;
    expect(feeReserveWarning(wallet.feeReserve())).toBe(
      'the wallet has 12\u202f000 sat of the 20\u202f000 sat that it needs for fees when channels close',
    );
    state.channels = 1;
    rig.send(pay(wallet, 1_000n).transaction);
    expect(feeReserveWarning(wallet.feeReserve())).toBe(
      'the wallet has 0 sat of the 10\u202f000 sat that it needs for fees when channels close',
    );
    rig.mine();
    expect(feeReserveWarning(wallet.feeReserve())).toBeUndefined();
  });
});

describe('a funding that a child may have to pay for', () => {
  it('has change although one coin fits its amount', () => {
    const { wallet } = rigOf(1, 100_000n, 50_000n);
    const request = { outputs: [{ script: channelScript, amountSat: 99_400n }], feeratePerKw: 1_000, reference: 'a' };
    expect(wallet.dryRun(() => wallet.fundTransaction(request)).changeSat).toBe(0n);
    const { transaction, changeSat, feeSat } = wallet.fundTransaction({ ...request, needsChange: true });
    expect(changeSat).toBeGreaterThan(0n);
    expect(transaction.outs.reduce((sum, { value }) => sum + value, feeSat)).toBe(150_000n);
  });

  it('is paid for by one child, however many coins its change has', () => {
    const { rig, wallet } = rigOf(1, 1_000_000n);
    const { transaction, txid } = open(wallet, 400_000n);
    rig.send(transaction);
    expect([transaction.outs.length, wallet.childFeeSat(txid)]).toEqual([4, 0n]);
    expect(wallet.bumpTransaction(txid, 3_000).kind).toBe('child');
    const second = wallet.bumpTransaction(txid, 6_000);
    expect(second.kind).toBe('replacement');
    expect(wallet.waitingPackage(txid)?.feeratePerKw).toBeGreaterThanOrEqual(6_000);
    rig.send(second.transaction);
    rig.mine();
    expect([wallet.childFeeSat(txid), wallet.waitingPackage(txid)]).toEqual([second.feeSat, undefined]);
  });
});
