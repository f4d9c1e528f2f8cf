import { afterAll, describe, expect, it, vi } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { Deposits } from '../../../../src/bitcoin/wallet/deposits.ts';
import { WalletHistory } from '../../../../src/bitcoin/wallet/history.ts';
import { foreignScript, foreignTransaction, newWallet, scriptOf, TestChain } from '../../../harness/wallet/fixtures.ts';

describe("a wallet's history", () => {
  const database = openDatabase({ path: ':memory:' });
  afterAll(() => database.close());
  const [wallet, chain, history] = [newWallet(database), new TestChain(), new WalletHistory(database)];
  const deposit = foreignTransaction([{ script: scriptOf(0, 0), amountSat: 9_000n }]);
  const spend = foreignTransaction(
    [
      { script: foreignScript, amountSat: 5_000n },
      { script: scriptOf(1, 0), amountSat: 3_000n },
    ],
    [{ transaction: deposit, index: 0 }],
  );
  const waiting = foreignTransaction([{ script: scriptOf(0, 1), amountSat: 1_000n }]);
  for (const transactions of [[], [deposit], [spend], [waiting]]) wallet.handleChainEvent(chain.mine(transactions));
  wallet.handleChainEvent(chain.undo());
  for (const height of [1, 2]) history.setBlockTime(height, 10 * height);
  const txids = [deposit, spend, waiting].map((each) => each.getId());
  const pageOf = (query: object) => history.page({ limit: 9, offset: 0, ...query });
  const numbersIn = (query: object) => pageOf(query).movements.map(({ txid }) => txids.indexOf(txid));

  it('has what each transaction moved, the unconfirmed first', () => {
    expect(pageOf({}).movements).toMatchObject([
      { blockHeight: undefined, blockTimeMs: undefined, receivedSat: 1_000n, feeSat: undefined },
      { blockHeight: 2, blockTimeMs: 20_000, receivedSat: 3_000n, spentSat: 9_000n, feeSat: 1_000n },
      { blockHeight: 1, spentSat: 0n },
    ]);
    expect([0, 1, 2].map((height) => history.balanceSatAt(height))).toEqual([0n, 9_000n, 3_000n]);
    expect([1, 3].map((height) => history.blockTimeMs(height))).toEqual([10_000, undefined]);
  });

  it.each([
    [{ sinceMs: 10_000 }, [2, 1, 0]],
    [{ sinceMs: 10_001 }, [2, 1]],
    [{ untilMs: 20_000 }, [1, 0]],
    [{ untilMs: 19_999 }, [0]],
    [{ offset: 1, limit: 1 }, [1]],
  ])('with %o has the transactions %j', (query, numbers) => {
    expect(numbersIn(query)).toEqual(numbers);
  });

  it('is read by heights in both orders, with the deposits as its newest part', () => {
    const deposits = new Deposits(Boolean, () => false);
    const arrived = [2, 3].map((index) => foreignTransaction([{ script: scriptOf(0, index), amountSat: 1_000n }]));
    deposits.add(arrived);
    const all = [...txids, ...arrived.map((each) => each.getId())];
    const heights = [1, 2, Infinity, Infinity, Infinity];
    const ranges = [
      [0, Infinity],
      [2, 2],
      [2, Infinity],
      [Infinity, Infinity],
    ] as const;
    for (const [minHeight, maxHeight] of ranges)
      for (const isNewestFirst of [false, true])
        for (const offset of [0, 1, 2, 3, 4, 5])
          for (const limit of [1, 2, Infinity]) {
            const inRange = all.filter((_, index) => heights[index]! >= minHeight && heights[index]! <= maxHeight);
            expect(deposits.txidsBetween(history, { minHeight, maxHeight, isNewestFirst, offset, limit })).toEqual(
              (isNewestFirst ? inRange.toReversed() : inRange).slice(offset, offset + limit),
            );
          }
  });

  it('is searched by an index, for a page, for the first digits of a txid and for what is unconfirmed', () => {
    const reads = vi.spyOn(database, 'all');
    history.txidsBetween({ minHeight: 0, maxHeight: Infinity, isNewestFirst: false, offset: 1, limit: 1 });
    const found = [{ txidPrefix: txids[1]!.slice(0, 8) }, 'unconfirmed' as const].map((filter) =>
      wallet.listTransactions(9, filter).map(({ txid }) => txids.indexOf(txid)),
    );
    const queries = [...reads.mock.calls];
    reads.mockRestore();
    const plans = queries.map(([sql, ...values]) =>
      database.all<{ detail: string }>(`EXPLAIN QUERY PLAN ${sql}`, ...values).map(({ detail }) => detail),
    );
    expect(found).toEqual([[1], [2]]);
    expect(plans.map(([first]) => first?.split(' ')[0])).toEqual(['SEARCH', 'SEARCH', 'SEARCH']);
    expect(plans[0]).toHaveLength(1);
  });

  it('is read page by page, or by txids', () => {
    const [first, second] = [1, 2].map((limit) => pageOf({ limit }).next);
    expect([numbersIn({ cursor: first }), numbersIn({ cursor: second }), numbersIn({ txids: [txids[1]] })]).toEqual([
      [1, 0],
      [0],
      [1],
    ]);
    expect(pageOf({ cursor: first, limit: 2 })).toMatchObject({ total: 3, next: undefined });
  });

  it('labels only transactions that it knows', () => {
    const labels = () => pageOf({}).movements.map(({ label }) => label);
    expect([history.setLabel('00', 'no'), history.setLabel(txids[0]!, 'rent')]).toEqual([false, true]);
    history.copyLabel(txids[0]!, txids[2]!);
    history.setLabel(txids[0]!, undefined);
    expect([labels(), history.sourceOf(txids[0]!), history.sourceOf('00')]).toEqual([
      ['rent', undefined, undefined],
      'block',
      undefined,
    ]);
  });
});
