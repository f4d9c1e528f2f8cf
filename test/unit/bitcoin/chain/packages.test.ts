import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import { firstOf, packageOf, packagesOf } from '../../../../src/bitcoin/chain/packages.ts';

/** A transaction that spends an output of each of these, or one of somebody else's. */
function spending(number: number, ...parents: readonly Transaction[]): Transaction {
  const transaction = new Transaction();
  if (parents.length === 0) transaction.addInput(new Uint8Array(32).fill(1), number);
  for (const parent of parents) transaction.addInput(parent.getHash(), number);
  transaction.addOutput(new Uint8Array(22), BigInt(number));
  return transaction;
}

describe('transactions that wait for a block', () => {
  const [first, second] = [spending(1), spending(2)];
  const child = spending(3, first, second);
  const nested = spending(4, first, child);

  it('go together with what they spend, parents first and each once', () => {
    expect(packageOf(child, [first, second, first])).toEqual([first, second, child]);
    expect(packagesOf([first, second, child, first])).toEqual([[first, second, child]]);
  });

  it('go alone where what they spend builds on itself, which no package may', () => {
    expect(packageOf(nested, [first, second, child])).toEqual([nested]);
  });

  it('are told apart from their descendants', () => {
    expect(firstOf([child, nested, second, first])).toEqual([second, first]);
  });

  it('are hashed once each, however many there are', () => {
    const hashing = vi.spyOn(Transaction.prototype, 'getHash');
    const waiting = Array.from({ length: 100 }, (_, number) => spending(number));
    packagesOf(waiting);
    firstOf(waiting);
    expect(hashing).toHaveBeenCalledTimes(200);
    hashing.mockRestore();
  });
});
