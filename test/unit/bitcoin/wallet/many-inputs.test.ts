// @module-tag long
import { describe, expect, it } from 'vitest';
import { selectFunds } from '../../../../src/bitcoin/wallet/funds.ts';
import type { Utxo } from '../../../../src/bitcoin/wallet/records.ts';
import { Key } from '../../../harness/chain/fixtures.ts';
import { foreignTransaction, newWallet, TestChain } from '../../../harness/wallet/fixtures.ts';
import { equalAmounts, walletWith } from '../../../harness/wallet/many-coins.ts';

/** Counts how often the work reads a field of the items. Unlike its time, that is the same on every machine. */
function readsOf<Item extends object>(items: readonly Item[], field: keyof Item, work: () => void): number {
  let reads = 0;
  for (const item of items) {
    const value = item[field];
    const get = (): unknown => {
      reads++;
      return value;
    };
    Object.defineProperty(item, field, { get });
  }
  work();
  return reads;
}

function withdrawal(inputCount: number) {
  const { wallet, chain } = walletWith(equalAmounts(inputCount));
  const { address } = new Key(50);
  return { wallet, chain, ...wallet.buildSend({ address, amountSat: 'all', feeratePerKw: 253, reference: 'all' }) };
}

const growth = (cost: (count: number) => number): number => cost(200) / cost(20);

describe('ten times as many inputs take about ten times the work', () => {
  it('to sign', () => {
    const cost = (count: number): number => {
      const { wallet, transaction } = withdrawal(count);
      return readsOf(transaction.ins, 'hash', () => wallet.signInputs(transaction));
    };
    expect(growth(cost)).toBeLessThan(12);
  });

  it('to sign by Taproot', () => {
    const cost = (count: number): number => {
      const [wallet, chain] = [newWallet(), new TestChain()];
      const { script, address } = wallet.newAddress('p2tr');
      wallet.handleChainEvent(
        chain.mine([foreignTransaction(equalAmounts(count).map((amountSat) => ({ script, amountSat })))]),
      );
      const { transaction } = wallet.buildSend({ address, amountSat: 'all', feeratePerKw: 253, reference: 'all' });
      return readsOf(transaction.ins, 'hash', () => wallet.signInputs(transaction));
    };
    expect(growth(cost)).toBeLessThan(12);
  });

  it('to find in a block', () => {
    const cost = (count: number): number => {
      const { wallet, chain, transaction } = withdrawal(count);
      wallet.recordTransaction(transaction);
      return readsOf(transaction.ins, 'hash', () => wallet.handleChainEvent(chain.mine([transaction])));
    };
    expect(growth(cost)).toBeLessThan(12);
  });

  it('to choose for a fee', () => {
    const cost = (count: number): number => {
      const utxos = equalAmounts(count).map((amountSat) => ({ amountSat }) as Utxo);
      const shortage = { inputs: [], outputs: [], feeratePerKw: 253, extraFeeSat: BigInt(count) * 9_000n };
      return readsOf(utxos, 'amountSat', () => selectFunds(shortage, [], utxos));
    };
    expect(growth(cost)).toBeLessThan(12);
  });
});
