import { towerAddressText, type TowerAddress } from '../../../protocols/watchtower/tower-address.ts';
import { readTowerAddress } from '../../common/input/tower-address.ts';
import { lastRowId, type Database, type Migration } from '../../common/storage/database.ts';
import { RowReader } from '../../common/storage/row-reader.ts';

export const towerMigrations: readonly Migration[] = [
  {
    name: 'create tables',
    sql: `
      -- The towers that watch for this node.
      CREATE TABLE towers (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        name TEXT NOT NULL,
        address TEXT NOT NULL,
        is_own INTEGER NOT NULL,
        -- The last check: when it was, how many channels it tried, and why it failed, if it did.
        checked_at_ms INTEGER,
        checked_channels INTEGER,
        check_failure TEXT
      ) STRICT;
    `,
  },
];

export interface TowerRecord {
  readonly id: number;
  readonly name: string;
  readonly address: TowerAddress;
  /** Whether the tower belongs to the node's owner. Only such a tower gets the revocation keys. */
  readonly isOwn: boolean;
}

/** The result of testing whether a tower would punish a breach. */
export interface TowerCheck {
  readonly atMs: number;
  /** The number of channels tested. A channel without a revoked commitment cannot be tested. */
  readonly channels: number;
  /** The reason why the tower failed the test, or undefined if it passed. */
  readonly failure: string | undefined;
}

interface TowerRow {
  id: number;
  name: string;
  address: string;
  is_own: number;
  checked_at_ms: number | null;
  checked_channels: number | null;
  check_failure: string | null;
}

/** Stores the node's towers. Deleting a tower cascades to the rows that reference it. */
export class TowerStore {
  readonly #database: Database;

  constructor(database: Database) {
    database.migrate('towers', towerMigrations);
    this.#database = database;
  }

  all(): TowerRecord[] {
    return towerRows.all(this.#database, this.#database.all('SELECT * FROM towers ORDER BY id'));
  }

  add(tower: Omit<TowerRecord, 'id'>): TowerRecord {
    const sql = 'INSERT INTO towers (name, address, is_own) VALUES (?, ?, ?)';
    this.#database.run(sql, tower.name, towerAddressText(tower.address), Number(tower.isOwn));
    return { ...tower, id: lastRowId(this.#database) };
  }

  move(id: number, address: TowerAddress): void {
    this.#database.run('UPDATE towers SET address = ? WHERE id = ?', towerAddressText(address), id);
  }

  remove(id: number): void {
    this.#database.run('DELETE FROM towers WHERE id = ?', id);
  }

  lastCheck(id: number): TowerCheck | undefined {
    const row = this.#database.get<TowerRow>('SELECT * FROM towers WHERE id = ?', id);
    if (row === undefined || row.checked_at_ms === null) return undefined;
    return { atMs: row.checked_at_ms, channels: row.checked_channels ?? 0, failure: row.check_failure ?? undefined };
  }

  saveCheck(id: number, { atMs, channels, failure }: TowerCheck): void {
    const sql = 'UPDATE towers SET checked_at_ms = ?, checked_channels = ?, check_failure = ? WHERE id = ?';
    this.#database.run(sql, atMs, channels, failure, id);
  }
}

export const towerRows = new RowReader<TowerRow, TowerRecord>({
  table: 'towers',
  key: ['id'],
  decode: ({ id, name, address, is_own }) => ({ id, name, address: readTowerAddress(address), isOwn: is_own === 1 }),
});
