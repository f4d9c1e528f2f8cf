import { describe, expect, it } from 'vitest';
import type { Rejection } from '../../../../src/bitcoin/sweep/broadcaster.ts';
import { StrategyChooser } from '../../../../src/bitcoin/sweep/strategy-chooser.ts';
import type { SweepRequest, ChannelBump, Sweep } from '../../../../src/bitcoin/sweep/sweep.ts';
import { fake } from '../../../harness/chain/fakes.ts';
import {
  claimOf,
  commitmentOf,
  estimatesOf,
  keyOf,
  leaving,
  rejected,
  sweepOf,
  weighing,
} from '../../../harness/sweep/fakes.ts';

const OWN_TXID = commitmentOf(1).ownTxid;
const heavy = { commitment: weighing(40_000, 2) };
const asked = { txid: OWN_TXID, feeratePerKw: 2_500 };

/** The mempool has the peer's commitment, with anchor 2. Ours has anchor 1. The estimate is 2,500 sat/kw. */
function choosing(theirs: object = {}, ours: object = {}, isLight = false) {
  const each: ChannelBump = {
    channelIndex: 1,
    bump: commitmentOf(2, { ownTxid: OWN_TXID, isInMempool: true, ...theirs }),
    replacement: commitmentOf(1, { displacedSat: 300n, ...ours }),
  };
  const children = new Map<string, Sweep>();
  const rejections = new Map<string, Rejection>();
  const book = {
    takerOf: (key: string) => children.get(key),
    drop: ({ claimed }: Sweep) => children.delete(claimed[0]!.key),
  };
  const world = { walletSat: 1_000_000n };
  const chooser = new StrategyChooser(
    fake({
      book,
      broadcaster: { rejectionOf: (name: string) => rejections.get(name) },
      isLight: () => isLight,
      utxosSat: () => world.walletSat,
    }),
  );
  const requestAt = (height: number) => ({ height, claims: [], bumps: [each] });
  let chosen: SweepRequest = requestAt(0);
  function choose(height = 100, owners?: typeof asked) {
    chosen = chooser.choose(requestAt(height), estimatesOf(2_500), owners);
    return chosen.bumps[0]!.bump === each.bump ? 'theirs' : 'ours';
  }
  const review = () => chooser.review(requestAt(chosen.height), chosen);
  const addChild = (id: number, members: object = {}) => void children.set(keyOf(id), sweepOf([id], [11], members));
  return {
    chooser,
    choose,
    review,
    addChild,
    children,
    rejections,
    world,
    displacedSat: () => chosen.bumps[0]!.bump.displacedSat,
  };
}

describe('of two commitments, the sweeper pays for', () => {
  // To displace 10,000 sat costs 10,106 sat.
  const pinned = { displacedSat: 10_000n };
  const urgent = (valueAtStakeSat: bigint) => ({ ...pinned, valueAtStakeSat, deadline: leaving(18) });
  const splice = (hasPeerPart: boolean) => ({ splice: { weight: 40_000, feeSat: 0n, hasPeerPart } });

  it.each([
    ['the one in the mempool, unless ours saves more than its relay', {}, { feeSat: 553n }, 'theirs'],
    ['ours if it does', {}, { feeSat: 554n }, 'ours'],
    ['theirs if it needs no CPFP transaction', { feeSat: 2_500n }, { feeSat: 2_499n }, 'theirs'],
    [
      'theirs if ours needs HTLC transactions too',
      {},
      { feeSat: 554n, numHtlcTransactions: 1, valueAtStakeSat: 9_000n },
      'theirs',
    ],
    ['theirs if ours has no anchor', heavy, { anchor: undefined }, 'theirs'],
    ['theirs if that has no anchor of ours', { ...heavy, anchor: undefined }, {}, 'theirs'],
    ['theirs if ours must outbid a pin, and nothing is urgent', heavy, pinned, 'theirs'],
    ['ours if that costs half of the urgent HTLCs', heavy, urgent(20_212n), 'ours'],
    ['theirs if it costs more', heavy, urgent(20_210n), 'theirs'],
    ['ours if the estimate outbids the pin anyway', heavy, { displacedSat: 3_605n }, 'ours'],
    ['ours if that is cheaper than paying for our own splice', splice(false), pinned, 'ours'],
    ['theirs if that exceeds our budget', splice(false), { ...pinned, ownSat: 20_000n }, 'theirs'],
    ["theirs on the peer's splice", splice(true), pinned, 'theirs'],
    [
      'ours if no node relays theirs before its splice confirms',
      { commitment: weighing(1_000, 2, 3), splice: { weight: 4, feeSat: 300n } },
      {},
      'ours',
    ],
  ])('%s', (_name, theirs, ours, way) => {
    expect(choosing(theirs, ours).choose()).toBe(way);
  });

  it.each([
    [3_709n, true, 'theirs'],
    [3_710n, true, 'ours'],
    [0n, false, 'ours'],
  ])(
    'the one that our balance pays for, if the wallet cannot pay for ours (%i sat, %s)',
    (walletSat, hasBalance, way) => {
      const { choose, world } = choosing({ ...heavy, balance: hasBalance ? claimOf(3).claim : undefined });
      world.walletSat = walletSat;
      expect(choose()).toBe(way);
    },
  );

  it("ours beyond its budget at the owner's request, if that is cheaper", () => {
    expect([
      choosing(heavy, pinned).choose(100, asked),
      choosing(heavy, pinned).choose(100, { ...asked, txid: 'other' }),
    ]).toEqual(['ours', 'theirs']);
  });

  it.each([
    ['theirs while it has a CPFP transaction', heavy, 2, 1_000, 'theirs'],
    ['ours while its CPFP transaction outbids theirs', {}, 1, 553, 'ours'],
    ['not ours if that pays less', {}, 1, 552, 'theirs'],
  ])('%s', (_name, theirs, anchor, feeratePerKw, way) => {
    const { choose, addChild } = choosing(theirs);
    addChild(anchor, { feeratePerKw });
    expect(choose()).toBe(way);
  });
});

describe("the mempool's refusal", () => {
  it.each([
    ['other', true, 'ours'],
    ['fee', false, 'theirs'],
  ] as const)(
    'of our CPFP transaction for theirs (%s) changes the way for one block, if no fee helps',
    (kind, isNews, way) => {
      const { choose, review, addChild, rejections } = choosing();
      addChild(2);
      choose();
      rejections.set(keyOf(2), rejected(kind));
      expect([review(), review(), choose(), choose(101)]).toEqual([isNews, false, way, 'theirs']);
    },
  );

  it('of ours doubles the bid for this block, and drops its CPFP transaction', () => {
    const { chooser, choose, review, addChild, rejections, children, displacedSat } = choosing(heavy);
    choose();
    addChild(1);
    expect(review()).toBe(false);
    rejections.set(OWN_TXID, rejected('fee'));
    expect([review(), children.size, choose(), displacedSat()]).toEqual([true, 0, 'ours', 2_600n]);
    expect([chooser.refusalOf(sweepOf([1], [11]).txid), chooser.refusalOf('other')]).toEqual([
      rejected('fee'),
      undefined,
    ]);
    expect([review(), choose(), choose(101), displacedSat()]).toEqual([true, 'theirs', 'ours', 300n]);
  });
});

describe('a light node', () => {
  it('offers its own commitment at one height only, unless the owner asks', () => {
    const { choose, review, rejections } = choosing(heavy, {}, true);
    rejections.set(OWN_TXID, rejected('unrelayed'));
    expect([choose(), review(), choose(), choose(101), choose(101, asked)]).toEqual([
      'ours',
      false,
      'ours',
      'theirs',
      'ours',
    ]);
  });

  it('keeps a way with a CPFP transaction for one block', () => {
    const theirs = choosing(heavy, {}, true);
    theirs.addChild(2);
    expect([theirs.choose(), theirs.review(), theirs.choose(101)]).toEqual(['theirs', false, 'ours']);

    const ours = choosing({}, {}, true);
    ours.addChild(1);
    expect(ours.choose()).toBe('theirs');
    const chosen = choosing(heavy, { displacedSat: 10_000n }, true);
    chosen.choose(100, asked);
    chosen.addChild(1, { feeratePerKw: 9_000 });
    expect([chosen.choose(), chosen.choose(101)]).toEqual(['ours', 'theirs']);
  });

  it.each([
    [asked, { splice: { feeSat: 700n } }, 700n],
    [asked, {}, undefined],
    [undefined, { splice: { feeSat: 700n } }, undefined],
  ])("outbids the splice of the other turn at the owner's request (%#)", (owners, other, displacedSat) => {
    const request = {
      height: 100,
      claims: [],
      bumps: [{ channelIndex: 1, bump: commitmentOf(1), other: commitmentOf(2, other) }],
    };
    expect(choosing({}, {}, true).chooser.choose(request, estimatesOf(2_500), owners).bumps[0]!.bump.displacedSat).toBe(
      displacedSat,
    );
  });
});
