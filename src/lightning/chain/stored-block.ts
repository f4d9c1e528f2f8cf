/**
 * Stores a position in the chain, in a table of at most one row. The row has a checksum, because the chain backend would
 * not know a block with a damaged hash, and the node could not go on.
 */
import type { BlockRef } from '../../bitcoin/chain/chain.ts';
import { checkedText, ColumnsChecksum, type CheckedText } from '../../common/storage/checksum.ts';
import type { Database } from '../../common/storage/database.ts';
import { RowReader } from '../../common/storage/row-reader.ts';

export const BLOCK_TABLES = ['chain_tip', 'partial_block'] as const;
type Table = (typeof BLOCK_TABLES)[number];

const CHECKSUM = new ColumnsChecksum(['height', 'bytes']);

export const blockRows = (table: Table): RowReader<CheckedText & { readonly height: number }, BlockRef> =>
  new RowReader<CheckedText & { readonly height: number }, BlockRef>({
    table,
    key: [],
    columns: `height, ${checkedText('hash')}`,
    formats: CHECKSUM.formats,
    decode(row, database) {
      const { height, bytes } = CHECKSUM.verified(database, [table], row);
      return { height, hash: new TextDecoder().decode(bytes) };
    },
  });

/** Throws `DamagedRowError` if the row is damaged, since the node could miss a block without it. */
export function loadBlock(database: Database, table: Table): BlockRef | undefined {
  const reader = blockRows(table);
  const row = database.get<CheckedText & { height: number }>(`SELECT ${reader.columns} FROM ${table}`);
  return row && reader.one(database, row);
}

export function saveBlock(database: Database, table: Table, block: BlockRef | undefined): void {
  database.run(`DELETE FROM ${table}`);
  if (block === undefined) return;
  const { height, hash } = block;
  const checksum = CHECKSUM.of({ height, bytes: new TextEncoder().encode(hash) });
  database.run(`INSERT INTO ${table} (rowid, height, hash, checksum) VALUES (0, ?, ?, ?)`, height, hash, checksum);
}
