import { describe, expect, it } from 'vitest';
import { enforcement } from '../../../../src/bitcoin/sweep/enforcement.ts';
import { FirstBroadcasts } from '../../../../src/bitcoin/sweep/first-broadcasts.ts';
import { byDeadline, groupClaims, hasOnlyBenignConflicts } from '../../../../src/bitcoin/sweep/grouping.ts';
import {
  anchorJob,
  budgetFeerates,
  claimJob,
  costSat,
  displacingFeerate,
  effectiveFeerate,
  followingSat,
  highestBid,
  isDivisible,
  isTooEarly,
  largerHalf,
  needsNoCpfp,
  paysForObstacle,
  paysItself,
  worthSat,
} from '../../../../src/bitcoin/sweep/job.ts';
import { keptFunds } from '../../../../src/bitcoin/sweep/kept-funds.ts';
import { byPriority, isWanted } from '../../../../src/bitcoin/sweep/round.ts';
import type { ChannelClaim } from '../../../../src/bitcoin/sweep/sweep.ts';
import { claimsBudgetSat, isEconomical, isOutpaid, isWorthAlone } from '../../../../src/bitcoin/sweep/worth.ts';
import { bytes, p2wshOf } from '../../../harness/chain/fakes.ts';
import {
  claimOf,
  commitmentOf,
  estimatesOf,
  htlcClaimOf,
  keyOf,
  leaving,
  rejected,
  roundWith,
  sweepOf,
  weighing,
} from '../../../harness/sweep/fakes.ts';

function cpfp(members: object = {}, feeratePerKw = 1_000) {
  const parent = commitmentOf(1, members);
  return anchorJob({ channelIndex: 1, claim: parent.anchor! }, parent, {
    height: 100,
    estimates: estimatesOf(feeratePerKw),
  });
}
const zeroFee = { commitment: weighing(1_000, 1, 3), feeSat: 0n };
const peersSplice = (feeSat = 0n) => ({ splice: { weight: 2_000, feeSat, hasPeerPart: true } });

describe('the budget of a CPFP transaction', () => {
  it.each([
    ['is half of what is ours and earned', { ownSat: 10_000n, unearnedSat: 2_000n }, 4_000n, undefined],
    ['gets no subsidy with anchors', { ownSat: 1_000n }, 500n, undefined],
    ['is raised to 2,500 sat for our zero-fee commitment', { ...zeroFee, ownSat: 1_000n }, 2_500n, 2_000n],
    ['needs no subsidy from there on', { ...zeroFee, ownSat: 5_000n }, 2_500n, undefined],
    [
      'is raised without a limit on subsidies if the owner closes',
      { ...zeroFee, ownSat: 0n, isOwnersClose: true },
      2_500n,
      undefined,
    ],
    ["is not raised for the peer's commitment", { ...zeroFee, ownSat: 1_000n, ownTxid: 'ours' }, 500n, undefined],
    [
      "is nothing on a peer's splice",
      { ...zeroFee, ...peersSplice(), valueAtStakeSat: 8_000n, deadline: leaving(19) },
      0n,
      undefined,
    ],
    [
      'is half of the HTLCs there near their deadline',
      { ...peersSplice(), valueAtStakeSat: 8_000n, deadline: leaving(18) },
      4_000n,
      undefined,
    ],
  ])('%s', (_name, members, budgetSat, maxSubsidySat) => {
    const job = cpfp(members);
    expect([job.budgetSat, job.maxSubsidySat]).toEqual([budgetSat, maxSubsidySat]);
  });

  // Beyond one HTLC output the commitment weighs 10,000. An HTLC transaction costs 1,104 sat, and the package 11,900.
  it.each([
    ['pays for padding if an HTLC is worth its claim', 2_208n, 3_800n, 11_900n],
    ['does not for a smaller HTLC', 2_207n, 3_800n, 1_900n],
    ['does not if that would not reach the estimate', 2_208n, 3_798n, 1_899n],
  ])('%s', (_name, largestAtStakeSat, stakeSat, budgetSat) => {
    const job = cpfp({
      commitment: weighing(11_296, 1),
      feeSat: 0n,
      ownSat: stakeSat,
      valueAtStakeSat: stakeSat,
      largestAtStakeSat,
    });
    expect(job.budgetSat).toBe(budgetSat);
    expect(worthSat(job)).toBe(stakeSat + (budgetSat > stakeSat ? 10_000n : 0n));
  });

  it('is a feerate for the whole package, and only the HTLCs pay against a rival on a shared anchor', () => {
    const job = cpfp({ feeSat: 0n, ownSat: 32_080n, valueAtStakeSat: 6_416n });
    expect(budgetFeerates(job)).toEqual({ max: 10_000, maxForUrgency: 2_000 });
    expect(budgetFeerates({ ...job, presentPaddingSat: 1_604n }).maxForUrgency).toBe(3_000);
    const keyed = { ...job, claims: [claimOf(1, { ...job.claims[0]!.claim, witness: { kind: 'anchor' } })] };
    expect([highestBid(job, { isOutbid: false }), highestBid(job, { isOutbid: true })]).toEqual([10_000, 2_000]);
    expect(highestBid(keyed, { isOutbid: true })).toBe(budgetFeerates(keyed).max);
  });
});

describe('a CPFP transaction', () => {
  it.each([
    ['for a zero-fee commitment on an unconfirmed splice', { ...zeroFee, ...peersSplice() }, 90, true],
    ['for a commitment with anchors on one', peersSplice(), 100, false],
    ['for a zero-fee commitment without one', zeroFee, 100, false],
    ["for the peer's turn of three blocks", { isPeersTurn: true }, 98, true],
    ['after that', { isPeersTurn: true }, 97, false],
    ['near a deadline', { isPeersTurn: true, deadline: leaving(18) }, 100, false],
  ])('%s has to wait or not', (_name, members, sinceHeight, waits) => {
    expect(isTooEarly(commitmentOf(1, members), sinceHeight, 100)).toBe(waits);
  });

  it.each([
    ['what its commitment lacks', {}, 1_304n, 1_000],
    ['only for itself if the commitment pays enough', { feeSat: 5_000n }, 604n, 1_000],
    ['what a splice below it lacks', peersSplice(500n), 2_804n, 1_000],
    ['no less for a splice that pays well', peersSplice(9_000n), 1_304n, 1_000],
  ])('pays %s', (_name, members, feeSat, feeratePerKw) => {
    expect([costSat(cpfp(members), 1_000), effectiveFeerate(cpfp(members), feeSat, 604)]).toEqual([
      feeSat,
      feeratePerKw,
    ]);
  });

  it.each([
    ['nothing if the commitment outbids its rival alone', { feeSat: 553n, displacedSat: 300n }, 0],
    ['more than the commitment if that falls short', { feeSat: 552n, displacedSat: 300n }, 805],
    ['more than a large rival', { displacedSat: 16_040n }, 10_253],
  ])('must pay %s', (_name, members, feeratePerKw) => {
    expect(displacingFeerate(cpfp(members))).toBe(feeratePerKw);
  });

  it('is not needed if the commitment has the feerate, and has nothing to displace', () => {
    const jobs = [
      cpfp({ feeSat: 1_000n }),
      cpfp({ feeSat: 999n }),
      cpfp({ feeSat: 1_000n, displacedSat: 900n }),
      claimJob([claimOf(1)]),
    ];
    expect(jobs.map((job) => needsNoCpfp(job, 1_000))).toEqual([true, false, false, false]);
  });

  it.each([
    [peersSplice(1_999n), 1_000, true],
    [peersSplice(2_000n), 1_000, false],
    [{ splice: { weight: 2_000, feeSat: 0n, hasPeerPart: false } }, 1_000, false],
    [{ displacedSat: 16_040n }, 10_253, true],
    [{ displacedSat: 16_040n }, 10_254, false],
  ])(
    "pays for an obstacle if the peer's splice is slower, or a rival sets its feerate (%#)",
    (members, feeratePerKw, pays) => {
      expect(paysForObstacle(cpfp(members), feeratePerKw)).toBe(pays);
    },
  );

  it('needs no UTXO if our balance pays its fee and an output above dust', () => {
    const withBalance = (amountSat: bigint) => cpfp({ balance: claimOf(2, { amountSat }).claim });
    const neededSat = costSat(withBalance(1n), 1_000) + 294n;
    expect([neededSat - 1n, neededSat].map((sat) => paysItself(withBalance(sat), 1_000))).toEqual([false, true]);
    expect([
      isDivisible(withBalance(1n)),
      isDivisible(claimJob([claimOf(1)])),
      isDivisible(claimJob([claimOf(1), claimOf(2)])),
    ]).toEqual([false, false, true]);
  });

  it('leaves the fees of the HTLC transactions that follow, up to half of the HTLCs', () => {
    expect(
      [100_000n, 2_000n].map((valueAtStakeSat) =>
        followingSat(cpfp({ numHtlcTransactions: 2, valueAtStakeSat }), 1_000),
      ),
    ).toEqual([1_808n, 1_000n]);
  });

  it('is the only transaction that may take our balance in a waiting commitment', () => {
    const round = roundWith(
      [claimOf(3)],
      [commitmentOf(1, { balance: claimOf(2).claim }), commitmentOf(4, { anchor: undefined })],
    );
    const wanted = [
      [2, 1],
      [5, 1],
      [2, 3],
      [3, 3],
    ].map(([id, first]) => isWanted(keyOf(id!), sweepOf([first!]), round));
    expect(wanted).toEqual([true, false, false, true]);
  });
});

describe('a claim', () => {
  const penalty = (amountSat: bigint, kind = 'revoked_htlc') => claimOf(1, { amountSat, witness: { kind } });

  it('may pay half of its value, and a penalty all but an output above dust', () => {
    const claims = [
      claimOf(1),
      penalty(100_000n),
      penalty(100_000n, 'revoked_delayed'),
      claimOf(1, { isLastChance: true }),
      htlcClaimOf(1, 400n),
    ];
    expect(claims.map(({ claim }) => claimsBudgetSat([claim]))).toEqual([50_000n, 99_706n, 99_706n, 99_706n, 200n]);
  });

  it('near the dust limit is paid for by the wallet if it holds up a close, and never with more than it is worth', () => {
    const small = claimOf(1, { amountSat: 354n });
    expect(claimJob([small])).toMatchObject({ isFunded: true, budgetSat: 215n });
    expect(claimJob([claimOf(1, { amountSat: 200n })]).budgetSat).toBe(200n);
    expect([claimJob([claimOf(1, { amountSat: 428n })]).isFunded, claimJob([small, penalty(100n)]).isFunded]).toEqual([
      false,
      false,
    ]);
    expect(claimJob([htlcClaimOf(1, 100_000n), claimOf(2)]).isFunded).toBe(true);
  });

  // Its input weighs 276, and its transaction 444.
  it('is worth its input for less than its budget, and a transaction of its own for all of it', () => {
    expect([552n, 554n].map((amountSat) => isEconomical(claimOf(1, { amountSat }).claim, 1_000))).toEqual([
      false,
      true,
    ]);
    expect([886n, 888n].map((amountSat) => isWorthAlone(claimOf(1, { amountSat }).claim, 1_000))).toEqual([
      false,
      true,
    ]);
  });

  it('of a stream channel is made anew once further payments exceed the cost of that', () => {
    const sweep = sweepOf([1], [], { feeSat: 328n });
    const paid = (sat: bigint) => claimOf(1, { pairedOutput: { amountSat: 1_000_000n - sat } });
    expect([paid(83n), paid(84n), claimOf(1)].map((claim) => isOutpaid(sweep, [claim]))).toEqual([false, true, false]);
  });

  it('stays in a halved group if it is among the larger ones', () => {
    const claims = [2_000n, 1_000n, 3_000n].map((amountSat, id) => claimOf(id, { amountSat }));
    expect(largerHalf(claimJob(claims)).claims).toEqual([claims[0], claims[2]]);
  });

  it('gets UTXOs first if it is urgent and large, and otherwise by its deadline', () => {
    const claims = [
      [1n, 5],
      [3n, 18],
      [9n, 30],
      [2n, 19],
      [9n, undefined],
    ] as const;
    const jobs = claims.map(([amount, blocks], id) =>
      claimJob([htlcClaimOf(id, amount * 10_000n, blocks && leaving(blocks))]),
    );
    expect(jobs.toSorted((a, b) => byPriority(a, b, roundWith([]))).map((job) => jobs.indexOf(job))).toEqual([
      1, 0, 3, 2, 4,
    ]);
  });
});

describe('groups of claims', () => {
  const sizesOf = (claims: ChannelClaim[], maxBatchSizes: [string, number][] = []) =>
    groupClaims(claims, {
      height: 100,
      apart: new Set(),
      maxBatchSizes: new Map(maxBatchSizes),
      feeratePerKw: 1_000,
    }).map(({ length }) => length);
  const many = (count: number, members: object = {}) => Array.from({ length: count }, (_, id) => claimOf(id, members));
  const closing = { witness: { kind: 'stream_closing' } };
  // With this script an input weighs 5,000.
  const heavy = { witnessScript: bytes(1, 4_759) };

  it.each([
    ['have 100 claims at most', many(101), [100, 1]],
    ['weigh 100,000 at most', many(21, heavy), [20, 1]],
    ['weigh 30,000 at most in version 3', many(7, { ...heavy, version: 3 }), [6, 1]],
    ['hold until 7 blocks before a deadline', many(2, { deadline: leaving(7) }), [2]],
    ['part with 6 blocks left', many(2, { deadline: leaving(6) }), [1, 1]],
    ['hold even then if a claim is too small to go alone', many(2, { deadline: leaving(6), amountSat: 886n }), [2]],
    ['of stream channels hold as long', many(2, { ...closing, deadline: leaving(7) }), [2]],
    ['of stream channels part as late', many(2, { ...closing, deadline: leaving(6) }), [1, 1]],
    [
      'of stream channels hold if they are too small',
      many(2, { ...closing, deadline: leaving(6), amountSat: 500n }),
      [2],
    ],
    ['have one kind of payout', [claimOf(1), claimOf(2), { ...claimOf(3), payoutScript: p2wshOf(1) }], [2, 1]],
  ])('%s', (_name, claims, sizes) => {
    expect(sizesOf(claims)).toEqual(sizes);
  });

  it('are as small as any of their claims demands', () => {
    expect([0, 1, 2].map((id) => sizesOf(many(5), [[keyOf(id), 2]]))).toEqual([
      [2, 3],
      [2, 3],
      [2, 2, 1],
    ]);
  });

  it('are ordered by deadline, amount and outpoint', () => {
    const claims = [claimOf(5, { deadline: 200 }), claimOf(4, { amountSat: 200_000n }), claimOf(1), claimOf(2)];
    expect([claims.toReversed().sort(byDeadline), claims.toSorted(byDeadline)]).toEqual([claims, claims]);
  });

  it('have only allies as rivals while no cheater can spend any of them', () => {
    const revoked = (blocks: number) => claimOf(1, { witness: { kind: 'revoked_delayed' }, deadline: leaving(blocks) });
    expect(
      [[revoked(19)], [revoked(18)], [revoked(19), claimOf(2)]].map((claims) => hasOnlyBenignConflicts(claims, 100)),
    ).toEqual([true, false, false]);
  });
});

describe('the height of the first broadcast', () => {
  it("is that of a channel's first commitment, whichever follows, until none is left", () => {
    const since = new FirstBroadcasts();
    since.begin(roundWith([], [commitmentOf(2, { ownTxid: cpfp().parent!.ownTxid })], 100));
    since.begin(roundWith([], [commitmentOf(1)], 105));
    expect(since.of(cpfp(), 105)).toBe(100);
    since.begin(roundWith([], [], 106));
    since.begin(roundWith([], [commitmentOf(1)], 107));
    expect(since.of(cpfp(), 108)).toBe(107);
  });

  it.each([
    ['moves on while no fee could help', rejected('other', { sinceHeight: 90 }), 18, 90, 100],
    ['stops 4 blocks before the deadline', rejected('other', { sinceHeight: 90 }), 1, 90, 97],
    ['never moves back', rejected('other', { sinceHeight: 90 }), 1, 99, 99],
    ['stays if a fee could help', rejected('fee', { sinceHeight: 90 }), 18, 90, 90],
    ['stays if the mempool once had it', rejected('other', { sinceHeight: 91 }), 18, 90, 90],
    ['stays while the deadline is far', rejected('other', { sinceHeight: 90 }), 19, 90, 90],
  ])('%s', (_name, rejection, blocks, first, expected) => {
    const since = new FirstBroadcasts();
    const job = claimJob([claimOf(1, { deadline: leaving(blocks) })]);
    since.note(keyOf(1), first);
    since.refused(job, rejection, 100);
    expect(since.of(job, 100)).toBe(expected);
  });

  it.each([
    ['moves on while a commitment waits for its first UTXO', false, 18, 100],
    ['stays if the commitment has had a CPFP transaction', true, 18, 90],
    ["stays while the commitment's deadline is far", false, 19, 90],
  ])('%s', (_name, hadCpfp, blocks, expected) => {
    const since = new FirstBroadcasts();
    const job = { ...cpfp(), deadline: leaving(blocks) };
    since.begin(roundWith([], [commitmentOf(1)], 90));
    if (hadCpfp) since.note(keyOf(1), 90);
    since.unfunded(job, 100);
    expect(since.of(job, 100)).toBe(expected);
  });
});

// At 10 sat/vB a force close with one HTLC costs 7,800 sat, and each further output 430 sat.
describe('the wallet', () => {
  const htlc = (sat: bigint, channelIndex: number, max = 11) => ({
    key: `${channelIndex}/0`,
    amountMsat: sat * 1_000n,
    channels: [{ channelIndex, format: 'anchors' as const, outputs: { now: 1, max } }],
  });
  const judge = (htlcs: ReturnType<typeof htlc>[], amountSat: bigint, maxUnbackedMsat = 0n) =>
    enforcement({ htlcs, utxos: [{ amountSat }], feeratePerKw: 2_500, maxUnbackedMsat });

  it('knows what the close of an honest peer costs', () => {
    const unpaddedSat = (count: number) => judge(Array(count).fill(htlc(100_000n, 1)), 0n).shares.get(1)?.unpaddedSat;
    expect([1, 2].map(unpaddedSat)).toEqual([7_800n, 9_990n]);
  });

  it('backs a channel that cannot be padded only after the worst case of a larger one', () => {
    const htlcs = [htlc(200_000n, 1), htlc(100_000n, 2, 1)];
    expect([19_899n, 19_900n].map((sat) => judge(htlcs, sat).shares.get(2)?.isBacked)).toEqual([false, true]);
  });

  it.each([
    [
      'each required channel keeps the worst case of the others',
      36_300n,
      0n,
      [
        [24_200n, 0n],
        [24_200n, 12_100n],
        [24_200n, 24_200n],
      ],
    ],
    [
      'one that has lost its backing leaves the others half',
      32_000n,
      0n,
      [
        [12_100n, 0n],
        [12_100n, 12_100n],
        [12_100n, 12_100n],
      ],
    ],
    [
      'those that may be unbacked leave all to the earlier ones',
      27_700n,
      200_000_000n,
      [
        [0n, 0n],
        [12_100n, 12_100n],
        [12_100n, 12_100n],
      ],
    ],
  ])(
    'is shared among equal channels in the order of their indexes: %s',
    (_name, walletSat, maxUnbackedMsat, expected) => {
      const { shares } = judge(
        [3, 1, 2].map((index) => htlc(100_000n, index)),
        walletSat,
        maxUnbackedMsat,
      );
      const kept = [1, 2, 3].map((index) => keptFunds({ shares }, index));
      expect(kept.map(({ backedSat, largerSat }) => [backedSat, largerSat])).toEqual(expected);
    },
  );
});
