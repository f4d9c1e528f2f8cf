import { describe, expect, it } from 'vitest';
import { entryText, GENESIS, hashEntry } from '../../../../src/lightning/channels/journal.ts';
import { ChannelReplay, replayChannel } from '../../../../src/lightning/channels/replay.ts';
import { filled, thrownBy, type Fake } from '../../../harness/fakes.ts';
import { benchWith } from '../../../harness/node/bench.ts';
import { Remote } from '../../../harness/node/remote.ts';

/** Returns the journal of a channel that has received an HTLC, with a checkpoint at its end. */
function journalOf() {
  const bench = benchWith('alice');
  const alice = new Remote(bench);
  alice.reachNormal();
  alice.offer(1);
  alice.send({ type: 'turnEnded' });
  alice.settle();
  const entries: Fake[] = bench.store.journal(0, 0, 100).map(({ entry }) => entry);
  return [...entries, bench.channelOf('alice').takeCheckpoint(entries.at(-1).stateHash, 0).entry];
}

/** Gives the entries valid hashes, as a forger would. */
function chained(entries: Fake[]) {
  let hash: Uint8Array = GENESIS;
  return entries.map((entry) => ({ entry, hash: (hash = hashEntry(hash, entryText(entry))) }));
}

describe('the replay of a journal', () => {
  const journal = journalOf();
  const last = journal.length - 1;
  const placeOf = (name: string) => journal.findIndex(({ event }) => (event.name ?? event.type) === name);
  const [added, signed, ended] = [placeOf('update_add_htlc'), placeOf('commitment_signed'), placeOf('turnEnded')];
  const point = journal[0].event.data.local.fundingPubkey;
  const checkpoint = (change: object) => ({ event: { ...journal[last].event, ...change } });
  const { snapshot, policy } = journal[last].event;

  it('takes the true one, from its start or from a checkpoint, and only at the end of a turn', () => {
    const entries = chained(journal);
    expect(
      [entries, entries.slice(last), entries.slice(0, 1), entries.slice(1)].map((each) => replayChannel(each).ok),
    ).toEqual([true, true, false, false]);
    expect(new ChannelReplay().step(entries[last]!).sent.map(({ type }) => type)).toEqual(['commitment_signed']);
  });

  it('checks hashes unless the journal is trusted', () => {
    const first = { entry: journal[0], hash: filled(1) };
    expect(thrownBy(() => new ChannelReplay().step(first)).message).toContain('no longer matches its hash');
    const trusted = new ChannelReplay({ isTrusted: true });
    trusted.step(first);
    expect(trusted.hash).toEqual(filled(1));
  });

  it.each<Fake[]>([
    ['expected entry', added, { sequence: 99 }],
    ['wire bytes', ended, { wire: filled(1) }],
    ['expected update_fee', added, { event: { type: 'message', name: 'update_fee' } }],
    ['created cannot be entry', ended, { event: journal[0].event }],
    ['a checkpoint cannot be entry 0', 0, { event: journal[last].event }],
    ['points that the replay did not request', added, { points: { 7: point } }],
    ['lacks the point', signed, { points: {} }],
    ['expected the transitions', added, { transitions: { connection: 'offline' } }],
    ['expected 1 signed messages, got 0', signed, { signed: [] }],
    [
      'the recorded revoke_and_ack differs',
      signed,
      { signed: [journal[signed].signed[0].with(2, journal[signed].signed[0][2] ^ 1)] },
    ],
    ['HTLC changes are recorded before the end of a turn', 0, { htlcs: { 'received:0': 'ended' } }],
    ['expected the HTLCs', last - 1, { htlcs: { 'received:9': 'ended' } }],
    ['does not match the replayed state', last - 1, { stateHash: filled(1) }],
    ['does not reference the hash', last, checkpoint({ previous: filled(1) })],
    [
      'expected the checkpoint',
      last,
      checkpoint({ snapshot: { ...snapshot, data: { ...snapshot.data, toLocalMsat: 1n } } }),
    ],
    ['expected the policy', last, checkpoint({ policy: { ...policy, minimumDepth: 99 } })],
    ['expected the points', last, { points: {} }],
    ['expected the transitions', last, { transitions: { connection: 'offline' } }],
    ['exactly our latest signature', last, { signed: [] }],
    ['the checkpoint lacks the hash of its row', last, { stateHash: undefined }],
  ])('stops at a forged entry with valid hashes: %s (%#)', (reason, place, change) => {
    const forged = journal.map((entry, at) => (at === place ? { ...entry, ...change } : entry));
    expect(replayChannel(chained(forged))).toEqual({
      ok: false,
      sequence: place,
      reason: expect.stringContaining(reason),
    });
  });
});
