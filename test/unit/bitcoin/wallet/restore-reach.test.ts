// @module-tag long
import { expect, it } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { RESTORE_GAP } from '../../../../src/bitcoin/wallet/restore-reach.ts';
import type { Wallet } from '../../../../src/bitcoin/wallet/wallet.ts';
import type { Database } from '../../../../src/common/storage/database.ts';
import { foreignTransaction, newWallet, scriptOf, TestChain } from '../../../harness/wallet/fixtures.ts';

/** A wallet that has given out so many addresses, as any version may have. */
function shop(numGivenOut: number) {
  const database = openDatabase({ path: ':memory:' });
  newWallet(database);
  database.run('UPDATE wallet_state SET next_receive = ?', numGivenOut);
  const wallet = newWallet(database);
  const chain = new TestChain();
  const mine = (blocks: number, ...paid: number[]): void => {
    const payments = paid.map((index) => foreignTransaction([{ script: scriptOf(0, index), amountSat: 1_000n }]));
    for (let block = 0; block < blocks; block++) wallet.handleChainEvent(chain.mine(block === 0 ? payments : []));
  };
  mine(1);
  return { database, wallet, chain, mine };
}

/** Restores the seed, with a restart before the first block. */
function restored({ blocks }: TestChain, gap: number, database: Database = openDatabase({ path: ':memory:' })): Wallet {
  newWallet(database).watchForRestore(gap);
  const wallet = newWallet(database);
  for (const block of blocks) wallet.handleChainEvent({ type: 'blockConnected', block });
  return wallet;
}

const next = (wallet: Wallet): [number, boolean] => {
  const { index, isReused = false } = wallet.newAddress();
  return [index, isReused];
};

it('a wallet gives out no address that a restore misses, and never runs out', () => {
  const { database, wallet, chain, mine } = shop(9_999);
  expect([next(wallet), next(wallet), next(wallet)]).toEqual([
    [9_999, false],
    [0, true],
    [1, true],
  ]);

  mine(5, 2, 9_999);
  expect(next(newWallet(database)), 'a paid address is passed over, also after a restart').toEqual([3, true]);
  mine(1);
  expect(next(wallet)).toEqual([10_000, false]);

  database.run('UPDATE wallet_state SET next_receive = 19999');
  expect([next(wallet), next(wallet)]).toEqual([
    [19_999, false],
    [10_000, true],
  ]);
  mine(6, 19_999);
  expect(next(wallet)).toEqual([20_000, false]);
  mine(1, 20_000);
  const unpaid = wallet.newAddress();
  expect(wallet.widerGapNeeded()).toBeUndefined();

  const again = restored(chain, RESTORE_GAP);
  expect(again.balance().confirmedSat).toBe(4_000n);
  expect(again.owns(unpaid.script)).toBe(true);
  expect(again.owns(scriptOf(0, 30_000)), 'the lost wallet may have given it out').toBe(true);
  expect(again.owns(scriptOf(1, 999))).toBe(true);
});

it('a wallet that an earlier version led beyond the gap names the gap that finds its coins', () => {
  const { wallet, chain, mine } = shop(20_010);
  mine(6, 20_004);
  expect(wallet.widerGapNeeded()).toBe(20_005);
  expect(next(wallet), 'a coin that a restore misses makes no room').toEqual([0, true]);
  const database = openDatabase({ path: ':memory:' });
  expect(restored(chain, RESTORE_GAP, database).balance().confirmedSat).toBe(0n);
  database.run('UPDATE wallet_state SET tip_height = NULL, tip_hash = NULL');
  expect(restored(chain, 20_005, database).balance().confirmedSat).toBe(1_000n);
});
