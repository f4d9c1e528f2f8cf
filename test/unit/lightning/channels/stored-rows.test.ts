// @module-tag long
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import type { HtlcRow } from '../../../../machines/htlc/htlc-table.ts';
import { encodeJson } from '../../../../protocols/json.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { ChannelStore } from '../../../../src/lightning/channels/channel-store.ts';
import { packEntries, unpackEntries } from '../../../../src/lightning/channels/journal-packing.ts';
import { hashEntry, type NewEntry } from '../../../../src/lightning/channels/journal.ts';
import { channelMigrations } from '../../../../src/lightning/channels/schema.ts';

const hash: fc.Arbitrary<Uint8Array> = fc.uint8Array({ minLength: 32, maxLength: 32 });
const runs = ['0'.repeat(65), 'a'.repeat(33), '\u000112\u0001', '\u00025\u0002', '\0'];
const words = fc
  .array(fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('{"$x":"00"}', '{', 'a\nb', '\\', '\ud800', ...runs)))
  .map((parts) => parts.join(''));
const bytes = fc
  .tuple(fc.uint8Array({ size: 'medium' }), fc.nat(80), fc.uint8Array())
  .map(([a, zeros, b]) => Uint8Array.of(...a, ...new Uint8Array(zeros), ...b));
const text = fc.record({ reason: words, signed: fc.array(bytes), wire: bytes }).map((value) => encodeJson(value));
const entries = fc
  .tuple(hash, fc.array(text, { minLength: 1 }))
  .map(([last, texts]) => texts.map((each) => ({ text: each, hash: (last = hashEntry(last, each)) })));
const unpack = (entry: Uint8Array, last: Uint8Array = new Uint8Array()) =>
  unpackEntries({ entry, hash: last, wire: null });

describe('a row of the journal', () => {
  it("gives back the texts that were hashed, whatever a peer's words are", async () => {
    await fc.assert(
      fc.property(entries, (written) => {
        const read = unpack(packEntries(written), written.at(-1)!.hash).map(({ entry, hash }) => ({
          text: encodeJson(entry),
          hash,
        }));
        expect(read).toEqual(written);
      }),
    );
  });

  it('is refused if it is cut off or too long', async () => {
    await fc.assert(
      fc.property(entries, fc.nat(), (written, at) => {
        const packed = packEntries(written);
        expect(() => unpack(packed.subarray(0, at % packed.length))).toThrow();
        expect(() => unpack(Uint8Array.of(...packed, 0))).toThrow();
      }),
    );
  });

  it('is read from any entry to any other', () => {
    const database = openDatabase({ path: ':memory:' });
    const store = new ChannelStore(database);
    database.run("INSERT INTO channels (channel_index, peer, row, ended) VALUES (0, x'', '', 0)");
    const turns = [[2, 3, 4], [5], [6, 7]];
    let last: Uint8Array = new Uint8Array(32);
    const entryAt = (sequence: number): NewEntry => {
      const entry = { sequence, event: { type: 'connected' } } as NewEntry['entry'];
      return { entry, hash: (last = hashEntry(last, encodeJson(entry))), text: encodeJson(entry) };
    };
    for (const turn of turns) store.append(0, turn.map(entryAt));
    expect([store.journalStart(0), store.journalHead(0)?.length]).toEqual([2, 8]);
    for (let from = 0; from < 10; from++) {
      for (let limit = 0; limit < 8; limit++) {
        const expected = turns
          .flat()
          .filter((sequence) => sequence >= from)
          .slice(0, limit);
        expect(store.journal(0, from, limit).map(({ entry }) => entry.sequence)).toEqual(expected);
      }
    }
    // A row's hash also covers the first entry of the next row.
    database.run('UPDATE journal SET hash = zeroblob(32) WHERE sequence = 4');
    expect(() => store.journal(0, 0, 9)).toThrow('journal/0/4 is damaged');
    expect(store.journal(0, 0, 9, true).map(({ entry }) => entry.sequence)).toEqual([6, 7]);
    database.close();
  });
});

it('keeps the HTLCs that an earlier version had in flight', () => {
  const database = openDatabase({ path: ':memory:' });
  database.migrate('channels', channelMigrations.slice(0, 3));
  database.run("INSERT INTO channels (channel_index, peer, row, ended) VALUES (0, x'', '', 0)");
  const removal = { kind: 'fulfilled', paymentPreimage: Uint8Array.of(3) };
  database.run(
    "INSERT INTO htlcs VALUES (0, 'offered:5', 5, 'offered', 900, x'01', 700, x'02', 'RCVD_REMOVE_HTLC', ?, 4)",
    encodeJson(removal),
  );
  const { htlcs } = new ChannelStore(database);
  const output = { direction: 'offered', id: 5n, amountMsat: 900n, paymentHash: Uint8Array.of(1), cltvExpiry: 700 };
  expect(htlcs.load(0)).toEqual([
    { details: { ...output, onionRoutingPacket: Uint8Array.of(2) }, state: 'RCVD_REMOVE_HTLC', removal },
  ]);
  expect([htlcs.past(0, 3), htlcs.past(0, 4)]).toEqual([[], [output]]);
  database.close();
});

it('moves and ends only the HTLCs that changed, in any order and with gaps between their ids', async () => {
  const channel = { channelIndex: 0, remoteCommitmentNumber: 0 } as ChannelData;
  const rows = Array.from({ length: 12 }, (_, id): HtlcRow => {
    const [paymentHash, onionRoutingPacket] = [Uint8Array.of(1), Uint8Array.of(2)];
    const details = { id: BigInt(id), amountMsat: 900n, cltvExpiry: 700, paymentHash, onionRoutingPacket };
    return { details: { direction: 'offered', ...details }, state: 'SENT_ADD_COMMIT', removal: undefined };
  });
  const outcomes = fc.array(fc.boolean(), { minLength: rows.length, maxLength: rows.length });
  await fc.assert(
    fc.property(fc.shuffledSubarray(rows), outcomes, (changed, isEnded) => {
      const database = openDatabase({ path: ':memory:' });
      const { htlcs } = new ChannelStore(database);
      database.run("INSERT INTO channels (channel_index, peer, row, ended) VALUES (0, x'', '', 0)");
      const moved = (row: HtlcRow): HtlcRow | undefined =>
        isEnded[Number(row.details.id)] ? undefined : { ...row, state: 'RCVD_ADD_REVOCATION' };
      htlcs.save(
        channel,
        rows.map((after) => ({ key: '', before: undefined, after })),
      );
      htlcs.save(
        channel,
        changed.map((before) => ({ key: '', before, after: moved(before) })),
      );
      expect(htlcs.load(0)).toEqual(rows.flatMap((row) => (changed.includes(row) ? (moved(row) ?? []) : row)));
      expect(htlcs.past(0, 0)).toHaveLength(rows.length);
      database.close();
    }),
    { numRuns: 40 },
  );
});
