/** Copies what can be read of the channels' journals out of a damaged database. */
import { StorageError, type Database, type SqlValue } from '../../common/storage/database.ts';
import { damagedError } from '../../common/storage/errors.ts';
import { hasTable } from '../../common/storage/last-commit.ts';

type Row = Record<string, SqlValue> & { readonly sequence: number };

/**
 * A damaged journal is cut short at the first checkpoint after the damage, as a long one is. `copy` has all other tables
 * already. Throws `StorageError` if no checkpoint follows the damage, since the journal could not be replayed then.
 */
export function copyJournals(database: Database, copy: Database): void {
  for (const { at } of copy.all<{ at: number }>('SELECT channel_index AS at FROM channels')) {
    copy.transaction(() => {
      const from = copyFromEnd(database, copy, at);
      if (from === undefined) return;
      const sql =
        'SELECT sequence FROM journal_checkpoints WHERE channel_index = ? AND sequence >= ? ORDER BY sequence';
      const checkpoint = hasTable(copy, 'journal_checkpoints') ? copy.get<Row>(sql, at, from) : undefined;
      if (checkpoint === undefined)
        throw damagedError(database.path, `the end of the journal of the channel with the index ${at} cannot be read`);
      for (const table of ['journal', 'journal_checkpoints'])
        copy.run(`DELETE FROM ${table} WHERE channel_index = ? AND sequence < ?`, at, checkpoint.sequence);
    });
  }
}

/** Returns the sequence before which a row cannot be read, or undefined if the journal is whole. */
function copyFromEnd(database: Database, copy: Database, channelIndex: number): number | undefined {
  const sql = 'SELECT * FROM journal WHERE channel_index = ? AND sequence < ? ORDER BY sequence DESC LIMIT 1';
  for (let from = Number.MAX_SAFE_INTEGER; ;) {
    let row: Row | undefined;
    try {
      row = database.get<Row>(sql, channelIndex, from);
    } catch (error) {
      if (error instanceof StorageError && error.code === 'storage_damaged') return from;
      throw error;
    }
    if (row === undefined) return undefined;
    // A damaged index may give rows in any order.
    if (!(row.sequence < from)) return from;
    const values = Object.values(row);
    copy.run(`INSERT INTO journal VALUES (${values.map(() => '?').join()})`, ...values);
    from = row.sequence;
  }
}
