/**
 * Stores the HTLCs that have left a channel. BOLT 5, "Revoked Transaction Close Handling": if the peer broadcasts a
 * revoked commitment, we must be able to claim its HTLC outputs. We therefore keep the HTLCs of all remote commitments
 * for the lifetime of the channel. Once the journal is pruned, these rows are the only copy, so each has a checksum.
 */
import type { OutputHtlc } from '../../../machines/onchain/output.ts';
import type { Msat, Sat } from '../../../protocols/units.ts';
import { ColumnsChecksum } from '../../common/storage/checksum.ts';
import { InvalidValue } from '../../common/storage/damaged-rows.ts';
import { u64, type Database } from '../../common/storage/database.ts';
import { RowReader } from '../../common/storage/row-reader.ts';

export interface PastHtlcRow {
  readonly channel_index: number;
  readonly id_u64: bigint;
  readonly direction: OutputHtlc['direction'];
  readonly amount_msat: Msat;
  readonly payment_hash: Uint8Array;
  readonly cltv_expiry: number;
  /** The HTLC may have an output in the remote commitments from this number up to `last_commitment`. */
  readonly first_commitment: number;
  readonly last_commitment: number;
}

interface StoredRow extends Omit<PastHtlcRow, 'direction'> {
  readonly position: number;
  /** The direction is read as bytes, since a flipped bit can make it invalid UTF-8. */
  readonly direction_bytes: Uint8Array;
  readonly checksum: number | null;
}

const ROWS_AT_ONCE = 10_000;
const CHECKSUM = new ColumnsChecksum([
  'channel_index',
  'id_u64',
  'direction_bytes',
  'amount_msat',
  'payment_hash',
  'cltv_expiry',
  'first_commitment',
  'last_commitment',
]);

export const pastHtlcRows = new RowReader<StoredRow, PastHtlcRow>({
  table: 'past_htlcs',
  key: ['channel_index', 'position'],
  columns: 'rowid AS position, CAST(direction AS BLOB) AS direction_bytes, *',
  formats: CHECKSUM.formats,
  decode(stored, database) {
    const row = CHECKSUM.verified(database, ['past_htlcs', stored.channel_index, stored.position], stored);
    const direction = new TextDecoder().decode(row.direction_bytes);
    if (direction !== 'offered' && direction !== 'received') throw new InvalidValue('its direction is invalid');
    return { ...row, direction };
  },
});

export const outputHtlcOf = (row: Omit<PastHtlcRow, 'last_commitment'>): OutputHtlc => ({
  direction: row.direction,
  id: row.id_u64,
  amountMsat: row.amount_msat,
  paymentHash: row.payment_hash,
  cltvExpiry: row.cltv_expiry,
});

const SELECT = `SELECT ${pastHtlcRows.columns} FROM past_htlcs`;
const IN_COMMITMENT = 'channel_index = ? AND last_commitment >= ? AND first_commitment <= ?';

export class PastHtlcs {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  add(row: PastHtlcRow): void {
    this.#database.run(
      'INSERT INTO past_htlcs VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)',
      row.channel_index,
      u64(row.id_u64),
      row.direction,
      row.amount_msat,
      row.payment_hash,
      row.cltv_expiry,
      row.first_commitment,
      row.last_commitment,
      CHECKSUM.of({ direction_bytes: new TextEncoder().encode(row.direction), ...row }),
    );
  }

  /** Returns the HTLCs that may have had an output in a remote commitment. `missingSats` are unmatched outputs. */
  of(channelIndex: number, commitmentNumber: number, missingSats: readonly Sat[]): OutputHtlc[] {
    const range = [channelIndex, commitmentNumber, commitmentNumber];
    const isInCommitment = (row: PastHtlcRow): boolean =>
      row.channel_index === channelIndex &&
      row.first_commitment <= commitmentNumber &&
      commitmentNumber <= row.last_commitment;
    const found = pastHtlcRows.all(this.#database, this.#database.all(`${SELECT} WHERE ${IN_COMMITMENT}`, ...range));
    // A flipped bit in the channel's index or in a commitment number hides the row from the query above. The row's amount
    // is then still right, so we also read the other rows that have the value of an output without an HTLC.
    const sql = `${SELECT} WHERE rowid > ? AND amount_msat / 1000 IN (SELECT value FROM json_each(?))
      AND NOT (${IN_COMMITMENT}) ORDER BY rowid LIMIT ${ROWS_AT_ONCE}`;
    for (let after = missingSats.length > 0 ? 0 : undefined; after !== undefined;) {
      const rows: StoredRow[] = this.#database.all(sql, after, `[${missingSats.join()}]`, ...range);
      found.push(...pastHtlcRows.all(this.#database, rows).filter(isInCommitment));
      after = rows[ROWS_AT_ONCE - 1]?.position;
    }
    return found.map(outputHtlcOf);
  }

  /** Adds checksums to the rows of an earlier version with `after < rowid <= upTo`. */
  compact(after: number, upTo: number): void {
    const sql = `${SELECT} WHERE rowid > ? AND rowid <= ? AND checksum IS NULL`;
    for (const row of this.#database.all<StoredRow>(sql, after, upTo)) {
      this.#database.run('UPDATE past_htlcs SET checksum = ? WHERE rowid = ?', CHECKSUM.of(row), row.position);
    }
  }
}
