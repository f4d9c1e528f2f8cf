/** A peer may name any outpoint as its funding. The books count only what a block has paid into a channel. */
import { expect, it } from 'vitest';
import { Books } from '../../../../src/features/accounting/books.ts';
import { JournalReceipts } from '../../../../src/features/accounting/journal-receipts.ts';
import { accountingMigrations } from '../../../../src/features/accounting/schema.ts';
import { statementOf } from '../../../../src/features/accounting/statement.ts';
import { buyingMigrations } from '../../../../src/features/buying/schema.ts';
import { saleMigrations } from '../../../../src/features/selling/sale-store.ts';
import { PaymentsReader } from '../../../../src/lightning/payments/storage/payments-reader.ts';
import { StreamStore } from '../../../../src/lightning/streams/stream-store.ts';
import { benchWith, type Bench } from '../../../harness/node/bench.ts';
import { Remote } from '../../../harness/node/remote.ts';
import { foreignTransaction } from '../../../harness/wallet/fixtures.ts';

/** Returns the type, the sum of the entries and the closing balance of each account. */
async function accountsOf({ database, store, wallet, clock, blockHeight }: Bench) {
  database.migrate('accounting', accountingMigrations);
  database.migrate('buying', buyingMigrations);
  database.migrate('liquidity sales', saleMigrations);
  const books = await Books.read(
    {
      database,
      wallet,
      channelStore: store,
      streamStore: new StreamStore(database),
      journalReceipts: new JournalReceipts(store),
      readBlockTimes: async (heights) => heights.forEach((height) => wallet.history.setBlockTime(height, height)),
    },
    { timeMs: clock.now() + 1, height: blockHeight },
  );
  const { accounts } = await statementOf(books, { fromMs: 0, endMs: clock.now() + 1 });
  return accounts.map(({ type, sums, closingMsat }) => [type, sums.netMsat, closingMsat]);
}

it.each(['a deposit', 'another channel'])('the books leave out a channel whose funding is %s', async (named) => {
  const bench = benchWith('alice', 'carol');
  // The reader makes the tables of payments, which a bench lacks.
  void new PaymentsReader(bench.database);
  const deposit = foreignTransaction([{ script: bench.wallet.newAddress().script, amountSat: 50_000n }]);
  bench.block({ transactions: [foreignTransaction([]), deposit] });
  const alice = new Remote(bench);
  alice.reachNormal({ pushMsat: 7_000n });
  const outpoint = { txid: (named === 'a deposit' ? deposit : alice.funding).getHash(), outputIndex: 0 };
  const carol = new Remote(bench, { name: 'carol' });
  carol.propose({ pushMsat: 400_000_000n, outpoint });
  carol.fundUnchecked();
  expect(bench.store.indexes('live')).toHaveLength(2);
  expect(await accountsOf(bench)).toEqual([
    ['wallet', 50_000_000n, 50_000_000n],
    ['channel', 7_000n, 7_000n],
  ]);
});
