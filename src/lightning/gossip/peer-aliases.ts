import type { NodeId } from '../../../protocols/units.ts';
import { StorageError, type Database, type Migration } from '../../common/storage/database.ts';
import { plainRows, type RowReader } from '../../common/storage/row-reader.ts';

export const peerAliasMigrations: readonly Migration[] = [
  {
    name: 'aliases of peers that gossip has forgotten',
    sql: 'CREATE TABLE peer_aliases (node_id TEXT PRIMARY KEY, alias BLOB NOT NULL) STRICT, WITHOUT ROWID;',
  },
];

interface AliasRow {
  readonly node_id: NodeId;
  readonly alias: Uint8Array;
}

const aliasRows: RowReader<AliasRow, AliasRow> = plainRows('peer_aliases', ['node_id']);

export interface PeerAliasesOptions {
  readonly database: Database;
  readonly hasLiveChannel: (nodeId: NodeId) => boolean;
  /** The peers of the stored channels that have ended. */
  readonly formerPeers: Iterable<NodeId>;
  readonly onStorageError: (error: StorageError) => void;
}

/**
 * Keeps the last announced alias of each channel peer, since gossip forgets a node with its last public channel. The
 * alias is written only at that moment, so a peer causes no writes by changing it.
 */
export class PeerAliases {
  readonly #options: PeerAliasesOptions;
  readonly #formerPeers: Set<NodeId>;
  readonly #aliases: Map<NodeId, Uint8Array>;

  constructor(options: PeerAliasesOptions) {
    const { database, formerPeers } = options;
    this.#options = options;
    this.#formerPeers = new Set(formerPeers);
    database.migrate('peer aliases', peerAliasMigrations);
    const rows = aliasRows.all(database, database.all<AliasRow>('SELECT * FROM peer_aliases'));
    this.#aliases = new Map(rows.map(({ node_id: nodeId, alias }) => [nodeId, alias]));
  }

  /** Returns the 32 bytes of the alias that the peer had when gossip last forgot it. */
  get(nodeId: NodeId): Uint8Array | undefined {
    return this.#aliases.get(nodeId);
  }

  channelEnded(nodeId: NodeId): void {
    this.#formerPeers.add(nodeId);
  }

  nodeForgotten(nodeId: NodeId, alias: Uint8Array): void {
    const { database, hasLiveChannel, onStorageError } = this.#options;
    if (!this.#formerPeers.has(nodeId) && !hasLiveChannel(nodeId)) return;
    this.#aliases.set(nodeId, alias);
    try {
      database.run('INSERT OR REPLACE INTO peer_aliases (node_id, alias) VALUES (?, ?)', nodeId, alias);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      onStorageError(error);
    }
  }
}
