import { describe, expect, it, vi } from 'vitest';
import type { CommitmentBump } from '../../../../machines/onchain/claim.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import type { Rejection } from '../../../../src/bitcoin/sweep/broadcaster.ts';
import { BudgetExceededError } from '../../../../src/bitcoin/sweep/errors.ts';
import { parentGapSat, type Job } from '../../../../src/bitcoin/sweep/job.ts';
import { SweepBook } from '../../../../src/bitcoin/sweep/sweep-book.ts';
import { SweepPlanner } from '../../../../src/bitcoin/sweep/sweep-planner.ts';
import type { ChannelClaim } from '../../../../src/bitcoin/sweep/sweep.ts';
import { WalletError } from '../../../../src/bitcoin/wallet/errors.ts';
import { RoundAlarms } from '../../../../src/common/alarms/round-alarms.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { fake, notedAlarms, notedLog } from '../../../harness/chain/fakes.ts';
import {
  claimOf,
  commitmentOf,
  estimatesOf,
  htlcClaimOf,
  keyOf,
  leaving,
  rejected,
  roundWith,
  weighing,
} from '../../../harness/sweep/fakes.ts';

const tooLow = (shown: string, leastFeeratePerKw: number) =>
  expect.objectContaining({
    message: expect.stringContaining(`at least ${shown}`),
    details: expect.objectContaining({ leastFeeratePerKw }),
  });
const NO_UTXOS = new WalletError('insufficient_funds', 'too little');
const TOO_EXPENSIVE = new BudgetExceededError(2n, 1n);
const claimsOf = (count: number, members: object = {}) =>
  Array.from({ length: count }, (_, index) => claimOf(index + 1, members));

/** Each transaction weighs 1,000. `world.refuse` returns the error with which it cannot be built. */
function planning() {
  const book = new SweepBook(openDatabase({ path: ':memory:' }), undefined);
  const world = { estimate: 1_000, refuse: (_job: Job, _feeratePerKw: number): Error | false => false };
  const rejections = new Map<string, Rejection>();
  let count = 0;
  const builder = {
    check: vi.fn(),
    begin: vi.fn(),
    steps: () => [],
    build(job: Job, feeratePerKw: number) {
      const error = world.refuse(job, feeratePerKw);
      if (error) throw error;
      return { transaction: weighing(1_000, ++count), feeSat: BigInt(feeratePerKw) + parentGapSat(job, feeratePerKw) };
    },
  };
  const supply = {
    provide: vi.fn(),
    hasSpareUtxo: true,
    awaited: vi.fn((): string | undefined => undefined),
    reclaimUtxo: vi.fn(() => true),
    unaffordableAnchors: () => [],
  };
  const emptyCloses = { advanceTo: vi.fn(), charge: vi.fn() };
  const { alarms, codes } = notedAlarms();
  const options = {
    book,
    builder,
    supply,
    emptyCloses,
    alarms: new RoundAlarms(alarms),
    logger: notedLog().logger,
    rejectionOf: (name: string) => rejections.get(name),
  };
  const planner = new SweepPlanner(fake(options));
  /** Runs a round, and describes each sweep by the ids of its claims and its feerate, as in "1+2 at 1000". */
  function plan(claims: ChannelClaim[], height = 100, bumps: CommitmentBump[] = [], by = planner) {
    atOnce(
      by.plan({ height, claims, bumps: bumps.map((bump) => ({ channelIndex: 1, bump })) }, estimatesOf(world.estimate)),
    );
    return book
      .active()
      .map(
        ({ claimed, feeratePerKw }) =>
          `${claimed.map(({ key }) => parseInt(key.slice(0, 2), 16)).join('+')} at ${feeratePerKw}`,
      )
      .sort();
  }
  return { ...options, planner, plan, world, rejections, codes, numBuilt: () => count };
}

it.each([
  ['is raised to the feerate', 2_000, undefined, true, 2_000],
  ['stays if it pays enough', 900, undefined, true, 1_000],
  ['goes on bidding against a pin', 2_000, rejected('fee', { isOutbid: true }), true, 2_000],
  ['cannot confirm if the chain refuses it at any fee', 900, rejected('other'), false, 1_000],
  ['keeps to its budget', 60_000, undefined, false, 1_000],
])('a transaction whose UTXO another job needs %s', (_name, askedPerKw, rejection, canConfirm, paidPerKw) => {
  const { plan, supply, book, rejections } = planning();
  plan([htlcClaimOf(1, 50_000n, leaving(18))]);
  if (rejection) rejections.set(keyOf(1), rejection);
  const bumpSweep = supply.provide.mock.lastCall![2];
  expect([bumpSweep(book.active()[0], askedPerKw, 0n), book.active()[0]!.feeratePerKw]).toEqual([
    canConfirm,
    paidPerKw,
  ]);
});

it.each([
  [1_000n, false],
  [5_000n, true],
])('a CPFP transaction without a deadline, for jobs that can spare %i sat, is raised: %s', (extraSat, isRaised) => {
  const { plan, supply, book } = planning();
  plan([], 100, [commitmentOf(1)]);
  expect(supply.provide.mock.lastCall![2](book.active()[0], 3_000, extraSat)).toBe(isRaised);
});

describe('a commitment that pays enough', () => {
  const anchor = { ...commitmentOf(1).anchor, witness: { kind: 'anchor' } };
  const atStake = { anchor, feeSat: 1_500n, valueAtStakeSat: 200_000n, deadline: 500 };

  it.each([
    ['gets a CPFP transaction at its own feerate if miners lack the carve-out', true, {}, false, ['1 at 1500']],
    ['gets none with the carve-out', false, {}, false, []],
    ['gets none for more than 1 % of its HTLCs', true, { valueAtStakeSat: 90_000n }, false, []],
    ["gets none if it is the peer's", true, { ownTxid: 'another' }, false, []],
    ['gets none for a shared anchor', true, { anchor: commitmentOf(1).anchor }, false, []],
    ['gets none, and raises no alarm, without a free UTXO', true, {}, true, []],
  ])('%s', (_name, lacksCarveOut, members, isWalletEmpty, sweeps) => {
    const rig = planning();
    rig.world.refuse = () => isWalletEmpty && NO_UTXOS;
    const planner = new SweepPlanner(fake({ ...rig, lacksCarveOut: () => lacksCarveOut }));
    for (const height of [100, 101])
      expect(rig.plan([], height, [commitmentOf(1, { ...atStake, ...members })], planner)).toEqual(sweeps);
    expect([rig.numBuilt(), rig.codes()]).toEqual([sweeps.length, []]);
  });

  const plannerOf = (rig: object) => new SweepPlanner(fake({ ...rig, lacksCarveOut: () => true }));

  it('gets the only spare UTXO if it has the most at stake', () => {
    const rig = planning();
    Object.defineProperty(rig.supply, 'hasSpareUtxo', { get: () => rig.numBuilt() === 0 });
    const bumps = [200_000n, 900_000n, 300_000n].map((valueAtStakeSat, index) => {
      const own = { ...commitmentOf(index + 1).anchor, witness: anchor.witness };
      return commitmentOf(index + 1, { ...atStake, anchor: own, valueAtStakeSat });
    });
    expect(rig.plan([], 100, bumps, plannerOf(rig))).toEqual(['2 at 1500']);
  });

  it('gets no UTXO while a claim lacks one', () => {
    const rig = planning();
    rig.world.refuse = ({ parent }) => parent === undefined && NO_UTXOS;
    const claim = htlcClaimOf(2, 50_000n, leaving(18));
    expect(rig.plan([claim], 100, [commitmentOf(1, atStake)], plannerOf(rig))).toEqual([]);
  });
});

describe('a refused transaction', () => {
  const contested = [claimOf(1, { isContested: true }), claimOf(2, { isContested: true })];

  it.each([
    ['for another reason than its fee is rebuilt claim by claim after 3 blocks', claimsOf(2), rejected('other'), 3],
    ['that is outbid is divided after 2', claimsOf(2), rejected('fee', { isOutbid: true }), 2],
    ['that is not relayed is divided after 2 if a rival can spend it', contested, rejected('unrelayed'), 2],
    [
      'that is not relayed is divided after 2 if it has a deadline',
      claimsOf(2, { deadline: 900 }),
      rejected('unrelayed'),
      2,
    ],
  ])('%s', (_name, claims, rejection, blocks) => {
    const { plan, rejections } = planning();
    plan(claims);
    rejections.set(keyOf(1), rejection);
    expect([plan(claims, 99 + blocks).length, plan(claims, 100 + blocks).length]).toEqual([1, 2]);
    rejections.clear();
    plan([], 110);
    plan([], 120);
    expect(plan(claims, 121)).toHaveLength(1);
  });

  it.each([
    ['is not relayed, and nobody else can spend it', claimsOf(2), rejected('unrelayed'), '1+2 at 1000'],
    [
      'is outbid by a watchtower',
      claimsOf(2, { witness: { kind: 'revoked_delayed' } }),
      rejected('fee', { isOutbid: true }),
      '1+2 at 1000',
    ],
    [
      'pays too little for the mempool',
      claimsOf(2, { witness: { kind: 'revoked_delayed' } }),
      rejected('fee'),
      '1+2 at 1500',
    ],
  ])('is not divided if it %s', (_name, claims, rejection, sweep) => {
    const { plan, rejections } = planning();
    plan(claims);
    rejections.set(keyOf(1), rejection);
    expect(plan(claims, 105)).toEqual([sweep]);
  });

  it('of one claim may join others when it is rebuilt', () => {
    const { plan, rejections } = planning();
    plan(claimsOf(1));
    rejections.set(keyOf(1), rejected('other'));
    expect(plan(claimsOf(2), 103)).toEqual(['1+2 at 1000']);
  });

  it('pays half as much again once in a block, or the estimate, up to its budget', () => {
    const { plan, rejections, world, numBuilt } = planning();
    const claims = claimsOf(1, { amountSat: 4_440n });
    world.estimate = 1_001;
    plan(claims);
    rejections.set(keyOf(1), rejected('fee'));
    expect([plan(claims), plan(claims, 101)]).toEqual([['1 at 1001'], ['1 at 1502']]);
    world.estimate = 4_000;
    expect([plan(claims, 102), plan(claims, 103), plan(claims, 104), numBuilt()]).toEqual([
      ['1 at 4000'],
      ['1 at 5000'],
      ['1 at 5000'],
      4,
    ]);
  });

  it.each([
    [true, true, '1 at 1000'],
    [true, false, '1 at 2000'],
    [false, true, '1 at 2000'],
  ])('leaves a UTXO that is spent in the mempool to a split (%s, %s)', (hasUtxoConflict, isSplit, sweep) => {
    const { plan, rejections, supply, world } = planning();
    plan(claimsOf(1));
    rejections.set(keyOf(1), rejected('other', { hasUtxoConflict }));
    supply.reclaimUtxo.mockReturnValue(isSplit);
    world.estimate = 2_000;
    expect(plan(claimsOf(1), 101)).toEqual([sweep]);
  });

  it.each([
    [10, [1, 2]],
    [19, [2, 1]],
  ])('with %i blocks left gets its UTXOs back before or after new jobs', (blocks, order) => {
    const { plan, book, builder, emptyCloses } = planning();
    const claims = [htlcClaimOf(1, 100_000n, leaving(blocks)), htlcClaimOf(2, 100_000n)];
    plan(claims.slice(0, 1));
    vi.spyOn(book, 'isSuspended').mockReturnValue(true);
    vi.spyOn(book, 'resume').mockImplementation((_sweep, check) => (check(), true));
    emptyCloses.charge.mockClear();
    plan(claims);
    expect([...new Set(emptyCloses.charge.mock.calls.map(([job]) => job.claims[0].channelIndex))]).toEqual(order);
    expect([builder.check.mock.calls.length, book.active().length]).toEqual([1, 2]);
  });

  it.each([
    ['need not be outbid if no mempool has it', true, false, 0n],
    ['must be outbid if it may be in the mempool', false, false, 1_000n],
    ['must be outbid if a conflicting transaction pays more', true, true, 1_000n],
  ])('%s', (_name, isSuspended, isOutbid, outbidSat) => {
    const { plan, book, builder, rejections } = planning();
    plan(claimsOf(1));
    rejections.set(keyOf(1), rejected('fee', { isOutbid }));
    vi.spyOn(book, 'isSuspended').mockReturnValue(isSuspended);
    vi.spyOn(book, 'resume').mockReturnValue(true);
    const build = vi.spyOn(builder, 'build');
    expect(plan(claimsOf(1), 101)).toEqual(['1 at 1500']);
    expect(build).toHaveBeenCalledWith(expect.anything(), 1_500, expect.objectContaining({ feeSat: outbidSat }));
  });
});

describe('a group', () => {
  it('is halved when a block takes one of its claims', () => {
    const { plan } = planning();
    plan(claimsOf(6));
    plan(claimsOf(6));
    expect(plan(claimsOf(5), 101)).toEqual(['1+2+3 at 1000', '4+5 at 1000']);
    for (const height of [102, 110]) plan([], height);
    expect(plan(claimsOf(6), 111)).toEqual(['1+2+3+4+5+6 at 1000']);
  });

  it('that must part keeps its more urgent half, if one claim cannot pay for the replacement', () => {
    const { plan, world } = planning();
    const claims = claimsOf(3, { isContested: true, deadline: leaving(19) });
    plan(claims);
    world.refuse = ({ claims: [first, second] }) => first === claims[0] && second === undefined && TOO_EXPENSIVE;
    expect(plan(claims, 101).map((each) => each.split(' ')[0])).toEqual(['1+2', '3']);
  });

  it('goes claim by claim if one cannot be signed, until the UTXOs run out', () => {
    const { plan, world } = planning();
    const claims = claimsOf(4);
    world.refuse = (job) =>
      job.claims.includes(claims[0]!) ? new Error('a fault') : job.claims.includes(claims[2]!) && NO_UTXOS;
    expect(plan(claims)).toEqual(['2 at 1000']);
  });

  it('is halved until the UTXOs pay the estimate', () => {
    const { plan, world, supply, codes } = planning();
    const claims = [1_000n, 4_000n, 3_000n, 2_000n].map((amount, index) =>
      claimOf(index + 1, { amountSat: amount * 100n }),
    );
    world.refuse = (job) => job.claims.length > 2 && NO_UTXOS;
    expect([plan(claims), codes()]).toEqual([['2+3 at 1000'], ['no_fee_coins']]);
    plan(claims);
    expect(supply.provide.mock.calls.map(([shortages]) => shortages.length)).toEqual([1, 0]);
  });

  it.each([
    [2_000, '1+2 at 2000'],
    [1_000, '1+2 at 1000'],
  ])('stays whole if the UTXOs pay the estimate of %i, but not for haste', (estimate, sweep) => {
    const { plan, world } = planning();
    const claims = [1, 2].map((id) => htlcClaimOf(id, 100_000n, leaving(10), 1));
    plan(claims);
    Object.assign(world, {
      estimate,
      refuse: (job: Job, rate: number) => job.claims.length > 1 && rate > estimate && NO_UTXOS,
    });
    expect(plan(claims, 108)).toEqual([sweep]);
  });
});

describe('a claim', () => {
  it.each([NO_UTXOS, TOO_EXPENSIVE])('pays as much of a higher estimate as it can (%s)', (error) => {
    const { plan, world, planner } = planning();
    plan(claimsOf(1));
    Object.assign(world, { estimate: 9_000, refuse: (_job: Job, rate: number) => rate > 4_000 && error });
    expect(plan(claimsOf(1), 101)).toEqual(['1 at 3000']);
    world.refuse = () => error;
    expect([plan(claimsOf(1), 102), planner.isPostponed(keyOf(1))]).toEqual([['1 at 3000'], false]);
  });

  it.each([
    ['is not worth its input', 552n, false, true],
    ['is not worth its transaction', 886n, false, true],
    ['exceeds its budget when it is built', 100_000n, TOO_EXPENSIVE, true],
    ['lacks UTXOs', 100_000n, NO_UTXOS, false],
  ] as const)(
    'that %s gets no transaction, and is postponed unless it is worth one',
    (_name, amountSat, error, isPostponed) => {
      const { plan, world, planner, codes } = planning();
      world.refuse = () => error;
      expect([plan(claimsOf(1, { amountSat, deadline: leaving(0) })), planner.isPostponed(keyOf(1))]).toEqual([
        [],
        isPostponed,
      ]);
      expect(codes().includes('deadline_missed')).toBe(!isPostponed);
    },
  );

  it.each([
    [888n, 18, []],
    [886n, 18, ['fee_budget_exceeded']],
    [886n, 19, []],
    [888n, 1, []],
    [888n, 0, ['deadline_missed']],
  ])('of %i sat with %i blocks left raises %j', (amountSat, blocks, expected) => {
    const { plan, codes } = planning();
    plan(claimsOf(1, { amountSat, deadline: leaving(blocks) }));
    expect(codes()).toEqual(expected);
  });

  it('raises an alarm when the estimate outgrows its budget later', () => {
    const { plan, codes, world, planner, book } = planning();
    const claims = claimsOf(1, { amountSat: 888n, deadline: leaving(19) });
    plan(claims);
    const { txid } = book.active()[0]!;
    expect(planner.isUrgent(txid)).toBe(false);
    world.estimate = 2_000;
    plan(claims, 101);
    expect([codes(), planner.isUrgent(txid)]).toEqual([['fee_budget_exceeded'], true]);
  });

  it('goes on towards its budget after a restart', () => {
    const rig = planning();
    const claims = claimsOf(1, { amountSat: 4_440n, deadline: leaving(10) });
    rig.plan(claims);
    const restarted = new SweepPlanner(fake({ ...rig }));
    expect(rig.plan(claims, 110, [], restarted)).toEqual(['1 at 5000']);
  });

  it('that can wait leaves the wallet to urgent ones, unless our balance pays for it', () => {
    const { plan, supply } = planning();
    supply.awaited.mockReturnValue('urgent_claims');
    expect(plan([], 100, [commitmentOf(1), commitmentOf(2, { balance: claimOf(3).claim })])).toEqual(['2+3 at 1000']);
  });
});

describe('a commitment', () => {
  it.each([
    ['gets no CPFP transaction if it pays the estimate', { feeSat: 1_000n }, undefined, []],
    ['gets one if the mempool wants more all the same', { feeSat: 1_000n }, rejected('fee'), ['1 at 1000']],
    ['gets none for another refusal', { feeSat: 1_000n }, rejected('other'), []],
    ["gets none in the peer's turn", { isPeersTurn: true }, undefined, []],
    [
      'gets one below the estimate if its budget reaches the floor',
      { feeSat: 0n, ownSat: 812n },
      undefined,
      ['1 at 253'],
    ],
    ['gets none below the floor', { feeSat: 0n, ownSat: 810n }, undefined, []],
    ['outbids its rival, whatever the estimate', { displacedSat: 16_040n }, undefined, ['1 at 10253']],
  ])('%s', (_name, members, rejection, sweeps) => {
    const { plan, rejections, emptyCloses } = planning();
    const bump = commitmentOf(1, members);
    if (rejection !== undefined) rejections.set(bump.ownTxid, rejection);
    expect([plan([], 100, [bump]), emptyCloses.advanceTo.mock.calls]).toEqual([sweeps, [[100]]]);
  });
});

describe("the owner's feerate", () => {
  it('must exceed what a sweep pays, and may take all that depends on it', () => {
    const { plan, planner, book, world } = planning();
    plan(claimsOf(1));
    const [{ txid }, round] = [book.active()[0]!, roundWith(claimsOf(1))];
    expect([planner.raise('other', 2_000, round), planner.estimateRaise('other', 2_000, round)]).toEqual([
      undefined,
      undefined,
    ]);
    expect(() => planner.raise(txid, 1_000, round)).toThrow(tooLow('5.1 sat/vB', 1_253));
    world.refuse = ({ budgetSat }) => budgetSat !== 100_000n && TOO_EXPENSIVE;
    expect(planner.estimateRaise(txid, 1_001, round)).toMatchObject({ feeSat: 1_001n, amountSat: 100_000n });
    expect(planner.raise(txid, 1_001, round)).toMatchObject({ sweep: { feeratePerKw: 1_001 }, replaced: { txid } });
  });

  it('must exceed what a commitment pays by itself', () => {
    const bump = commitmentOf(1);
    const raise = (feeratePerKw: number) =>
      planning().planner.raise(bump.ownTxid, feeratePerKw, roundWith([], [commitmentOf(2), bump]));
    expect(() => raise(300)).toThrow(tooLow('2.3 sat/vB', 553));
    expect(raise(301)).toMatchObject({ sweep: { claimed: [{ key: keyOf(1) }] }, replaced: undefined });
  });
});
