import { describe, expect, it, vi } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { feeOf, feerateOf } from '../../../../src/bitcoin/sweep/fee-policy.ts';
import { anchorJob, claimJob, costSat } from '../../../../src/bitcoin/sweep/job.ts';
import { awaitsChange, checkKeptFunds, wouldTieUpReserve } from '../../../../src/bitcoin/sweep/spending-rules.ts';
import type { ChannelClaim, Sweep } from '../../../../src/bitcoin/sweep/sweep.ts';
import { UtxoSupply } from '../../../../src/bitcoin/sweep/utxo-supply.ts';
import { WalletError } from '../../../../src/bitcoin/wallet/errors.ts';
import { bytes, fake, notedLog } from '../../../harness/chain/fakes.ts';
import {
  claimOf,
  commitmentOf,
  htlcClaimOf,
  leaving,
  roundWith,
  sweepOf,
  weighing,
} from '../../../harness/sweep/fakes.ts';

const urgent = (id: number, amountSat = 100_000n, blocks = 10, channelIndex = id) =>
  htlcClaimOf(id, amountSat, leaving(blocks), channelIndex);
/** An HTLC transaction costs this much at the estimate of 1,000 sat/kw, and a split 440 sat. */
const COST_SAT = costSat(claimJob([urgent(1)]), 1_000);

/** `utxos` has the amounts by id. Those that no sweep holds are unconfirmed change. */
function supplyOf(utxos: Record<number, bigint>, sweeps: Sweep[] = [], confirmedSat = 0n) {
  const all = Object.entries(utxos).map(([id, amountSat]) => ({
    id: Number(id),
    txid: displayTxid(bytes(Number(id))),
    outputIndex: 0,
    amountSat,
  }));
  const find = ({ txid }: { txid: string }) => all.find((each) => each.txid === txid)!;
  const made: object[] = [];
  const book = {
    split: sweeps.find(({ claimed }) => claimed.length === 0),
    active: () => sweeps.filter(({ claimed }) => claimed.length > 0),
    takerOf: (key: string) => sweeps.find(({ claimed }) => claimed[0]?.key === key),
    heldSat: () => new Map(),
    release: (): void => void (book.split = undefined),
    make: (_details: object, _replaced: unknown, build: () => object) => made[made.push(build()) - 1],
  };
  const wallet = {
    utxoSat: (utxo: { txid: string }) => find(utxo).amountSat,
    ownChange: () =>
      all.filter(({ id }) => !sweeps.some(({ transaction }) => transaction.ins.some(({ hash }) => hash[0] === id))),
    balance: () => ({ confirmedSat }),
    reserve: {
      enforcement: vi.fn(),
      maxInputs: vi.fn(),
      availableSat: () => confirmedSat,
      utxos: () => [{ amountSat: confirmedSat }],
    },
    isBuiltOn: vi.fn(() => false),
    waitingPackage: vi.fn(),
    buildSplit: vi.fn(
      ({
        utxo,
        pieces,
        minFeeSat,
      }: {
        utxo: { txid: string };
        pieces: number;
        minFeeSat: (weight: number) => bigint;
      }) => ({ id: find(utxo).id, pieces, feeSat: 440n, minFeeSat: minFeeSat(440) }),
    ),
  };
  const { logger, lines } = notedLog();
  const supply = new UtxoSupply(fake({ book, wallet, logger, rejectionOf: () => undefined }));
  const bumpSweep = vi.fn(() => true);
  function provide(short: ChannelClaim[], others: ChannelClaim[] = [], height = 100) {
    supply.provide(
      short.map((claim) => ({ job: claimJob([claim]), feeratePerKw: 1_000 })),
      roundWith([...short, ...others], [], height),
      bumpSweep,
    );
    return made.splice(0);
  }
  return { supply, provide, book, wallet, lines, made, bumpSweep };
}

describe('a transaction whose fee is too large to pay twice', () => {
  const holding = (feeSat: bigint, utxoSat = 1_000_000n) => supplyOf({ 11: utxoSat }, [sweepOf([9], [11], { feeSat })]);
  const holder = [urgent(9, 50_000n, 30)];
  const due = (blocks: number, ...ids: number[]) => ids.map((id) => urgent(id, 100_000n, blocks));

  it.each([
    ['a fee above that for 1,000 vB', 1_000_000n, due(10, 1)],
    ['change that pays for the job', 4_001n + COST_SAT, due(10, 1)],
    ['a block for each job, and six more', 1_000_000n, due(8, 1, 2)],
  ])('pays for the next block in place of a split, with %s', (_name, utxoSat, short) => {
    const { provide, bumpSweep } = holding(4_001n, utxoSat);
    expect(provide(short, holder)).toEqual([]);
    expect(bumpSweep).toHaveBeenCalledWith(
      expect.objectContaining({ feeSat: 4_001n }),
      1_000,
      25_000n * BigInt(short.length),
    );
  });

  it.each([
    ['a smaller fee', holding(4_000n), due(10, 1), 1],
    ['less change', holding(4_001n, 4_000n + COST_SAT), due(10, 1), 0],
    ['fewer blocks', holding(4_001n), due(7, 1, 2), 1],
    ['no other job than its own', holding(4_001n), due(10, 9), 1],
  ])('keeps its feerate with %s', (_name, { provide, bumpSweep }, short, numSplits) => {
    expect([provide(short, holder).length, bumpSweep.mock.calls]).toEqual([numSplits, []]);
  });

  it.each([
    [3, 0],
    [2, 1],
  ])('for a commitment with %i blocks left, gives way to %i splits', (blocks, numSplits) => {
    const { supply, bumpSweep, made } = holding(4_001n);
    const parent = commitmentOf(1, { deadline: leaving(blocks), valueAtStakeSat: 100_000n });
    const round = roundWith(holder, [parent]);
    supply.provide([{ job: anchorJob(claimOf(1), parent, round), feeratePerKw: 1_000 }], round, bumpSweep);
    expect(made).toHaveLength(numSplits);
  });

  it('is replaced by a split if it cannot confirm', () => {
    const { provide, bumpSweep } = holding(4_001n);
    bumpSweep.mockReturnValue(false);
    expect(provide(due(10, 1), holder)).toMatchObject([{ id: 11 }]);
  });

  it.each([
    ['a smaller fee', [4_000n], 10],
    ['too few blocks to wait', [4_001n], 3],
    ['a second sweep of a smaller fee', [4_001n, 4_000n], 10],
    ['two sweeps of smaller fees', [4_000n, 4_000n], 10],
  ])('pays once for the next block if no split fits the budget, with %s', (_name, feesSat, blocks) => {
    const sweeps = feesSat.map((feeSat, index) => sweepOf([8 + index], [11 + index], { feeSat }));
    const utxos = Object.fromEntries(sweeps.map((_, index) => [11 + index, index === 0 ? 1_000_000n : 900_000n]));
    const { provide, wallet, bumpSweep } = supplyOf(utxos, sweeps);
    wallet.buildSplit.mockReturnValue(fake({ feeSat: 25_001n }));
    expect(provide(due(blocks, 1), due(30, 8, 9))).toEqual([]);
    expect(bumpSweep.mock.calls).toEqual([[sweeps[0], 1_000, 25_000n]]);
  });
});

describe('a split of unconfirmed change', () => {
  it.each([
    [400, 10, 140, 100],
    [667, 10, 140, 140],
    [667, 10, 12, 25],
    [667, 19, 140, 25],
  ])(
    'for %i jobs with %i blocks left, if %i UTXOs count as reserve, has %i pieces',
    (count, blocks, maxInputs, pieces) => {
      const others = Array<ChannelClaim>(count - 1).fill(urgent(2, 100_000n, blocks));
      const { wallet, provide } = supplyOf({ 99: 100_000_000n });
      wallet.reserve.maxInputs.mockReturnValue(maxInputs);
      expect(provide([urgent(1), ...others])).toMatchObject([{ pieces }]);
    },
  );

  it.each([
    [
      'has a piece for each job, and two more',
      { 11: 1_000_000n },
      [urgent(1), urgent(2)],
      [{ id: 11, pieces: 4, minFeeSat: 0n, feeratePerKw: 1_000 }],
    ],
    [
      'has 25 pieces at most, unless over 100 jobs are urgent',
      { 99: 1_000_000n },
      Array.from({ length: 24 }, (_, id) => urgent(id)),
      [{ pieces: 25 }],
    ],
    ['has pieces of four times the fee', { 11: 8n * COST_SAT }, [urgent(1)], [{ pieces: 2 }]],
    ['has no smaller ones', { 11: 8n * COST_SAT - 1n }, [urgent(1)], [{ pieces: 1 }]],
    ['takes the largest UTXO', { 11: 50_000n, 12: 90_000n, 13: 70_000n }, [urgent(1)], [{ id: 12 }]],
    ['is made if that pays for the split and the job', { 11: COST_SAT + 441n }, [urgent(1)], [{ pieces: 1 }]],
    ['is not made of less', { 11: COST_SAT + 440n }, [urgent(1)], []],
    ['is not made for a job that can wait', { 11: 1_000_000n }, [urgent(1, 100_000n, 19)], []],
    ['may cost a quarter of what is at stake', { 11: 1_000_000n }, [urgent(1, 1_760n)], [{ id: 11 }]],
    ['may not cost more', { 11: 1_000_000n }, [urgent(1, 1_759n)], []],
  ])('%s', (_name, utxos, claims, splits) => {
    const { provide, lines } = supplyOf(fake(utxos));
    expect(provide(claims)).toMatchObject(splits);
    expect(lines.filter((line) => line.startsWith('error'))).toEqual([]);
  });

  it.each([
    ['has pieces of what a zero-fee channel needs in a single UTXO', 200_000n, 89_469n, 2],
    ['need not if a free UTXO has that amount', 200_000n, 89_470n, 3],
    ['need not if no piece could have it', 89_469n, 0n, 3],
  ])('%s', (_name, changeSat, freeSat, pieces) => {
    const { provide, wallet } = supplyOf({ 11: changeSat }, [], freeSat);
    wallet.reserve.enforcement.mockReturnValue({ singlesSat: freeSat === 89_470n ? [89_470n] : [29_380n, 89_470n] });
    expect(provide([urgent(1)])).toMatchObject([{ pieces }]);
  });

  it('counts the confirmed UTXOs and those that the job holds, but must pay for itself', () => {
    const splitsOf = (changeSat: bigint, confirmedSat: bigint) =>
      supplyOf({ 11: changeSat, 12: 100n }, [sweepOf([1], [12])], confirmedSat).provide([urgent(1)]).length;
    expect([splitsOf(COST_SAT + 141n, 200n), splitsOf(COST_SAT + 140n, 200n), splitsOf(440n, 9_000n)]).toEqual([
      1, 0, 0,
    ]);
  });

  it.each([
    [new WalletError('insufficient_funds', 'dust'), 0],
    [new Error('a fault'), 1],
  ])('takes the next UTXO after %s', (error, errors) => {
    const { provide, wallet, lines } = supplyOf({ 11: 50_000n, 12: 90_000n });
    wallet.buildSplit.mockImplementationOnce(() => {
      throw error;
    });
    expect(provide([urgent(1)])).toMatchObject([{ id: 11 }]);
    expect(lines.filter((line) => line.startsWith('error'))).toHaveLength(errors);
  });
});

describe('a split replaces the sweep that holds a UTXO', () => {
  const [LARGE, SMALL] = [1_000_000n, 2n * COST_SAT + 1_000n];

  it.each([
    ['if both get a piece', LARGE, urgent(1), urgent(2, 200_000n, 3), 1],
    ['not in the last two blocks of that sweep', LARGE, urgent(1, 200_000n), urgent(2, 100_000n, 2), 0],
    ['then too for more at stake in its last blocks', LARGE, urgent(1, 200_000n, 1), urgent(2, 100_000n, 2), 1],
    ['not then for less', LARGE, urgent(1, 50_000n, 1), urgent(2, 100_000n, 1), 0],
    ['again once its deadline has passed', LARGE, urgent(1), urgent(2, 200_000n, 0), 1],
    ['if the only piece goes to more at stake', SMALL, urgent(1, 200_000n), urgent(2), 1],
    ['not if it goes to less', SMALL, urgent(1, 50_000n), urgent(2), 0],
    ['not if the fee of the replacement leaves too little', COST_SAT + 1_000n, urgent(1, 200_000n), urgent(2), 0],
    ['not if the two would share a transaction again', SMALL, urgent(1, 200_000n), urgent(2, 100_000n, 10, 1), 0],
  ])('%s', (_name, amountSat, short, holder, count) => {
    const splits = supplyOf({ 11: amountSat }, [sweepOf([2], [11])]).provide([short], [holder]);
    expect(splits).toMatchObject(Array.from({ length: count }, () => ({ minFeeSat: 1_112n })));
  });

  it.each([
    ['not of an urgent one, for a job that can pay the estimate', COST_SAT, 0n, 18, 0],
    ['of one that has time', COST_SAT, 0n, 19, 1],
    ['for a job that cannot pay the estimate', COST_SAT - 1n, 0n, 18, 1],
    ['not for one that lacks only its margin', COST_SAT, 2n * COST_SAT, 18, 0],
    ['or cannot after the worst move of its peer', COST_SAT, 2n * COST_SAT + 2n, 18, 1],
  ])('to take the whole UTXO: %s', (_name, ownSat, neededSat, blocks, count) => {
    const { provide, wallet } = supplyOf({ 11: SMALL, 12: ownSat }, [sweepOf([2], [11]), sweepOf([1], [12])]);
    wallet.reserve.enforcement.mockReturnValue({ shares: new Map([[1, { neededSat }]]) });
    expect(provide([urgent(1, 200_000n)], [urgent(2, 100_000n, blocks)])).toHaveLength(count);
  });

  it.each([
    [10, [], 1_760n, true],
    [10, [], 1_759n, false],
    [19, [], 1_760n, false],
    [10, [sweepOf([], [12])], 1_760n, false],
  ])(
    'whose UTXO the mempool has in another transaction, if it is urgent and no split waits (%#)',
    (blocks, splits, amountSat, isSplit) => {
      const { supply, made } = supplyOf({ 11: LARGE }, splits);
      const job = claimJob([urgent(1, amountSat, blocks)]);
      expect([
        supply.reclaimUtxo(sweepOf([1]), job, roundWith([])),
        supply.reclaimUtxo(sweepOf([1], [11]), job, roundWith([])),
      ]).toEqual([false, isSplit]);
      expect(made).toMatchObject(isSplit ? [{ id: 11, pieces: 1 }] : []);
    },
  );
});

describe('a split after a spike, while only the next-block estimate is still high', () => {
  /** Both the split and the claim can pay the next-block estimate from this amount. */
  const FUNDS_SAT = feeOf(440, 3_000) + costSat(claimJob([urgent(1)]), 3_000);
  const spiked = (round: ReturnType<typeof roundWith>) => ({ ...round, estimates: { ...round.estimates, 2: 3_000 } });

  function splitsOf({ supply, made }: ReturnType<typeof supplyOf>, claims = [urgent(1)], height = 100) {
    supply.provide(
      [{ job: claimJob(claims), feeratePerKw: 1_000 }],
      spiked(roundWith(claims, [], height)),
      () => false,
    );
    return made;
  }

  it.each([
    ['pays that estimate if the claim could pay it too', 0n, undefined, 3_000],
    ["otherwise pays the estimate for the claim's deadline", -1n, undefined, 1_000],
    ['counts the fee of its unconfirmed ancestors', 1_000n, { weight: 600, feeSat: 800n }, 3_000],
    ['counts their weight', 999n, { weight: 600, feeSat: 800n }, 1_000],
    ['does not count their surplus fee', -1n, { weight: 600, feeSat: 50_000n }, 1_000],
  ])('%s', (_name, extraSat, ancestors, feeratePerKw) => {
    const supply = supplyOf({ 11: FUNDS_SAT + extraSat });
    supply.wallet.waitingPackage.mockReturnValue(ancestors);
    expect(splitsOf(supply)).toMatchObject([{ feeratePerKw }]);
  });

  it('counts the weight of its pieces', () => {
    const fundsSat = feeOf(564, 9_000) + costSat(claimJob([urgent(1)]), 9_000);
    const bids = [fundsSat, fundsSat - 1n].flatMap((sat) => {
      const { supply, made } = supplyOf({ 11: sat });
      const round = roundWith([urgent(1)]);
      const shortage = { job: claimJob([urgent(1)]), feeratePerKw: 1_500 };
      supply.provide([shortage], { ...round, estimates: { ...round.estimates, 2: 9_000 } }, () => false);
      return made;
    });
    expect(bids).toMatchObject([9_000, 1_000].map((feeratePerKw) => ({ pieces: 2, feeratePerKw })));
  });

  it('counts only the largest claim of a batch', () => {
    const claims = [urgent(1), urgent(2, 50_000n, 10, 1)];
    expect(splitsOf(supplyOf({ 11: FUNDS_SAT }), claims)).toMatchObject([{ feeratePerKw: 3_000 }]);
  });

  it('is fee-bumped only as far as the claim could follow', () => {
    const supply = supplyOf({ 11: FUNDS_SAT - 100n }, [sweepOf([], [11])]);
    expect(splitsOf(supply, [urgent(1)], 101)).toMatchObject([{ feeratePerKw: expect.toSatisfy((n) => n < 3_000) }]);
  });

  it.each([
    [0n, 3_000],
    [-1n, 1_000],
  ])('recovers a UTXO by the same rule, with %s sat to spare', (extraSat, feeratePerKw) => {
    const { supply, made } = supplyOf({ 11: FUNDS_SAT + extraSat }, [sweepOf([1], [11])]);
    supply.reclaimUtxo(sweepOf([1], [11]), claimJob([urgent(1)]), spiked(roundWith([])));
    expect(made).toMatchObject([{ feeratePerKw }]);
  });
});

describe('a split that waits', () => {
  it.each([
    [1_001, 100, []],
    [1_001, 101, [1_252]],
    [300, 101, [1_000]],
    [240_000, 101, [250_000]],
  ])(
    'at %i sat/kw rises by a quarter with each block, at least to the estimate (height %i)',
    (feeratePerKw, height, rates) => {
      const { provide } = supplyOf({ 11: 1_000_000n, 12: 2_000_000n }, [
        sweepOf([], [11], { feeratePerKw, firstHeight: height }),
      ]);
      const made = provide([urgent(1)], [], height);
      expect(made).toMatchObject(rates.map((rate) => ({ id: 11, feeratePerKw: rate })));
    },
  );

  it('offers its budget while the claim still has four blocks', () => {
    const split = sweepOf([], [11]);
    const rateAt = (height: number) =>
      (supplyOf({ 11: 1_000_000n }, [split]).provide([urgent(1)], [], height)[0] as Sweep).feeratePerKw;
    const maxPerKw = feerateOf(25_000n, split.transaction.weight() + 8);
    expect([103, 106].map(rateAt)).toEqual([1_000 + Math.floor((maxPerKw - 1_000) / 8), maxPerKw]);
  });

  it("leaves enough for the waiting claims at its own feerate, and its ramp also for other channels' HTLCs", () => {
    const split = sweepOf([], [11], { feeratePerKw: 2_000 });
    const costAt = (feeratePerKw: number, numClaims: number): bigint =>
      feeOf(440, feeratePerKw) + BigInt(numClaims) * costSat(claimJob([urgent(1)]), feeratePerKw);
    function ratesWith(utxoSat: bigint, othersSat = 0n): number[] {
      const { provide, wallet } = supplyOf({ 11: utxoSat }, [split]);
      const shares = new Map([1, 2, 3].map((index) => [index, { neededSat: index === 3 ? othersSat : 9_000n }]));
      wallet.reserve.enforcement.mockReturnValue({ shares });
      return provide([urgent(1), urgent(2)], [], 106).map((each) => (each as Sweep).feeratePerKw);
    }
    const about = (feeratePerKw: number) => [expect.closeTo(feeratePerKw, -1)];
    expect(ratesWith(costAt(5_000, 2))).toEqual(about(5_000));
    expect(ratesWith(costAt(5_000, 2) + 20_000n, 20_000n)).toEqual(about(5_000));
    expect(ratesWith(costAt(2_300, 1))).toEqual(about(2_300));
    expect(ratesWith(costAt(1_900, 1))).toEqual([]);
  });

  it('is left to the wallet once that builds on it', () => {
    const { provide, wallet } = supplyOf({ 11: 1_000_000n, 12: 50_000n }, [sweepOf([], [11])]);
    wallet.isBuiltOn.mockReturnValue(true);
    expect(provide([urgent(1)], [], 101)).toMatchObject([{ id: 12 }]);
  });
});

it.each([
  [
    'waits while the wallet has less than is urgently at stake',
    htlcClaimOf(1, 9_000n),
    [urgent(2, 100_000n, 18)],
    99_999n,
    true,
  ],
  ['does not if it has as much', htlcClaimOf(1, 9_000n), [urgent(2)], 100_000n, false],
  ['does not for a later deadline', htlcClaimOf(1, 9_000n), [urgent(2, 100_000n, 19)], 0n, false],
  ['does not for one that has long passed', htlcClaimOf(1, 9_000n), [urgent(2, 100_000n, -19)], 0n, false],
  [
    'does not for a claim that pays for itself',
    htlcClaimOf(1, 9_000n),
    [claimOf(2, { deadline: leaving(5) })],
    0n,
    false,
  ],
  ['does not if it pays for itself', claimOf(1), [urgent(2)], 0n, false],
  ['unlike one with a deadline', urgent(1, 9_000n, 99), [urgent(2)], 0n, false],
])('a job without a deadline %s', (_name, claim, others, confirmedSat, waits) => {
  expect(supplyOf({}, [], confirmedSat).supply.awaited(claimJob([claim]), roundWith(others))).toBe(
    waits ? 'urgent_claims' : undefined,
  );
});

// All HTLCs need 9,000 sat, and those of the job's channel 2,000 of them.
describe('a fee must leave in the wallet', () => {
  const share = { neededSat: 2_000n, baseSat: 1_000n, isBacked: true };
  const others = { backedSat: 3_000n, largerSat: 4_000n, allSat: 7_000n };
  function cpfp(members: object = {}) {
    const parent = commitmentOf(1, { deadline: leaving(10), valueAtStakeSat: 4_000n, ...members });
    return { ...anchorJob({ channelIndex: 1, claim: parent.anchor! }, parent, roundWith([])), paddingBudgetSat: 500n };
  }

  it.each([
    ['what backs the channels before its own', claimJob([urgent(1)]), 1_000n, {}, 100_000n, 3_000n],
    ['beyond its base fees, what larger channels need', claimJob([urgent(1, 100n)]), 1_001n, {}, 100_000n, 4_000n],
    ['without a deadline, what all HTLCs need', claimJob([htlcClaimOf(1, 9_000n)]), 1_000n, {}, 100_000n, 9_000n],
    ['for its own channel at most half of the wallet', claimJob([htlcClaimOf(1, 9_000n)]), 1_000n, {}, 3_000n, 8_500n],
    ['no more for a CPFP transaction within its rights', cpfp(), 2_500n, {}, 100_000n, 4_000n],
    ['what all other channels need for one beyond them', cpfp(), 2_501n, {}, 100_000n, 7_000n],
    ['as much for the padding of an unbacked channel', cpfp(), 2_001n, { isBacked: false }, 100_000n, 7_000n],
    ["as much for a peer's obstacle", cpfp({ displacedSat: 9_000n }), 1_000n, {}, 100_000n, 7_000n],
    ['the fees of the HTLC transactions that follow', cpfp({ numHtlcTransactions: 1 }), 1_000n, {}, 100_000n, 4_104n],
    [
      'these too if no other channel needs as much',
      cpfp({ numHtlcTransactions: 1 }),
      1_000n,
      { backedSat: 1_104n },
      100_000n,
      2_208n,
    ],
  ])('%s', (_name, job, feeSat, own, availableSat, keptSat) => {
    const check = (leftSat: bigint) => () => {
      const reserve = {
        availableSat: () => availableSat,
        utxos: () => [],
        worthSat: () => availableSat,
        afterSweepSat: () => leftSat,
      };
      const kept = { ...others, ...own, share: { ...share, ...own } };
      checkKeptFunds(fake({ reserve }), job, fake({ feeratePerKw: 1_000 }), feeSat, fake(kept));
    };
    expect(check(keptSat)).not.toThrow();
    expect(check(keptSat - 1n)).toThrow(
      expect.objectContaining({
        code: 'insufficient_funds',
        details: { neededSat: feeSat + keptSat, availableSat, isForFee: true },
      }),
    );
  });

  it.each([
    ['small UTXOs for its own claims, if they can pay at its feerate', leaving(9), 1_000n, 2_104n, true],
    ['no less than those claims need', leaving(9), 1_000n, 2_103n, false],
    ['no small UTXOs for other channels', leaving(9), 999n, 99_000n, false],
    ['no small UTXOs if it can wait', undefined, 7_000n, 99_000n, false],
  ])('%s', (_name, deadline, leftSat, atOwnFeerateSat, isAllowed) => {
    const reserve = {
      availableSat: () => 100_000n,
      utxos: () => [],
      worthSat: () => 100_000n,
      afterSweepSat: (_spending: unknown, _singles: unknown, perKw?: number) =>
        perKw === 1_000 ? atOwnFeerateSat : leftSat,
    };
    const job = { ...cpfp({ numHtlcTransactions: 1 }), deadline };
    const kept = { ...others, backedSat: 1_000n, share };
    const check = () => checkKeptFunds(fake({ reserve }), job, fake({ feeratePerKw: 1_000 }), 1_000n, fake(kept));
    if (isAllowed) expect(check).not.toThrow();
    else expect(check).toThrow('deposit more');
  });

  it.each([
    ['the fees of its own claims', 30_000n, 1_104n],
    ['or half of the wallet', 2_000n, 1_000n],
  ])('%s, if no UTXO counts at the feerate of the reserve', (_name, walletSat, keptSat) => {
    const check = (leftSat: bigint) => () => {
      const reserve = {
        availableSat: () => 0n,
        utxos: () => [],
        worthSat: (_utxos: unknown, _singles: unknown, perKw?: number) => (perKw === 1_000 ? walletSat : 0n),
        afterSweepSat: (_spending: unknown, _singles: unknown, perKw?: number) => (perKw === 1_000 ? leftSat : 0n),
      };
      const [job, kept] = [cpfp({ numHtlcTransactions: 1 }), { backedSat: 0n, share }];
      checkKeptFunds(fake({ reserve }), job, fake({ feeratePerKw: 1_000 }), 1_000n, fake(kept));
    };
    expect(check(keptSat)).not.toThrow();
    expect(check(keptSat - 1n)).toThrow('deposit more');
  });

  it('no UTXO that is too small for the reserve, if it has no deadline', () => {
    const reserve = {
      utxos: () => [],
      worthSat: (_utxos: unknown, _singles: unknown, perKw?: number) => (perKw === undefined ? 0n : 30_000n),
      afterSweepSat: () => 0n,
    };
    const [job, kept] = [cpfp({ deadline: undefined }), { backedSat: 0n, largerSat: 0n, allSat: 0n, share }];
    expect(() => checkKeptFunds(fake({ reserve }), job, fake({ feeratePerKw: 1_000 }), 900n, fake(kept))).not.toThrow();
  });
});

it.each([
  ['waits if its UTXOs would mostly pay for themselves', 7, [543n], 2n * COST_SAT, true],
  ['does not in its last six blocks', 6, [543n], 2n * COST_SAT, false],
  ['does not if the change is small', 7, [543n], 2n * COST_SAT - 1n, false],
  ['does not if the larger UTXOs suffice', 7, [COST_SAT, 543n], 2n * COST_SAT, false],
  ['does not without small UTXOs', 7, [544n], 2n * COST_SAT, false],
])('a claim beside unconfirmed change %s', (_name, blocks, utxosSat, changeSat, waits) => {
  const reserve = { utxos: () => utxosSat.map((amountSat) => ({ amountSat })) };
  const wallet = { reserve, ownChange: () => [{ txid: 'other', amountSat: changeSat }] };
  expect(awaitsChange(fake(wallet), claimJob([urgent(1, 100_000n, blocks)]), roundWith([]))).toBe(waits);
});

it.each([
  ['waits if it has only small UTXOs', 543n, 'other', true],
  ['does not if its own UTXO pays', COST_SAT, 'other', false],
  ['does not for its own change', 543n, 'own', false],
])('a fee bump beside unconfirmed change %s', (_name, heldSat, txid, waits) => {
  const own = { txid: 'own', claimed: [], transaction: { ins: [{ hash: bytes(9), index: 0 }] } };
  const reserve = { utxos: () => [{ amountSat: 543n }] };
  const wallet = { reserve, utxoSat: () => heldSat, ownChange: () => [{ txid, amountSat: 2n * COST_SAT }] };
  expect(awaitsChange(fake(wallet), claimJob([urgent(1)]), roundWith([]), fake(own))).toBe(waits);
});

it.each([
  ['waits if the other UTXOs do not back the HTLCs', {}, 29_999n, true],
  ['does not if they do', {}, 30_000n, false],
  [
    'waits for a larger HTLC while its deadline is far away',
    { deadline: leaving(19), valueAtStakeSat: 49_999n },
    0n,
    true,
  ],
  ['does not for one as large as its own', { deadline: leaving(19), valueAtStakeSat: 50_000n }, 0n, false],
  ['does not once it is urgent', { deadline: leaving(18), valueAtStakeSat: 1_000n }, 0n, false],
  ['does not if it is cheap to replace', { commitment: weighing(3_000, 1) }, 0n, false],
])('the CPFP transaction of a padded commitment %s', (_name, members, secondSat, waits) => {
  const bump = commitmentOf(1, { commitment: weighing(20_000, 1), ...members });
  const round = roundWith([], [bump]);
  const reserve = {
    utxos: () => [{ amountSat: 900_000n }, { amountSat: secondSat }],
    worthSat: ([second]: { amountSat: bigint }[]) => second!.amountSat,
    htlcNeedSat: () => 30_000n,
    enforcement: () => ({ shares: new Map([[2, { stakeMsat: 50_000_000n }]]) }),
  };
  expect(wouldTieUpReserve(fake({ reserve }), anchorJob([...round.claims.values()][0]!, bump, round), round)).toBe(
    waits,
  );
});
