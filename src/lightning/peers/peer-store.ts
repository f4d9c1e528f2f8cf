import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Database, Migration } from '../../common/storage/database.ts';

export const peerMigrations: readonly Migration[] = [
  {
    name: 'addresses',
    sql: 'CREATE TABLE peers (node_id BLOB PRIMARY KEY, address TEXT NOT NULL) STRICT, WITHOUT ROWID;',
  },
  {
    name: 'said addresses',
    sql: 'CREATE TABLE peers_said (node_id BLOB PRIMARY KEY, address TEXT NOT NULL) STRICT, WITHOUT ROWID;',
  },
  { name: 'named peers', sql: 'CREATE TABLE peers_named (node_id BLOB PRIMARY KEY) STRICT, WITHOUT ROWID;' },
];

type Table = 'peers' | 'peers_said';

/**
 * Stores where peers were last reached and which address they gave for themselves, so that channels find them after a
 * restart. It also stores which peers the user has named.
 */
export class PeerStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('peers', peerMigrations);
  }

  /** Returns the address at which this node last reached the peer. */
  address(nodeId: NodeId): string | undefined {
    return this.#read('peers', nodeId);
  }

  saveAddress(nodeId: NodeId, address: string): void {
    this.#write('peers', nodeId, address);
  }

  /** Returns the address that the peer gave for itself. */
  saidAddress(nodeId: NodeId): string | undefined {
    return this.#read('peers_said', nodeId);
  }

  saveSaidAddress(nodeId: NodeId, address: string): void {
    this.#write('peers_said', nodeId, address);
  }

  forgetSaidAddress(nodeId: NodeId): void {
    this.#database.run('DELETE FROM peers_said WHERE node_id = ?', bytesOf(nodeId));
  }

  /** Returns the peers that the user has connected to, and has not disconnected since. */
  named(): NodeId[] {
    return this.#database
      .all<{ node_id: Uint8Array }>('SELECT node_id FROM peers_named ORDER BY node_id')
      .map((row) => hexOf(row.node_id));
  }

  saveNamed(nodeId: NodeId): void {
    this.#database.run('INSERT INTO peers_named (node_id) VALUES (?) ON CONFLICT DO NOTHING', bytesOf(nodeId));
  }

  forgetNamed(nodeId: NodeId): void {
    this.#database.run('DELETE FROM peers_named WHERE node_id = ?', bytesOf(nodeId));
  }

  #read(table: Table, nodeId: NodeId): string | undefined {
    return this.#database.get<{ address: string }>(`SELECT address FROM ${table} WHERE node_id = ?`, bytesOf(nodeId))
      ?.address;
  }

  #write(table: Table, nodeId: NodeId, address: string): void {
    this.#database.run(
      `INSERT INTO ${table} (node_id, address) VALUES (?, ?) ON CONFLICT (node_id) DO UPDATE SET address = excluded.address`,
      bytesOf(nodeId),
      address,
    );
  }
}
