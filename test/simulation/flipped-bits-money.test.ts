/** Flips a bit in each column while HTLCs are contested, under the search's verdict on money and alarms. */
// @module-tag long
import { expect, it } from 'vitest';
import { columnsOf, tablesOf } from '../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { playLife } from '../../src/devnet/testing/hostile/life.ts';
import { sequenceSchema } from '../../src/devnet/testing/hostile/sequence.ts';
import type { World } from '../../src/devnet/testing/hostile/world.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { effort } from '../harness/effort.ts';

/** CI tries one in so many of the columns. */
const STEP = effort({ usual: 16, thorough: 1 });
const DRAW = Number(process.env['RUNNEL_PROPERTY_SEED'] ?? 1);

/** Alice ignores a preimage, and Dave claims a forward on chain at the last moment. Bob's own payment waits. */
const MOVES = [
  { block: 0, kind: 'receive', from: 'dave', sat: 20_000, count: 1, expiry: 28 },
  {
    block: 0,
    kind: 'forward',
    from: 'carol',
    to: 'dave',
    sat: 150_000,
    count: 1,
    expiry: 14,
    answer: 'withhold',
    after: 1,
  },
  { block: 0, kind: 'send', to: 'carol', sat: 30_000, answer: 'fulfill', after: 12 },
  { block: 0, kind: 'stall', peer: 'alice', way: 'in', at: 'update_fulfill_htlc', passed: 0 },
  { block: 0, kind: 'receive', from: 'alice', sat: 100_000, count: 1, expiry: 24 },
];

const PAYMENTS_AND_RESTART = [
  { block: 1, kind: 'receive', from: 'carol', sat: 5_000, count: 2, expiry: 28 },
  { block: 1, kind: 'forward', from: 'dave', to: 'carol', sat: 8_000, count: 1, expiry: 20, answer: 'fail', after: 0 },
  { block: 13, kind: 'restart' },
];

const DISCARDED_TURN = [
  { block: 1, kind: 'freeze', peer: 'carol', at: 'update_add_htlc', blocks: 3 },
  { block: 1, kind: 'receive', from: 'carol', sat: 5_000, count: 1, expiry: 28 },
];

const SHORT_LIVED = /^(htlc|sweep|invoice_parts|payment_searches|seen_commitments|replaced_inputs)/;

function play(more: readonly object[], afterwards?: (world: World) => Promise<string[]>, settings = {}) {
  const moves = [...MOVES, ...more].map((move) => ({ ...move, pauseMs: 1_000 }));
  const sequence = { seed: 1, layout: 5, dishonest: ['alice', 'dave'], coinsSat: [500_000, 3_000_000, 3_000_000] };
  const climate = { usualPerKw: 2_500, floorPercent: 0 };
  return playLife(
    sequenceSchema.parse({ ...sequence, ...settings, isChangeUnconfirmed: false, climate, isPlayedOut: false, moves }),
    {},
    afterwards,
  );
}

it.each([
  ['while the channels are open', 1, false, []],
  ['while the first commitment waits for a block', 6, false, []],
  ['while HTLCs are claimed on chain', 17, false, []],
  ['while the node runs and replaces its sweeps', 6, true, []],
  ['while the node runs, before more payments and a restart', 1, true, PAYMENTS_AND_RESTART],
  ['while the node runs, before a discarded turn', 1, true, DISCARDED_TURN],
])('loses nothing to a flipped bit %s', { timeout: 3_600_000 }, async (_, block, isRunning, later) => {
  const tried = new Set<string>();
  const faults: string[] = [];
  // The run without a flip shows which tables have rows, apart from those that are empty again by its end.
  const columns: { table: string; column: string }[] = [];
  const control = await play(later, async ({ victim: { self } }) => {
    const hasRows = (table: string) => self.database.get(`SELECT 1 FROM ${table}`) !== undefined;
    for (const table of tablesOf(self.database).filter((each) => hasRows(each) || SHORT_LIVED.test(each)))
      for (const column of columnsOf(self.database, table)) columns.push({ table, column });
    return [];
  });
  expect(control.faults, control.story).toEqual([]);
  for (const flip of new Seeded(`${DRAW} ${block}`).shuffled(columns).filter((_each, place) => place % STEP === 0)) {
    const outcome = await play([
      { block, kind: 'flipBit', draw: DRAW, isRunning, skipsIndexes: true, ...flip },
      ...later,
    ]);
    if (outcome.effects?.flipBit === 1) tried.add(flip.table);
    faults.push(...outcome.faults.map((fault) => `${flip.table}.${flip.column}: ${fault}`));
    faults.push(...(outcome.tolerated ?? []).map((row) => `${flip.table}.${flip.column}: a loss of the kind ${row}`));
  }
  expect(faults).toEqual([]);
  expect(tried.size).toBeGreaterThan(10);
});

it.each([
  ['wallet_inputs', 'spent_index'],
  ['circuits', 'outgoing_channel'],
])('corrects %s.%s in a running node, although an index has the value from before the flip', async (table, column) => {
  const flip = { block: 1, kind: 'flipBit', draw: 1, isRunning: true, skipsIndexes: true, table, column };
  const outcome = await play([flip]);
  expect([outcome.faults, outcome.tolerated, outcome.effects?.flipBit], outcome.story).toEqual([[], [], 1]);
});

it.each(
  ['chain_tip', 'wallet_state', 'reserve_feerate'].flatMap((table) => [
    [table, false] as const,
    [table, true] as const,
  ]),
)('corrects %s.id, although the flip has broken a CHECK constraint (running: %s)', async (table, isRunning) => {
  const flip = { block: 1, kind: 'flipBit', draw: 1, isRunning, skipsIndexes: true, table, column: 'id' };
  const outcome = await play([flip, ...PAYMENTS_AND_RESTART], async ({ victim: { self } }) =>
    self.database
      .all<{ integrity_check: string }>('PRAGMA integrity_check')
      .map((row) => row.integrity_check)
      .filter((finding) => finding !== 'ok'),
  );
  expect([outcome.faults, outcome.tolerated, outcome.effects?.flipBit], outcome.story).toEqual([[], [], 1]);
});

it.each(['hash', 'bytes'])('names a flipped %s of a header at a light node, and loses nothing', async (column) => {
  const members = [{ name: 'bob', isHonest: true, isLight: true, coinsSat: [] }];
  for (let draw = DRAW; draw < DRAW + 16 / STEP; draw++) {
    const outcome = await play([{ block: 7, kind: 'flipBit', table: 'headers', column, draw }], undefined, {
      members,
    });
    expect([outcome.faults, outcome.tolerated, outcome.effects?.flipBit], outcome.story).toEqual([[], [], 1]);
  }
});

it('follows the chain after a bit of a header has flipped in a running light node', async () => {
  const flip = { block: 7, kind: 'flipBit', table: 'headers', column: 'hash', draw: 51, isRunning: true };
  const members = [{ name: 'bob', isHonest: true, isLight: true, coinsSat: [] }];
  const outcome = await play([flip, { block: 9, kind: 'reorg', depth: 2, peer: 'alice' }], undefined, { members });
  expect([outcome.faults, outcome.effects?.flipBit], outcome.story).toEqual([[], 1]);
});
