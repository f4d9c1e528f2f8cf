/** Plants a loss at each bound of losses.md and one just above it. The verdict must allow only the first. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import * as bounds from '../../src/devnet/testing/hostile/verdict/bounds.ts';
import type { Loss } from '../../src/devnet/testing/hostile/verdict/evidence.ts';
import {
  htlcLimits,
  rowOf,
  type BlockFacts,
  type ChannelFacts,
  type HtlcFacts,
  totalLimit,
} from '../../src/devnet/testing/hostile/verdict/lost-htlcs.ts';
import { BESIDE_THE_SUM, ROWS, type Row } from '../../src/devnet/testing/hostile/verdict/rows.ts';
import { moneyFaults } from '../../src/devnet/testing/hostile/verdict/verdict.ts';

const table = readFileSync('docs/reference/losses.md', 'utf8')
  .split('## The table of losses')[1]!
  .split('###')[0]!
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .slice(1)
  .map((line) =>
    line
      .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .split(' | ')
      .map((cell) => cell.replace(/^\| /, '')),
  );
const cellsOf = (row: Row): string[] => table.find(([what]) => what!.startsWith(ROWS[row]))!;
const written = (sat: bigint): string => `${sat.toLocaleString('en-US')} sat`;

describe('the table of losses', () => {
  it('has each row that the verdict cites, and no other but that for a node which is offline', () => {
    const cited = new Set((Object.keys(ROWS) as Row[]).map(cellsOf));
    expect(cited.has(undefined!)).toBe(false);
    expect(table.filter((cells) => !cited.has(cells)).map(([what]) => what)).toEqual([
      'a channel, while the node is offline without a tower',
    ]);
  });

  it('leaves out of the sum at risk what the verdict leaves out', () => {
    expect([...BESIDE_THE_SUM].map((row) => cellsOf(row)[3]!.replace(/(no|only)\b.*/, '$1'))).toEqual([
      'no',
      'no',
      'only',
      'no',
      'no',
    ]);
  });

  it.each([
    ['dust', bounds.DUST_EXPOSURE_SAT],
    ['without coins', bounds.UNBACKED_SAT],
    ['pinned splice', bounds.UNBACKED_SAT],
    ['unconfirmed funding', bounds.TRUSTED_SAT],
    ['empty channels', bounds.DAILY_SUBSIDY.sat],
    ['over budget', bounds.smallHtlcSat(['zero_fee'], 2_500)],
    ['over budget', bounds.smallHtlcSat(['anchors'], 2_500)],
    ['padding fee', bounds.backingSat('anchors', 0n, 2_500)],
    ['padding fee', bounds.backingSat('zero_fee', 0n, 2_500)],
    ['fee exposure', bounds.feeExposureSat(1_250)],
  ] as const)('states the figure that the verdict uses for "%s": %d sat', (row, sat) => {
    expect(cellsOf(row)[2]).toContain(written(sat));
  });
});

const ANCHORS: ChannelFacts = { format: 'anchors', numOutputs: 1, numClaims: 1, stakeSat: 0n };
const PADDED: ChannelFacts = { ...ANCHORS, numOutputs: 483 };

/** A node with a large wallet loses a payment while blocks ask 10 sat/vB. The first `numBlocks` differ as given. */
function lost(facts: Partial<HtlcFacts>, block: Partial<BlockFacts> = {}, numBlocks = 18): Row | undefined {
  const { utxosSat = [5_000_000n] } = facts;
  const usual = { askedPerKw: 2_500, utxosSat, committedSat: [], fundingWeight: 0, obstacle: undefined };
  const blocks = Array.from({ length: 18 }, (_, index) => ({ ...usual, ...(index < numBlocks && block) }));
  return rowOf({
    amountSat: 100_000n,
    channels: [ANCHORS],
    others: [],
    isShared: true,
    estimatePerKw: 1_250,
    utxosSat,
    blocks,
    ...facts,
  });
}

describe('the row for a lost HTLC', () => {
  it.each([
    ['anchors', 9_600n],
    ['zero_fee', 5_600n],
  ] as const)('is that of small HTLCs in a channel with %s only below %d sat, however the peer pads', (format, sat) => {
    const channels = [{ ...ANCHORS, format, numOutputs: 114 }];
    expect([sat - 1n, sat].map((amountSat) => lost({ amountSat, channels }))).toEqual(['over budget', undefined]);
  });

  it('is that of small HTLCs for 1,360 sat more with each further UTXO that the fee needs', () => {
    const utxosSat = Array<bigint>(100).fill(3_500n);
    expect([12_319n, 12_320n].map((amountSat) => lost({ amountSat, utxosSat }))).toEqual(['over budget', undefined]);
  });

  it('is that of padding only if the padding costs more than the HTLCs and than 250,000 sat', () => {
    const at = (askedPerKw: number, stakeSat: bigint) => lost({ channels: [{ ...PADDED, stakeSat }] }, { askedPerKw });
    expect([at(3_016, 100_000n), at(3_015, 100_000n), at(3_016, 250_039n)]).toEqual(['padding', undefined, undefined]);
  });

  it('is that of a spike only above twice the estimate, and if the wallet cannot pay', () => {
    const at = (askedPerKw: number, leftSat: bigint) =>
      lost({ amountSat: 900_000n }, { askedPerKw, utxosSat: [leftSat] });
    expect([at(10_000, 31_259n), at(10_000, 31_260n)]).toEqual(['over reserve', undefined]);
    expect([at(2_501, 1_000n), at(2_500, 1_000n)]).toEqual(['over reserve', 'without coins']);
  });

  it('is that of a spike above twice the estimate of a later withdrawal', () => {
    const at = (askedPerKw: number) =>
      lost({ estimatePerKw: 5_000, spentAtPerKw: 2_000 }, { askedPerKw, utxosSat: [1_000n] });
    expect([at(4_001), at(4_000)]).toEqual(['over reserve', 'without coins']);
  });

  it('is that of unbacked HTLCs, and never that of a spike, if the wallet lacked the reserve at the arrival', () => {
    const at = (walletSat: bigint) => lost({ channels: [PADDED], utxosSat: [walletSat] }, { askedPerKw: 2_600 });
    expect([at(215_059n), at(215_060n)]).toEqual(['without coins', 'over reserve']);
  });

  it('is none for a poor wallet that could have paid, or for a forward that it should have refused', () => {
    expect([7_814n, 7_815n].map((sat) => lost({ utxosSat: [sat] }))).toEqual(['without coins', undefined]);
    const channels = [ANCHORS, ANCHORS];
    expect([5_585n, 5_584n].map((sat) => lost({ channels, utxosSat: [sat] }))).toEqual(['without coins', undefined]);
  });

  it('counts only twelve UTXOs for a zero-fee commitment, and all but three less their fee', () => {
    expect(bounds.usableSat(Array<bigint>(200).fill(1_000n), ['zero_fee'], 2_500)).toBe(3_000n + 9n * 320n);
    expect(bounds.usableSat(Array<bigint>(200).fill(1_000n), ['anchors'], 2_500)).toBe(3_000n + 137n * 320n);
  });

  it('is that of a spent reserve only while a command has UTXOs that would have paid', () => {
    expect(lost({}, { utxosSat: [], committedSat: [5_000_000n] })).toBe('coins in a splice');
    expect(lost({}, { utxosSat: [7_815n], committedSat: [5_000_000n] })).toBeUndefined();
    expect(lost({}, { utxosSat: [], committedSat: [7_814n] })).toBe('without coins');
  });

  it('is none if the node has wasted the reserve of a backed HTLC', () => {
    expect(lost({ isShared: false }, { utxosSat: [1_000n] })).toBeUndefined();
  });

  it('is that of our own funding transaction only if its CPFP would cost more than half of the HTLC', () => {
    expect([19_281, 19_280].map((fundingWeight) => lost({}, { fundingWeight }))).toEqual(['own funding', undefined]);
  });

  it.each(['cycled', 'pinned splice', 'in doubt', 'unconfirmed funding'] as const)(
    'is "%s" only if that has left fewer than 12 of the last 18 blocks',
    (obstacle) => expect([7, 6].map((numBlocks) => lost({}, { obstacle }, numBlocks))).toEqual([obstacle, undefined]),
  );

  it('is none for empty blocks alone', () => expect(lost({}, { askedPerKw: Infinity })).toBeUndefined());
});

describe('the sum of lost HTLCs', () => {
  /** Two HTLCs of this sum were in flight together in these channels, while the node showed so much as at risk. */
  function faultsOf(row: Row, totalSat: bigint, indexes = [1, 1], shownSat = 10_000_000n): string[] {
    const arrival = { height: 100, shown: { sat: shownSat, hashes: new Set(['0', '1']) } };
    const losses = [1_000n, totalSat - 1_000n].map((amountSat, place): Loss => {
      const channels = [{ channelIndex: indexes[place]!, capacitySat: 1_000_000n }];
      return { what: 'of a payment', amountSat, row, htlc: { hash: String(place), arrival, channels } };
    });
    return moneyFaults('bob', losses, [...htlcLimits(losses), totalLimit(losses, 0n)]);
  }

  it.each([
    ['without coins', 250_000n],
    ['pinned splice', 250_000n],
    ['in doubt', 99_999n],
  ] as const)('may reach the bound of "%s", %d sat, and one sat more cites the row', (row, maxSat) => {
    expect(faultsOf(row, maxSat)).toEqual([]);
    expect(faultsOf(row, maxSat + 1n)).toEqual([
      expect.stringContaining(`for ${maxSat} at most (losses.md: ${ROWS[row]})`),
    ]);
  });

  it('is bounded in all channels together for unbacked HTLCs, and in each channel for splices', () => {
    expect(faultsOf('without coins', 250_001n, [1, 2])).toHaveLength(1);
    expect(faultsOf('pinned splice', 250_001n, [1, 2])).toEqual([]);
  });

  it('may reach what the node showed when they came, and no more', () => {
    expect(faultsOf('over reserve', 900_000n, [1, 2], 900_000n)).toEqual([]);
    expect(faultsOf('over reserve', 900_001n, [1, 2], 900_000n)).toEqual([
      expect.stringContaining('before the attack'),
    ]);
  });

  it('is a fault at any size if no row allows it', () => {
    expect(moneyFaults('bob', [{ what: 'of a payment', amountSat: 1n, row: undefined }], [])).toEqual([
      'bob lost 1 sat of a payment',
    ]);
  });
});

describe('the other bounds', () => {
  it('let a node risk an old state only for a tenth of the capacity', () => {
    expect([100_000n, 99_999n].map((sat) => bounds.mayRiskOldState(sat, 1_000_000n))).toEqual([true, false]);
  });

  it('let a node outbid a pinned dual funding by 1 % of its contribution, or by 0.1 % of its UTXOs a day up to a tenth', () => {
    const contributed = { addedSat: 100_000n, lockedSat: 3_000_000n, height: 0 };
    const heights = [143, 144, 288, 100_000];
    expect(heights.map((height) => bounds.outbiddingSat(contributed, height))).toEqual([
      1_000n,
      3_000n,
      6_000n,
      300_000n,
    ]);
  });

  it('let a node pay the estimate for padding, up to the HTLCs or 250,000 sat', () => {
    const paid = (htlcsSat: bigint, perKw: number) => bounds.paddingSat(483, false, htlcsSat, perKw);
    expect([paid(1n, 2_500), paid(1n, 25_000), paid(900_000n, 25_000)]).toEqual([207_260n, 250_000n, 900_000n]);
  });
});
