import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import type { CommitmentBump } from '../../../../machines/onchain/claim.ts';
import { hash160 } from '../../../../protocols/crypto/hash.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { commitmentBump, fundingBump, withoutWithheld } from '../../../../src/lightning/chain/bumps.ts';
import { likelyInMempool, MempoolView, watchedInMempool } from '../../../../src/lightning/chain/mempool-view.ts';
import { SeenCommitments, zeroFeeFundingOutputs } from '../../../../src/lightning/chain/seen-commitments.ts';
import {
  attemptOf,
  bytes,
  CONFIRMATION,
  fake,
  fakeChannel,
  FUNDING,
  htlcsOf,
  LOCAL,
  outpoint,
  outputOf,
  p2wpkhOf,
  p2wshOf,
  transactionOf,
  UNCONFIRMED,
  ZERO_FEE,
} from '../../../harness/chain/fakes.ts';

const splicing = transactionOf([FUNDING, outpoint(7)]);
const all = {
  ours: transactionOf([FUNDING], [p2wshOf(1)]),
  theirs: transactionOf([FUNDING], [p2wshOf(2)]),
  madeUp: transactionOf([FUNDING], [p2wshOf(3)]),
  oursOnSplice: transactionOf([outputOf(splicing)], [p2wshOf(1)]),
  theirsOnSplice: transactionOf([outputOf(splicing)], [p2wshOf(2)]),
};
const { ours, theirs, madeUp, oursOnSplice, theirsOnSplice } = all;

function failed(splice: object = {}) {
  const bumpBeside = (shown: Transaction | undefined, _expiryOf: unknown, on?: object) => {
    const commitment = shown ?? (on ? oursOnSplice : ours);
    return { commitment, isInMempool: shown !== undefined, ownTxid: (on ? oursOnSplice : ours).getId(), feeSat: 300n };
  };
  const rivalTxids = [theirs.getId(), theirsOnSplice.getId()];
  return fakeChannel(
    { splices: [attemptOf(splicing, splice)] },
    { lifecycle: 'failed', awaitsCommitment: true, rivalTxids, bumpBeside },
  );
}

const bumpFor = (
  mempool: Transaction[],
  {
    evicted,
    needsBalance = false,
    turn,
    splice,
  }: { evicted?: Transaction; needsBalance?: boolean; turn?: number; splice?: object } = {},
) =>
  commitmentBump(
    failed(splice),
    new MempoolView(mempool),
    { evicted, needsBalance: () => needsBalance },
    () => undefined,
    turn,
  )!;

/** Describes a way to the chain, such as "theirs in the mempool" or "ours displacing 300". */
function wordsOf(bump: CommitmentBump | undefined) {
  if (bump === undefined) return undefined;
  const [name] = Object.entries(all).find(([, each]) => each === bump.commitment)!;
  return `${name}${bump.isInMempool ? ' in the mempool' : ''}${bump.displacedSat === undefined ? '' : ` displacing ${bump.displacedSat}`}`;
}

describe('the commitment that a full node pays for', () => {
  it.each([
    ['is ours if the mempool is empty', [], {}, 'ours', undefined],
    ['is ours in the mempool', [ours], {}, 'ours in the mempool', undefined],
    [
      "is the peer's in the mempool, which ours could replace",
      [theirs],
      {},
      'theirs in the mempool',
      'ours displacing 300',
    ],
    ["is the peer's that was evicted", [], { evicted: theirs }, 'theirs', 'ours displacing 0'],
    [
      'can be replaced only by ours if it is on the same funding output',
      [theirs],
      { evicted: theirs, needsBalance: true },
      'theirs in the mempool',
      'ours displacing 300',
    ],
    ['is ours on a splice in the mempool', [splicing], { evicted: theirs }, 'oursOnSplice', 'ours displacing 1000'],
    [
      "is the peer's on that splice",
      [splicing, theirsOnSplice],
      { needsBalance: true },
      'theirsOnSplice in the mempool',
      'ours displacing 1300',
    ],
    [
      "has the peer's as its replacement if only our balance there can pay",
      [splicing],
      { evicted: theirs, needsBalance: true },
      'oursOnSplice',
      'theirs displacing 1000',
    ],
  ])('%s', (_name, mempool, world, bump, replacement) => {
    const found = bumpFor(mempool, world);
    expect([wordsOf(found.bump), wordsOf(found.replacement), found.bump.ownTxid]).toEqual([
      bump,
      replacement,
      ours.getId(),
    ]);
  });

  it('knows whether the peer has a part in the splice below it', () => {
    const padded = splicing.clone();
    padded.setWitness(1, [bytes(1, 1_000)]);
    const bumps = [bumpFor([splicing]), bumpFor([padded]), bumpFor([splicing], { splice: { isInitiator: false } })];
    expect(bumps.map(({ bump }) => bump.splice?.hasPeerPart)).toEqual([false, true, true]);
  });
});

describe('a light node', () => {
  it.each([
    [[madeUp], ['ours', 'ours']],
    [
      [madeUp, theirs],
      ['theirs', 'ours', 'theirs'],
    ],
    [
      [splicing, theirsOnSplice],
      ['theirsOnSplice', 'oursOnSplice', 'ours', 'theirsOnSplice'],
    ],
  ])('pays for each commitment that may exist in turn, and counts on no mempool (%#)', (mempool, turns) => {
    const bumps = turns.map((_, turn) => bumpFor(mempool, { turn }));
    expect(bumps.map(({ bump }) => wordsOf(bump))).toEqual(turns);
    expect(wordsOf(bumps.at(-2)!.other)).toBe(turns.length > 2 ? turns.at(-1) : undefined);
  });

  it('expects the attempt of a splice with the best feerate, and with its smallest witness', () => {
    const better = transactionOf([FUNDING, outpoint(8)]);
    const padded = better.clone();
    padded.setWitness(1, [bytes(1)]);
    const channel = fakeChannel({ splices: [attemptOf(splicing), attemptOf(better, { feeratePerKw: 2_000 })] });
    for (const shown of [
      [splicing, padded, better],
      [better, padded, splicing],
    ])
      expect(new MempoolView(shown).waitingSplice(channel)).toMatchObject({
        splice: { feeratePerKw: 2_000 },
        weight: better.weight(),
      });
  });

  it('asks for rival commitments and splices only while a commitment waits', () => {
    expect(likelyInMempool(failed())).toEqual([theirs, theirsOnSplice, splicing].map((each) => each.getId()));
    expect(watchedInMempool(failed())).toEqual([FUNDING, outputOf(splicing)]);
    expect([likelyInMempool(fakeChannel()), watchedInMempool(fakeChannel())]).toEqual([[], []]);
  });
});

it('no fee is paid for a withheld commitment, unless the mempool has it already', () => {
  const way = (commitment: Transaction, isInMempool = false) => ({ commitment, isInMempool });
  const allowed = (bumps: object) => withoutWithheld(fake(bumps), (commitment) => commitment === ours);
  expect(allowed({ bump: way(ours) })).toBeUndefined();
  expect(allowed({ bump: way(ours, true) })).toEqual({ bump: way(ours, true) });
  expect(allowed({ bump: way(ours), other: way(theirs), replacement: way(ours) })).toEqual({ bump: way(theirs) });
  const strategies = { bump: way(theirs), other: way(madeUp), replacement: way(oursOnSplice) };
  expect(allowed(strategies)).toEqual(strategies);
});

it.each([
  ['our own, on which an HTLC depends', {}, 1, 1_000n],
  ['none without an HTLC', {}, 0, undefined],
  ["none of the peer's", { isOpener: false }, 1, undefined],
  ['none that is confirmed', { confirmation: CONFIRMATION }, 1, undefined],
  ['no splice', { formerFundings: [] }, 1, undefined],
  ['none that is not made yet', { funding: undefined }, 1, undefined],
])('of funding transactions the sweeper fee-bumps %s', (_name, data, numHtlcs, stakeSat) => {
  const htlcs = numHtlcs === 0 ? htlcsOf() : htlcsOf(['offered', 1_000_000n]);
  expect(
    fundingBump(fakeChannel({ ...UNCONFIRMED, isOpener: true, ...data }, { htlcs }), () => 600)?.valueAtStakeSat,
  ).toBe(stakeSat);
});

describe("a peer's zero-fee commitment that the mempool has shown", () => {
  const toUs = Uint8Array.of(0, 20, ...hash160(LOCAL.paymentBasepoint));
  const commitment = (amountSat: bigint, script: Uint8Array = toUs) =>
    Object.assign(transactionOf([FUNDING], [script], amountSat), { version: 3 });
  const channel = fakeChannel(ZERO_FEE);

  it('is stored once if it pays us, outlasts its eviction, and goes with its channel', () => {
    const database = openDatabase({ path: ':memory:' });
    const seen = new SeenCommitments(database);
    const run = vi.spyOn(database, 'run');
    const stored = [[commitment(1n, p2wpkhOf(1))], [commitment(2n)], [commitment(2n)], [], [commitment(3n)]].map(
      (mempool) => {
        seen.update([channel], new MempoolView(mempool));
        return seen.of(channel)?.outs[0]?.value;
      },
    );
    expect([stored, run.mock.calls.length]).toEqual([[undefined, 2n, 2n, 2n, 3n], 2]);
    seen.update([], new MempoolView());
    expect(seen.of(channel)).toBeUndefined();
  });

  it('is looked for on the funding output and on splices, in zero-fee channels only', () => {
    const channels = [{ ...ZERO_FEE, splices: [attemptOf(splicing)] }, { ...ZERO_FEE, funding: undefined }, {}];
    expect(channels.map((data) => zeroFeeFundingOutputs(fakeChannel(data)))).toEqual([
      [FUNDING, outputOf(splicing)],
      [],
      [],
    ]);
  });
});
