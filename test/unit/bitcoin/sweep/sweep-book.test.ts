import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { EmptyCloses } from '../../../../src/bitcoin/sweep/empty-closes.ts';
import { BudgetExceededError } from '../../../../src/bitcoin/sweep/errors.ts';
import { freeRefused } from '../../../../src/bitcoin/sweep/refused-sweeps.ts';
import { SweepBook } from '../../../../src/bitcoin/sweep/sweep-book.ts';
import type { Sweep } from '../../../../src/bitcoin/sweep/sweep.ts';
import { WalletError } from '../../../../src/bitcoin/wallet/errors.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { bytes, fake } from '../../../harness/chain/fakes.ts';
import { claimOf, htlcClaimOf, keyOf, leaving, rejected, roundWith, sweepOf } from '../../../harness/sweep/fakes.ts';

const utxoOf = (id: number, members: object = {}) => ({
  txid: displayTxid(bytes(id)),
  outputIndex: 0,
  amountSat: 10_000n,
  confirmations: 1,
  reserved: false,
  ...members,
});

function bookWith(...sweeps: Sweep[]) {
  const database = openDatabase({ path: ':memory:' });
  const expected = new Set<string>();
  const wallet = {
    recordTransaction: (transaction: Transaction) => expected.add(transaction.getId()),
    abandonTransaction: (txid: string) => expected.delete(txid),
    abandonUnlessSpent: vi.fn(),
    expects: (txid: string) => expected.has(txid),
    isBuiltOn: vi.fn(() => false),
    conflictHeight: vi.fn((): number | undefined => undefined),
    utxoSat: vi.fn(() => 10_000n),
    listUnspent: vi.fn(() => [utxoOf(11), utxoOf(12)]),
    reserve: {
      neededSat: vi.fn(() => 0n),
      enforcement: () => undefined,
      worthSat: (utxos: { amountSat: bigint }[]) => utxos.reduce((sum, each) => sum + each.amountSat, 0n),
    },
  };
  const restarted = () => new SweepBook(database, fake(wallet));
  const book = restarted();
  for (const sweep of sweeps) book.make(sweep, undefined, () => sweep);
  const settle = (ids: number[], height: number) => atOnce(book.settle((key) => ids.map(keyOf).includes(key), height));
  return { book, restarted, settle, wallet, expected, database };
}

/** Describes the one sweep of a book. */
const stateOf = (book: SweepBook) =>
  book.isEmpty
    ? 'gone'
    : book.active().length === 0
      ? 'ended'
      : book.isSuspended(book.active()[0]!)
        ? 'suspended'
        : 'active';
const sweep = sweepOf([1, 2], [11, 12]);
const split = sweepOf([], [11]);

describe('a sweep', () => {
  it('takes the place of the one that it replaces, on disk and in the wallet', () => {
    const { book, restarted, expected } = bookWith(sweep);
    const next = sweepOf([1], [11]);
    expect(book.dryRun(sweep, () => ({ ...next, feeSat: BigInt(expected.size) })).feeSat).toBe(0n);
    book.make(next, sweep, () => next);
    for (const each of [book, restarted()])
      expect([each.active().length, each.takerOf(keyOf(1))?.txid, each.takerOf(keyOf(2))]).toEqual([
        1,
        next.txid,
        undefined,
      ]);
    expect([...expected]).toEqual([next.txid]);
  });

  it.each([
    ['stays while its claims do', [1, 2], () => {}, 'active'],
    ['ends when all its claims are gone', [], () => {}, 'ended'],
    ['is dropped when some of them are', [1], () => {}, 'gone'],
    [
      'is dropped when a block double-spends it',
      [1, 2],
      ({ wallet }: ReturnType<typeof bookWith>) => wallet.conflictHeight.mockReturnValue(100),
      'gone',
    ],
    [
      'is dropped when one of its UTXOs is gone',
      [1, 2],
      ({ wallet }: ReturnType<typeof bookWith>) => wallet.utxoSat.mockReturnValueOnce(0n),
      'gone',
    ],
  ])('%s', (_name, claims, change, state) => {
    const rig = bookWith(sweep);
    change(rig);
    rig.settle(claims, 100);
    expect([stateOf(rig.book), stateOf(rig.restarted()), rig.expected.size]).toEqual([
      state,
      state,
      state === 'active' ? 1 : 0,
    ]);
  });

  it('that has ended is remembered for 6 blocks, in which the wallet does not count on it', () => {
    const { book, settle, wallet } = bookWith(sweep);
    for (const height of [100, 105]) settle([], height);
    expect([stateOf(book), book.takerOf(keyOf(1)), wallet.abandonUnlessSpent.mock.calls]).toEqual([
      'ended',
      undefined,
      [[sweep.txid]],
    ]);
    expect([book.hasSweepOf(keyOf(1)), book.hasSweepOf(keyOf(3))]).toEqual([true, false]);
    settle([], 106);
    expect([stateOf(book), book.hasSweepOf(keyOf(1))]).toEqual(['gone', false]);
  });

  it.each([
    ['active if it needs no UTXO', sweepOf([1, 2]), 'active', 1],
    ['suspended if its UTXOs were free meanwhile', sweep, 'suspended', 0],
  ])('that a reorg brings back is %s', (_name, each, state, numExpected) => {
    const { book, restarted, settle, expected } = bookWith(each);
    settle([], 100);
    settle([1, 2], 101);
    expect([stateOf(book), stateOf(restarted()), expected.size]).toEqual([state, state, numExpected]);
  });

  it('does not come back while a newer one takes any of its claims, and leaves that one its claim', () => {
    const { book, settle, wallet } = bookWith(sweep);
    const newer = sweepOf([1]);
    settle([], 100);
    book.make(newer, undefined, () => newer);
    for (const height of [101, 106]) settle([1, 2], height);
    expect([book.hasSweepOf(keyOf(1)), book.hasSweepOf(keyOf(2))]).toEqual([true, false]);
    expect([book.active().length, book.takerOf(keyOf(1))?.txid, wallet.abandonUnlessSpent.mock.calls]).toEqual([
      1,
      newer.txid,
      [],
    ]);
  });

  it.each([
    ['frees its UTXOs', sweep, false, 'suspended', 0],
    ['keeps them if the wallet builds on it', sweep, true, 'active', 1],
    ['is dropped if it is a split', split, false, 'gone', 0],
  ])('that is suspended %s', (_name, each, isBuiltOn, state, numExpected) => {
    const { book, restarted, wallet, expected } = bookWith(each);
    wallet.isBuiltOn.mockReturnValue(isBuiltOn);
    book.suspend(each);
    expect([stateOf(book), stateOf(restarted()), expected.size]).toEqual([state, state, numExpected]);
  });

  it.each([
    ['resumes if all its UTXOs are free', [utxoOf(11), utxoOf(12)], undefined, true],
    ['is dropped if one is spent', [utxoOf(11)], undefined, false],
    ['is dropped if one is reserved', [utxoOf(11), utxoOf(12, { reserved: true })], undefined, false],
    ['is dropped if one is unconfirmed', [utxoOf(11), utxoOf(12, { confirmations: 0 })], undefined, false],
    ['is dropped if HTLCs need them', [utxoOf(11), utxoOf(12)], new WalletError('insufficient_funds', 'kept'), false],
    ['is dropped if its subsidy is used up', [utxoOf(11), utxoOf(12)], new BudgetExceededError(2n, 1n), false],
  ])('that was suspended %s', (_name, utxos, error, resumes) => {
    const { book, wallet, expected } = bookWith(sweep);
    book.suspend(sweep);
    wallet.listUnspent.mockReturnValue(utxos);
    const hasResumed = book.resume(sweep, () => {
      if (error !== undefined) throw error;
    });
    expect([hasResumed, stateOf(book), expected.size, book.isSuspended(sweep)]).toEqual(
      resumes ? [true, 'active', 1, false] : [false, 'gone', 0, false],
    );
  });

  it('is not dropped for a fault', () => {
    const { book } = bookWith(sweep);
    expect(() => book.resume(sweep, () => void BigInt(0.5))).toThrow(RangeError);
    expect(stateOf(book)).toBe('active');
  });
});

describe('a split', () => {
  it('stays until the wallet expects it no more', () => {
    const { book, restarted, settle, expected } = bookWith(split);
    settle([], 100);
    expect(book.split?.txid).toBe(split.txid);
    expected.clear();
    expect(stateOf(restarted())).toBe('active');
    settle([], 101);
    expect(stateOf(book)).toBe('gone');
  });

  it('can be left to the wallet', () => {
    const { book, restarted, expected } = bookWith(split);
    book.release(split);
    expect([stateOf(book), stateOf(restarted()), expected.size]).toEqual(['gone', 'gone', 1]);
  });
});

describe('the UTXOs of a refused transaction', () => {
  const claims = (blocks?: number) => [htlcClaimOf(1, 100_000n, blocks && leaving(blocks)), htlcClaimOf(2, 100_000n)];

  it.each([
    ['are freed', sweep, claims(), rejected('fee'), [], true],
    [
      'stay while the mempool has a spend of one',
      sweep,
      claims(),
      rejected('fee'),
      [sweepOf([], [12]).transaction],
      false,
    ],
    ['stay while a higher fee may help in the last 18 blocks', sweep, claims(18), rejected('fee'), [], false],
    ['are freed before these', sweep, claims(19), rejected('fee'), [], true],
    ['are freed long after the deadline', sweep, claims(-19), rejected('fee'), [], true],
    ['are freed if no fee helps', sweep, claims(18), rejected('other'), [], true],
    ['are freed if the budget is spent', { ...sweep, feeratePerKw: 200_000 }, claims(18), rejected('fee'), [], true],
    ['are freed if it is a split', split, claims(19), rejected('fee'), [], true],
    ['stay in a split while a claim is urgent', split, claims(18), rejected('fee'), [], false],
  ])('%s', async (_name, each, all, rejection, spends, areFreed) => {
    const { book, expected } = bookWith(each);
    await freeRefused(book, { mempoolSpends: async () => spends }, () => rejection, roundWith(all));
    expect(expected.size).toBe(areFreed ? 0 : 1);
  });

  it('are not asked for if it has none, has freed them, or is not refused', async () => {
    const { book } = bookWith(sweepOf([3]), sweep, split, sweepOf([4], [13]));
    const mempoolSpends = vi.fn(async () => []);
    book.suspend(sweep);
    const rejectionOf = (name: string) => ([keyOf(1), keyOf(3)].includes(name) ? rejected('other') : undefined);
    await freeRefused(book, { mempoolSpends }, rejectionOf, roundWith([1, 2, 3, 4].map((id) => claimOf(id))));
    expect(mempoolSpends).not.toHaveBeenCalled();
  });
});

it('adds up the UTXOs that the transactions of each channel hold, without splits and suspended ones', () => {
  const [first, suspended] = [sweepOf([1], [11, 12]), sweepOf([3], [14])];
  const second = { ...sweepOf([2], [13]), claimed: [{ ...first.claimed[0]!, key: keyOf(2) }] };
  const { book } = bookWith(first, second, suspended, sweepOf([], [15]), sweepOf([4]));
  book.suspend(suspended);
  expect([...book.heldSat()]).toEqual([[first.claimed[0]!.channelIndex, 30_000n]]);
  expect([...book.heldSat(first).values()], 'without one that is being replaced').toEqual([10_000n]);
});

describe('the subsidy for closing empty channels', () => {
  function subsidies(...sweeps: Sweep[]) {
    const rig = bookWith(...sweeps);
    const closes = new EmptyCloses(rig.database, rig.book, fake(rig.wallet));
    /** Tells whether the commitment with this anchor may pay the fee, of which its own budget has 500 sat. */
    function allows(id: number, feeSat: bigint, job: object = {}) {
      try {
        closes.charge(
          fake({ claims: [claimOf(id)], budgetSat: 9_000n, maxSubsidySat: 8_500n, ...job }),
          { ...sweepOf([id], [11]), feeSat },
          100,
        );
        return true;
      } catch (error) {
        if (error instanceof BudgetExceededError) return false;
        throw error;
      }
    }
    return { ...rig, closes, allows };
  }

  it('is 5,000 sat for all channels within 144 blocks, and an RBF attempt is counted once', () => {
    const { allows, closes } = subsidies();
    expect([allows(1, 2_500n), allows(1, 3_500n), allows(2, 2_501n), allows(2, 2_500n)]).toEqual([
      true,
      true,
      false,
      true,
    ]);
    closes.advanceTo(243);
    expect(allows(3, 501n)).toBe(false);
    closes.advanceTo(244);
    expect(allows(3, 5_500n)).toBe(true);
  });

  it('goes to one channel at a time, and counts until a day after its transaction has left the mempool', () => {
    const waiting = sweepOf([1], [11]);
    const { allows, closes, book } = subsidies(waiting);
    expect([allows(3, 500n), allows(1, 3_500n), allows(2, 501n)]).toEqual([true, true, false]);
    closes.advanceTo(200);
    closes.advanceTo(150);
    book.suspend(waiting);
    closes.advanceTo(343);
    expect([allows(2, 2_501n), allows(2, 2_500n)]).toEqual([false, true]);
  });

  it.each([
    ['leaves the fee reserve and half of the wallet', 10_000n, 10_000n, 501n, {}, true],
    ['does not touch the fee reserve', 10_001n, 10_000n, 501n, {}, false],
    ['does not take more than half', 0n, 9_999n, 501n, {}, false],
    ['holds back a close that pays for itself too', 10_001n, 10_000n, 500n, {}, false],
    ['does not if that has a deadline', 10_001n, 10_000n, 500n, { deadline: 200 }, true],
    ['does if that needs a subsidy as well', 10_001n, 10_000n, 501n, { deadline: 200 }, false],
    ['does not concern other channels', 10_001n, 10_000n, 9_000n, { maxSubsidySat: undefined }, true],
  ])('%s', (_name, reserveSat, leftSat, feeSat, job, isAllowed) => {
    const { allows, wallet } = subsidies();
    wallet.reserve.neededSat.mockReturnValue(reserveSat);
    wallet.listUnspent.mockReturnValue([utxoOf(11), utxoOf(12, { amountSat: leftSat })]);
    expect(allows(1, feeSat, job)).toBe(isAllowed);
  });
});

describe('the UTXOs of a replaced sweep', () => {
  function replaced() {
    const rig = bookWith(sweep);
    const next = sweepOf([1, 2], [12, 13]);
    rig.book.make(next, sweep, () => next);
    return { ...rig, next };
  }
  const txidsOf = (book: SweepBook) =>
    book
      .replacedInputs()
      .map(({ txid }) => txid)
      .sort();

  it('are remembered unless the RBF attempt spends them too, over further attempts and a restart', () => {
    const { book, restarted, settle, next } = replaced();
    expect(book.replacedInputs()).toMatchObject([{ txid: utxoOf(11).txid, outputIndex: 0 }]);
    const last = sweepOf([1, 2], [13]);
    book.make(last, next, () => last);
    settle([1, 2], 100);
    const both = [utxoOf(11).txid, utxoOf(12).txid];
    expect([book, restarted()].map(txidsOf)).toEqual([both, both]);
  });

  it('are free once the claim is resolved, and leave the database at the next block', () => {
    const { book, settle, database } = replaced();
    const other = sweepOf([3]);
    book.make(other, undefined, () => other);
    settle([3], 100);
    expect(book.replacedInputs()).toEqual([]);
    settle([3], 101);
    expect(database.all('SELECT * FROM replaced_inputs')).toEqual([]);
  });
});
