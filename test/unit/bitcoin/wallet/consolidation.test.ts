// @module-tag long
import { describe, expect, it } from 'vitest';
import type { Sat } from '../../../../protocols/units.ts';
import type { Wallet, WalletError } from '../../../../src/bitcoin/wallet/wallet.ts';
import { formatSat } from '../../../../src/common/amounts.ts';
import { Key } from '../../../harness/chain/fixtures.ts';
import { equalAmounts, walletWith } from '../../../harness/wallet/many-coins.ts';

const terms = { feeratePerKw: 253, reference: 'test' };
const { address } = new Key(50);
const send = (wallet: Wallet, amountSat: Sat | 'all') => wallet.buildSend({ address, amountSat, ...terms });

function refusal(work: () => unknown): WalletError {
  try {
    work();
  } catch (error) {
    return error as WalletError;
  }
  throw new Error('expected a refusal');
}

describe('more coins than a transaction takes', () => {
  it.each([
    ['all', equalAmounts(1_805), 0n, 'all', 14_588_000n],
    ['all but the reserve', equalAmounts(1_472), 100_000n, 'all', 14_518_000n],
    ['an amount', [...equalAmounts(1_805), 1_000_000n, 50n], 10_000n, 17_000_000n, 15_578_000n],
  ] as const)('are refused with an amount that can be sent: %s', (_, amounts, reserveSat, asked, minSat) => {
    const { wallet } = walletWith(amounts, reserveSat);
    const { code, message, details } = refusal(() => send(wallet, asked));
    const sendableSat = details.sendableSat as Sat;
    expect(code).toBe('transaction_too_large');
    expect(message).toContain(`up to ${formatSat(sendableSat)}`);
    expect(sendableSat).toBeGreaterThan(minSat);
    expect(send(wallet, sendableSat).transaction.weight()).toBeLessThanOrEqual(400_000);
  });

  it('are not chosen where a large coin would do', () => {
    const { wallet } = walletWith([...equalAmounts(1_600), 100_000_000n]);
    // 1,500 of the small coins would pay this without change.
    expect(send(wallet, 14_896_720n).transaction.ins).toHaveLength(1);
  });

  it('can all be sent after a merge', () => {
    const { wallet, chain } = walletWith(equalAmounts(1_805));
    const { transaction, numLeft } = wallet.buildMerge(terms);
    expect([transaction.ins.length, transaction.outs.length, numLeft]).toEqual([1_469, 1, 336]);
    expect(transaction.weight()).toBeLessThanOrEqual(400_000);
    wallet.handleChainEvent(chain.mine([transaction]));
    expect(send(wallet, 'all').transaction.ins).toHaveLength(337);
  });
});

describe('a merge', () => {
  it.each([
    ['coins that are not worth their fee', 0n, undefined, 60n],
    ['the largest coins for the reserve', 10_000n, undefined, 17_060n],
    ['no more for the reserve than is missing', 9_000n, 9_000n, 9_060n],
  ])('leaves %s', (_, reserveSat, belowSat, confirmedSat) => {
    const { wallet } = walletWith([60n, 2_000n, 3_000n, 8_000n, 9_000n], reserveSat);
    wallet.buildMerge({ ...terms, belowSat });
    expect(wallet.balance().confirmedSat).toBe(confirmedSat);
  });

  it.each([
    ['no coin', [], 0n],
    ['one coin', [5_000n], 0n],
    ['coins that leave dust', [150n, 150n], 0n],
    ['the reserve', [4_000n, 5_000n], 10_000n],
  ])('of %s is refused', (_, amounts, reserveSat) => {
    const { wallet } = walletWith(amounts, reserveSat);
    expect(refusal(() => wallet.buildMerge(terms)).code).toBe('nothing_to_merge');
  });
});
