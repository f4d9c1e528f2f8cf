import { afterAll, describe, expect, it } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { ChannelStore, mustLoad } from '../../../../src/lightning/channels/channel-store.ts';
import { packEntries, placesWith, unpackEntries } from '../../../../src/lightning/channels/journal-packing.ts';
import { entryText, GENESIS, hashEntry } from '../../../../src/lightning/channels/journal.ts';
import { fake, filled, thrownBy, type Fake } from '../../../harness/fakes.ts';

const database = openDatabase({ path: ':memory:' });
const store = new ChannelStore(database);
afterAll(() => database.close());

/** The peer's dust limit is 546 sat. */
function newChannel(checksum = 0): Fake {
  const data = {
    channelIndex: next++,
    remoteNodeId: filled(2, 33),
    toLocalMsat: 5n,
    remoteCommitmentNumber: 3,
    remote: { dustLimitSatoshis: 546n },
  };
  store.save(fake(data), '{}', Uint8Array.of(0, 0, 0, checksum), false);
  return data;
}
let next = 0;

function entriesOf(types: readonly string[], first = 0): Fake[] {
  let hash: Uint8Array = GENESIS;
  return types.map((type, at) => {
    const entry = fake({ event: { type, bytes: filled(first + at + 1) }, sequence: first + at });
    const text = entryText(entry);
    return { entry, text, hash: (hash = hashEntry(hash, text)) };
  });
}

describe('the channel store', () => {
  it('keeps the sum of the checksums of live channels, and the first balance', () => {
    const before = store.liveRows().checksumSum ?? 0;
    const added = () => (store.liveRows().checksumSum ?? 0) - before;
    const [ending, forgotten] = [newChannel(1), newChannel(10)];
    expect(added()).toBe(11);
    store.save({ ...ending, toLocalMsat: 6n }, '{}', Uint8Array.of(0, 0, 0, 2), true);
    expect([added(), store.indexes('ended'), store.firstLocalMsat(ending.channelIndex)]).toEqual([
      10,
      [ending.channelIndex],
      5n,
    ]);
    store.forget(forgotten.channelIndex);
    expect(added()).toBe(0);
    expect(thrownBy(() => mustLoad(store, forgotten.channelIndex))?.code).toBe('storage_damaged');
  });

  it("finds a journal's entries by their bytes, and counts them", () => {
    const [{ channelIndex }, before] = [newChannel(), store.journalEntries()];
    store.append(channelIndex, []);
    store.append(channelIndex, entriesOf(['a', 'b', 'c']));
    expect([1, 3, 9].map((byte) => store.mentions(channelIndex, filled(byte), 0, 3))).toEqual([[0], [2], []]);
    expect([store.journalEntries() - before, store.journalHead(channelIndex)]).toMatchObject([
      3,
      { length: 3, checkpoint: undefined },
    ]);
  });

  it('prunes a journal by at most 8 checkpoints at once, and keeps as many entries as it is told', () => {
    const { channelIndex } = newChannel();
    for (let at = 0; at < 12; at++) store.append(channelIndex, entriesOf([at === 0 ? 'created' : 'checkpoint'], at));
    const starts = [12, 2, 2, 2].map((keep) => {
      store.pruneJournal(channelIndex, keep);
      return store.journalStart(channelIndex);
    });
    expect([starts, store.lastCheckpoint(channelIndex, 9), store.nextCheckpoint(channelIndex, 10)]).toEqual([
      [0, 8, 10, 10],
      undefined,
      11,
    ]);
  });

  it.each([
    ['the first entry', 0, { type: 'created' }, GENESIS],
    ['the checkpoint that begins a pruned journal', 7, { type: 'checkpoint', previous: filled(9) }, filled(9)],
  ])('compares %s with its hash', (_, sequence, event, previous) => {
    const entry = fake({ event, sequence, time: 1 });
    const hash = hashEntry(previous, entryText(entry));
    const read = (time: number) => {
      const { channelIndex } = newChannel();
      store.append(channelIndex, [{ entry, hash, text: entryText({ ...entry, time }) }]);
      return store.journal(channelIndex, 0, 1);
    };
    expect(read(1)).toHaveLength(1);
    expect(() => read(3)).toThrow('it does not match its hash');
  });

  it('reads the rows of earlier versions, and takes an unknown format or extra bytes for damage', () => {
    const [{ text, hash }] = entriesOf(['message']);
    const old = { hash, entry: text, wire: Uint8Array.of(0xab, 0xcd) };
    expect([unpackEntries(old), placesWith(old, 'abcd'), placesWith(old, 'dcba')]).toMatchObject([
      [{ hash, entry: { wire: old.wire } }],
      [0],
      [],
    ]);
    const packed = packEntries([{ text, hash }]);
    for (const entry of [Uint8Array.of(4, ...packed.slice(1)), Uint8Array.of(...packed, 0)])
      expect(() => unpackEntries({ hash, entry, wire: null })).toThrow();
  });
});

describe('the stored HTLCs', () => {
  const rowOf = (id: number, amountMsat: bigint, state = 'SENT_ADD_ACK_REVOCATION', details: object = {}): Fake => ({
    state,
    details: {
      direction: 'offered',
      id: BigInt(id),
      amountMsat,
      paymentHash: filled(1),
      cltvExpiry: 700,
      onionRoutingPacket: filled(2),
      ...details,
    },
  });

  it('are remembered for a penalty only if they were signed and had an output, for the commitments that had them', () => {
    const channel = newChannel();
    const rows = [rowOf(0, 546_000n), rowOf(1, 545_999n), rowOf(2, 546_000n, 'SENT_ADD_HTLC')];
    store.htlcs.save(
      channel,
      rows.map((after) => fake({ after })),
    );
    store.htlcs.save(
      { ...channel, remoteCommitmentNumber: 5 },
      rows.map((before) => fake({ before })),
    );
    const past = [2, 3, 5, 6].map((number) => store.htlcs.past(channel.channelIndex, number).map(({ id }) => id));
    expect([past, store.htlcs.load(channel.channelIndex)]).toEqual([[[], [0n], [0n], []], []]);
  });

  it('come back with their last removal, and after a repair count for every commitment', () => {
    const channel = newChannel();
    const attribution = filled(3);
    let before = rowOf(0, 546_000n, undefined, { pathKey: filled(4, 33), extraFeeMsat: 0n });
    store.htlcs.save(channel, [fake({ after: before })]);
    for (const removal of [
      { kind: 'failed', reason: filled(5), attribution },
      undefined,
      { kind: 'malformed', failureCode: 1 },
      { kind: 'failed', reason: filled(5) },
      { kind: 'fulfilled', paymentPreimage: filled(6), attribution },
    ]) {
      const after = { ...before, removal };
      store.htlcs.save(channel, [fake({ before, after })]);
      expect(store.htlcs.load(channel.channelIndex)).toEqual([(before = after)]);
    }
    store.htlcs.replace(channel, [before]);
    expect([store.htlcs.load(channel.channelIndex), store.htlcs.past(channel.channelIndex, 0).length]).toEqual([
      [before],
      1,
    ]);
  });
});
