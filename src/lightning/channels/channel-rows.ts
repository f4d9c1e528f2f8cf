/** Checks and decodes the rows of the tables `channels` and `journal`. */
import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { decodeJson } from '../../../protocols/json.ts';
import type { Msat } from '../../../protocols/units.ts';
import { InvalidValue } from '../../common/storage/damaged-rows.ts';
import { RowReader } from '../../common/storage/row-reader.ts';
import { HtlcStore } from './htlc-store.ts';
import { unpackEntries, type PackedEntries } from './journal-packing.ts';
import { GENESIS, hashState, type ChainedEntry } from './journal.ts';

export interface ChannelRow {
  readonly channel_index: number;
  readonly row: string;
  readonly ended: number;
  readonly checksum: number | null;
}

export interface JournalRow extends PackedEntries {
  readonly channel_index: number;
  readonly sequence: number;
  /** The hash of the entry before this row's first entry, or null if that entry is not stored. */
  readonly previous: Uint8Array | null;
}

/** A row's checksum is the first four bytes of its hash. */
export const checksumOf = (stateHash: Uint8Array): number =>
  new DataView(stateHash.buffer, stateHash.byteOffset).getUint32(0);

/** A row of an earlier version has no checksum. */
export const matchesChecksum = ({ row, checksum }: Pick<ChannelRow, 'row' | 'checksum'>): boolean =>
  checksum === null || checksum === checksumOf(hashState(row));

export const channelRows = new RowReader<ChannelRow, ChannelSnapshot>({
  table: 'channels',
  key: ['channel_index'],
  columns: 'channel_index, row, ended, checksum',
  decode(row, database) {
    if (!matchesChecksum(row)) throw new InvalidValue('it does not match its checksum');
    const htlcs = new HtlcStore(database);
    if (!htlcs.areIntact(row.channel_index, { afterCorrection: row.ended === 1 }))
      throw new InvalidValue('one of its HTLCs does not match its checksum');
    const snapshot = snapshotOf(row, htlcs);
    if (snapshot.data.channelIndex !== row.channel_index) throw new InvalidValue('it has the index of another channel');
    return snapshot;
  },
});

export interface TotalsRow {
  readonly channel_index: number;
  readonly first_local_msat: Msat | null;
  readonly sent_msat: Msat | null;
  readonly received_msat: Msat | null;
}

/** Our initial balance, and the HTLCs that were fulfilled off chain. A channel of an earlier version may lack them. */
export interface ChannelTotals {
  readonly firstLocalMsat: Msat | undefined;
  readonly sentMsat: Msat | undefined;
  readonly receivedMsat: Msat | undefined;
}

export const totalRows = new RowReader<TotalsRow, [number, ChannelTotals]>({
  table: 'channels',
  key: ['channel_index'],
  columns: 'channel_index, first_local_msat, sent_msat, received_msat',
  decode: (row) => [
    row.channel_index,
    {
      firstLocalMsat: row.first_local_msat ?? undefined,
      sentMsat: row.sent_msat ?? undefined,
      receivedMsat: row.received_msat ?? undefined,
    },
  ],
});

export function snapshotOf({ channel_index: index, row }: ChannelRow, htlcs: HtlcStore): ChannelSnapshot {
  const { value, data } = decodeJson(row) as Pick<ChannelSnapshot, 'value' | 'data'>;
  return { value, data, htlcs: htlcs.load(index) };
}

export const journalRows = new RowReader<JournalRow, ChainedEntry[]>({
  table: 'journal',
  key: ['channel_index', 'sequence'],
  columns: `channel_index, sequence, hash, entry, wire, (SELECT hash FROM journal earlier
    WHERE earlier.channel_index = journal.channel_index AND earlier.sequence = journal.sequence - journal.entries) AS previous`,
  decode(row) {
    const entries = unpackEntries(row, row.previous ?? hashBeforeOldest(row));
    if (entries.at(-1)?.entry.sequence !== row.sequence) throw new InvalidValue('it has the number of another entry');
    return entries;
  },
});

/** No row precedes the oldest row of a journal, which begins with the channel's first entry or with a checkpoint. */
function hashBeforeOldest(row: JournalRow): Uint8Array | null {
  const entries = unpackEntries(row);
  const event = entries[0]?.entry.event;
  if (entries.length === row.sequence + 1) return GENESIS;
  return event?.type === 'checkpoint' ? event.previous : null;
}
