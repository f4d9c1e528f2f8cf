import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { encodeJson } from '../../../../protocols/json.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { signerOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { checkChannels } from '../../../../src/lightning/channels/channel-check.ts';
import { replayTo } from '../../../../src/lightning/channels/moment.ts';
import { PathSearch } from '../../../../src/lightning/channels/path-search.ts';
import { ChannelReplay } from '../../../../src/lightning/channels/replay.ts';
import { Waypoints } from '../../../../src/lightning/channels/waypoints.ts';
import { fake, thrownBy, type Fake } from '../../../harness/fakes.ts';
import { benchWith, type Bench } from '../../../harness/node/bench.ts';
import { Remote } from '../../../harness/node/remote.ts';

let shared: Bench | undefined;

/** Bob's store has channel 0 with one HTLC. */
function benchOf(): Bench {
  if (shared !== undefined) return shared;
  shared = benchWith('alice');
  const alice = new Remote(shared);
  alice.reachNormal();
  alice.offer(1);
  alice.settle();
  return shared;
}

/** Checks the store after this damage, which is undone afterwards. */
function checkedAfter(sql: string, name = 'bob'): unknown {
  const { database, store } = benchOf();
  const before = encodeJson(store.load(0));
  const transaction = database.transaction.bind(database);
  const nested = vi.spyOn(database, 'transaction').mockImplementation((work) => work());
  onTestFinished(() => nested.mockRestore());
  let outcome: unknown;
  thrownBy(() =>
    transaction(() => {
      outcome = thrownBy(() => {
        database.execute(sql);
        throw {
          repaired: atOnce(checkChannels(store, signerOf(name))),
          isAsBefore: encodeJson(store.load(0)) === before,
        };
      });
      throw new Error('undo');
    }),
  );
  return outcome;
}

const WITHOUT_CHECKSUM = 'UPDATE channels SET checksum = NULL; UPDATE last_commit SET channels = 0;';
const CHANGED_ROW = `UPDATE channels SET row = replace(row, '"openedAtHeight":100', '"openedAtHeight":101');`;

describe('the check of the channels at a start', () => {
  it.each([
    ['a sound channel', 'SELECT 1', []],
    ['a sound row of a version without checksums', WITHOUT_CHECKSUM, []],
    ['a changed row', CHANGED_ROW, [0]],
    ['a changed row without a checksum', WITHOUT_CHECKSUM + CHANGED_ROW, [0]],
    ['an unreadable row without a checksum', `${WITHOUT_CHECKSUM} UPDATE channels SET row = '{'`, [0]],
    ['a flipped bit in the sum, before later commits', 'UPDATE last_commit SET channels = channels + 1', []],
    ['lost HTLCs', 'DELETE FROM htlcs', [0]],
  ])('leaves the true state after %s', (_, sql, repaired) => {
    expect(checkedAfter(sql)).toEqual({ repaired, isAsBefore: true });
  });

  it.each([
    ['UPDATE last_commit SET channels = channels + 3', /missing, or is older/],
    ['UPDATE channels SET ended = 1', /missing, or is older/],
    [`${CHANGED_ROW} DELETE FROM journal WHERE sequence < 4`, /both the row and the journal/],
  ])('refuses the database after %s', (sql, cause) => {
    expect(checkedAfter(sql)).toMatchObject({ code: 'storage_damaged', message: expect.stringMatching(cause) });
  });

  it("refuses another node's channels", () => {
    expect(checkedAfter('SELECT 1', 'carol')).toMatchObject({ code: 'storage_foreign' });
  });
});

describe('a moment of a journal', () => {
  it('has the state before its entry, unless it is the first, and is absent beyond the end', async () => {
    const { store } = benchOf();
    const { length } = store.journalHead(0)!;
    const [first, second, last, beyond] = await Promise.all(
      [0, 1, length - 1, length].map((at) => replayTo(store, 0, at)),
    );
    expect([first?.entry.sequence, first?.previous, beyond]).toEqual([0, undefined, undefined]);
    expect(second?.previous).toEqual(first?.channel.snapshot);
    expect(last?.hash).toEqual(store.journalHead(0)!.hash);
  });

  /** The journal has these events, and a checkpoint at `start`. The replay has this data throughout. */
  async function heightAfter(events: readonly object[], start = 0, data: object = {}) {
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(ChannelReplay.prototype, 'step').mockImplementation(({ entry }) => fake({ entry }));
    vi.spyOn(ChannelReplay.prototype, 'snapshot', 'get').mockReturnValue(fake({}));
    vi.spyOn(ChannelReplay.prototype, 'data', 'get').mockReturnValue(fake({ openedAtHeight: 50, ...data }));
    const entries = events.map((event, sequence) => ({ entry: { event, sequence, transitions: {} } }));
    const journals = fake({
      lastCheckpoint: () => start,
      journalStart: () => 0,
      journal: (_: Fake, from: number, limit: number) => entries.slice(from, from + limit),
    });
    return (await replayTo(journals, 0, events.length - 1))?.blockHeight;
  }
  const idle = (length: number) => Array.from({ length }, () => ({ type: 'connected' }));
  const block = (height: number) => ({ type: 'blockConnected', height });

  it.each([
    [block(200), 200],
    [{ type: 'blockDisconnected', height: 200 }, 199],
    [{ type: 'fundingDepth', blockHeight: 200, depth: 1 }, 200],
    [{ type: 'spliceDepth', blockHeight: 200, depth: 3 }, 202],
    [{ type: 'fundingSpent', blockHeight: 200, depth: 0 }, 120],
  ])('has after %o the block height %i', async (event, height) => {
    expect(await heightAfter([block(120), event, ...idle(25)])).toBe(height);
  });

  it('takes the last height from at most 500 entries before its checkpoint', async () => {
    expect(await heightAfter([block(120), block(121), ...idle(2)], 3)).toBe(121);
    expect(await heightAfter([block(120), ...idle(500)], 500)).toBe(120);
    expect(await heightAfter([block(120), ...idle(501)], 501)).toBe(50);
  });

  it.each([
    [{ confirmation: { blockHeight: 60, depth: 3 } }, 62],
    [{ splices: [{}, { confirmation: { blockHeight: 70, depth: 1 } }] }, 70],
    [{ fundingSpend: { blockHeight: 80 } }, 80],
    [{ outputs: [{ blockHeight: 81 }, { blockHeight: 80, spend: { blockHeight: 90 } }] }, 90],
    [{ openedAtHeight: 0 }, 0],
  ])("otherwise takes the highest block of the channel's data %j", async (data, height) => {
    expect(await heightAfter(idle(1), 0, data)).toBe(height);
  });
});

describe("a channel's path", () => {
  /** Returns the states on the path to an entry, and how many entries were read for it. */
  async function pathTo(search: PathSearch, sequence: number) {
    const { store } = benchOf();
    const moment = (await replayTo(store, 0, sequence))!;
    const reads = vi.spyOn(store, 'journal');
    const states = (await search.of(0, moment))!.map(({ to }) => to.split('.')[2]);
    const numReads = reads.mock.calls.length;
    reads.mockRestore();
    return { states: [...new Set(states)], numReads };
  }

  it('ends with its own entry, and is read from the journal only once', async () => {
    const { store } = benchOf();
    const search = new PathSearch(store, new Waypoints());
    const last = store.journalHead(0)!.length - 1;
    expect((await pathTo(search, last)).states).toEqual(['opening', 'confirming', 'normal']);
    expect(await pathTo(search, last)).toEqual({ states: ['opening', 'confirming', 'normal'], numReads: 0 });
    expect((await pathTo(search, 1)).states).toEqual(['opening']);
    expect((await pathTo(search, 2)).states).toEqual(['opening', 'confirming']);
  });
});
