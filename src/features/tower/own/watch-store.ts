import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import type { WatchedChannelData, WatchedChannelState } from '../../../../machines/tower/watched-channel.machine.ts';
import type { WatchedSpend } from '../../../../machines/tower/watched-spend.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { decodeJson, encodeJson } from '../../../../protocols/json.ts';
import type { Txid } from '../../../../protocols/units.ts';
import { watchTerms, type ChannelStanding, type WatchTerms } from '../../../../protocols/watchtower/own-messages.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { lastRowId, type Database, type Migration } from '../../../common/storage/database.ts';

const migrations: readonly Migration[] = [
  {
    name: 'create tables',
    sql: `
      -- The nodes of the tower's owner.
      CREATE TABLE own_nodes (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        invitation_id INTEGER NOT NULL REFERENCES invitations ON DELETE CASCADE,
        node_id BLOB NOT NULL,
        alias TEXT NOT NULL,
        heard_at_ms INTEGER NOT NULL,
        UNIQUE (invitation_id, node_id)
      ) STRICT;

      -- A channel has one row for life. Both of its ends may be nodes of the owner, each with a row of its own.
      CREATE TABLE watched_channels (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        own_node_id INTEGER NOT NULL REFERENCES own_nodes ON DELETE CASCADE,
        funding_txid BLOB NOT NULL,
        funding_index INTEGER NOT NULL,
        state TEXT NOT NULL DEFAULT 'open',
        -- As in the message 'watch'.
        terms BLOB NOT NULL,
        revocations INTEGER NOT NULL DEFAULT 0,
        own_revocations INTEGER NOT NULL DEFAULT 0,
        secrets BLOB NOT NULL DEFAULT x'',
        ending TEXT,
        UNIQUE (funding_txid, funding_index, own_node_id)
      ) STRICT;
      CREATE INDEX watched_channels_by_node ON watched_channels (own_node_id);
      CREATE INDEX watched_channels_ended ON watched_channels (id) WHERE ending IS NOT NULL;
    `,
  },
];

export interface OwnNode {
  readonly id: number;
  readonly invitationId: number;
  readonly nodeId: Uint8Array;
  /** The node named itself so. */
  readonly alias: string;
  readonly heardAtMs: number;
  readonly channels: number;
}

export interface WatchedChannel {
  /** No other channel of this tower ever has this number. */
  readonly id: number;
  readonly ownNodeId: number;
  readonly state: WatchedChannelState;
  readonly data: WatchedChannelData;
}

interface ChannelRow {
  id: number;
  own_node_id: number;
  funding_txid: Uint8Array;
  funding_index: number;
  state: WatchedChannelState;
  terms: Uint8Array;
  revocations: number;
  own_revocations: number;
  secrets: Uint8Array;
  ending: string | null;
}

/** Each funding of a spliced channel has a row. Their terms begin alike, with the obscuring factor and the secret. */
const CHANNEL_KEY = 'substr(terms, 1, 40)';
const NODES = `
  SELECT id, invitation_id AS invitationId, node_id AS nodeId, alias, heard_at_ms AS heardAtMs,
    (SELECT count(DISTINCT ${CHANNEL_KEY}) FROM watched_channels WHERE own_node_id = own_nodes.id) AS channels
  FROM own_nodes`;
const OF_NODE = 'funding_txid = ? AND funding_index = ? AND own_node_id = ?';

/** Holds what the owner's nodes have sent. Nothing of it is kept in memory, so memory does not grow with channels. */
export class WatchStore {
  readonly #database: Database;

  constructor(database: Database) {
    database.migrate('own nodes', migrations);
    // SQLite would leave the keys of deleted rows in the file's free pages.
    database.get('PRAGMA secure_delete = ON');
    this.#database = database;
  }

  nodes(): OwnNode[] {
    return this.#database.all<OwnNode>(`${NODES} ORDER BY id`);
  }

  node(id: number): OwnNode | undefined {
    return this.#database.get<OwnNode>(`${NODES} WHERE id = ?`, id);
  }

  findNode(invitationId: number, nodeId: Uint8Array): OwnNode | undefined {
    return this.#database.get<OwnNode>(`${NODES} WHERE invitation_id = ? AND node_id = ?`, invitationId, nodeId);
  }

  get nodeCount(): number {
    return this.#database.get<{ count: number }>('SELECT count(*) AS count FROM own_nodes')?.count ?? 0;
  }

  get channelCount(): number {
    return this.#database.get<{ count: number }>('SELECT count(*) AS count FROM watched_channels')?.count ?? 0;
  }

  /** Returns the new node's number. */
  addNode(invitationId: number, nodeId: Uint8Array): number {
    const sql = `INSERT INTO own_nodes (invitation_id, node_id, alias, heard_at_ms) VALUES (?, ?, '', 0)`;
    this.#database.run(sql, invitationId, nodeId);
    return lastRowId(this.#database);
  }

  noteHeard(id: number, alias: string, nowMs: number): void {
    this.#database.run('UPDATE own_nodes SET alias = ?, heard_at_ms = ? WHERE id = ?', alias, nowMs, id);
  }

  standing(ownNodeId: number): ChannelStanding[] {
    return this.#database
      .all<ChannelRow>('SELECT * FROM watched_channels WHERE own_node_id = ?', ownNodeId)
      .map((row) => ({
        funding: fundingOf(row),
        revocationBasepoint: secp256k1.publicKey(decode(watchTerms, row.terms).revocationBasepointSecret),
        revocations: row.revocations,
        ownRevocations: row.own_revocations,
        isOpen: row.ending === null,
      }));
  }

  /** Does nothing for a channel that is watched already. */
  watch(ownNodeId: number, { txid, outputIndex }: Outpoint, terms: WatchTerms): void {
    this.#database.run(
      'INSERT OR IGNORE INTO watched_channels (funding_txid, funding_index, own_node_id, terms) VALUES (?, ?, ?, ?)',
      txid,
      outputIndex,
      ownNodeId,
      encode(watchTerms, terms),
    );
  }

  find(ownNodeId: number, { txid, outputIndex }: Outpoint): WatchedChannel | undefined {
    const sql = `SELECT * FROM watched_channels WHERE ${OF_NODE}`;
    const row = this.#database.get<ChannelRow>(sql, txid, outputIndex, ownNodeId);
    return row && channelOf(row);
  }

  get(id: number): WatchedChannel | undefined {
    const row = this.#database.get<ChannelRow>('SELECT * FROM watched_channels WHERE id = ?', id);
    return row && channelOf(row);
  }

  /** Tells whether an output of this transaction is watched for the node. */
  hasFundingIn(ownNodeId: number, txid: Txid): boolean {
    const sql = 'SELECT id FROM watched_channels WHERE funding_txid = ? AND own_node_id = ?';
    return this.#database.get(sql, txid, ownNodeId) !== undefined;
  }

  /** Returns the open channels that have this funding output. */
  fundedBy({ txid, outputIndex }: Outpoint): WatchedChannel[] {
    const sql = 'SELECT * FROM watched_channels WHERE funding_txid = ? AND funding_index = ? AND ending IS NULL';
    return this.#database.all<ChannelRow>(sql, txid, outputIndex).map(channelOf);
  }

  /** Returns the channels whose funding output is spent. */
  ended(): WatchedChannel[] {
    return this.#database.all<ChannelRow>('SELECT * FROM watched_channels WHERE ending IS NOT NULL').map(channelOf);
  }

  saveRevocations(id: number, { count, secrets }: WatchedChannelData['revocations'], ownRevocations: number): void {
    this.#database.run(
      'UPDATE watched_channels SET revocations = ?, secrets = ?, own_revocations = max(own_revocations, ?) WHERE id = ?',
      count,
      secrets,
      ownRevocations,
      id,
    );
  }

  saveEnding(id: number, state: WatchedChannelState, ending: WatchedSpend | undefined): void {
    const sql = 'UPDATE watched_channels SET state = ?, ending = ? WHERE id = ?';
    this.#database.run(sql, state, ending && encodeJson(ending), id);
  }

  remove(id: number): void {
    this.#database.run('DELETE FROM watched_channels WHERE id = ?', id);
  }
}

const fundingOf = (row: ChannelRow): Outpoint => ({ txid: row.funding_txid, outputIndex: row.funding_index });

const channelOf = (row: ChannelRow): WatchedChannel => ({
  id: row.id,
  ownNodeId: row.own_node_id,
  state: row.state,
  data: {
    funding: fundingOf(row),
    terms: decode(watchTerms, row.terms),
    revocations: { count: row.revocations, secrets: row.secrets },
    ending: row.ending === null ? undefined : (decodeJson(row.ending) as WatchedSpend),
  },
});
