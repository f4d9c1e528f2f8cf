import type { Outpoint } from '../../../machines/onchain/claim.ts';
import { hexOf, txidOf } from '../../../protocols/hex.ts';
import { encodeJson } from '../../../protocols/json.ts';
import { toMsat, type DisplayTxid, type Msat } from '../../../protocols/units.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import { checkedJsonRows, crcOf, type CheckedText } from '../../common/storage/checksum.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { sumForLimit } from '../../common/storage/limit-sum.ts';
import { costSat } from './money.ts';
import { isEnded, type Stream } from './stream.ts';

export const streamMigrations: readonly Migration[] = [
  {
    name: 'stream channels',
    sql: `
          CREATE TABLE streams (
            channel_index INTEGER PRIMARY KEY,
            role TEXT NOT NULL,
            -- The outpoint, as people write it.
            channel TEXT NOT NULL,
            ended INTEGER NOT NULL,
            row TEXT NOT NULL,
            -- What counts against the budget of a token with limits, from the time on at which the coins were locked.
            token INTEGER,
            charge_msat INTEGER NOT NULL,
            created_ms INTEGER NOT NULL,
            UNIQUE (channel, role)
          ) STRICT;
          CREATE INDEX streams_live ON streams (channel_index) WHERE ended = 0;
          CREATE INDEX streams_of_tokens ON streams (token, created_ms) WHERE token IS NOT NULL;
        `,
  },
  {
    name: 'when the costs of a stream channel count',
    sql: `
          -- Of a channel that has ended, charge_msat counts from spent_ms on, and the fee of its refund or sweep from
          -- fee_ms on.
          ALTER TABLE streams ADD COLUMN spent_ms INTEGER;
          ALTER TABLE streams ADD COLUMN fee_msat INTEGER NOT NULL DEFAULT 0;
          ALTER TABLE streams ADD COLUMN fee_ms INTEGER NOT NULL DEFAULT 0;
        `,
  },
  { name: 'checksums of stream channels', sql: 'ALTER TABLE streams ADD COLUMN checksum INTEGER;' },
];

type Role = Stream['role'];

export const streamRows = checkedJsonRows<Stream>('streams', 'channel_index', 'row');
const SELECT = `SELECT ${streamRows.columns} FROM streams`;

/**
 * Stores one row per stream channel. Each payment overwrites the channel's row, so disk usage does not grow with the
 * number of payments. If a node opens a channel to itself, that outpoint has two rows: one as payer and one as payee.
 */
export class StreamStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('streams', streamMigrations);
  }

  /** Returns the stream channels that have not reached a final state, oldest first. */
  live(): Stream[] {
    return this.#read(`${SELECT} WHERE ended = 0 ORDER BY channel_index`);
  }

  /** Returns the stream channels that have reached a final state, newest first. */
  ended(limit: number): Stream[] {
    return this.#read(`${SELECT} WHERE ended = 1 ORDER BY channel_index DESC LIMIT ?`, limit);
  }

  /**
   * Finds stream channels by the txid of their funding, closing, refund or sweep transaction. Searches only the
   * channels that have reached a final state.
   */
  endedWith(txids: readonly DisplayTxid[]): Stream[] {
    return this.#read(
      `WITH wanted AS (SELECT value FROM json_each(?))
       ${SELECT} WHERE ended = 1 AND IIF(NOT json_valid(row), FALSE, row ->> '$.terms.outpoint.txid."$x"' IN wanted
         OR row ->> '$.spend.txid."$x"' IN wanted OR row ->> '$.sweepTxid."$x"' IN wanted)`,
      JSON.stringify(txids.map((txid) => hexOf(txidOf(txid)))),
    );
  }

  /**
   * Returns the stream channels whose outpoint starts with the prefix `beginning`. Channels in a final state come last.
   */
  search(role: Role, beginning: string, limit: number): Stream[] {
    return this.#read(
      // This range matches exactly the outpoints that start with `beginning`, because hex digits and `:` all sort
      // before `g`.
      `${SELECT} WHERE role = ? AND channel >= ? AND channel < ? ORDER BY ended, channel LIMIT ?`,
      role,
      beginning,
      `${beginning}g`,
      limit,
    );
  }

  /** Returns all outgoing stream channels, including those in a final state. */
  known(): { readonly channelIndex: number; readonly funding: Outpoint }[] {
    return this.#read(`${SELECT} WHERE role = 'payer'`).map(({ channelIndex, terms }) => ({
      channelIndex,
      funding: terms.outpoint,
    }));
  }

  /** Returns the indexes of the stream channels whose rows are damaged. */
  damaged(): number[] {
    const rows = this.#database.all<CheckedText & { key_sat: bigint }>(SELECT);
    return rows.flatMap((row) => (streamRows.ifSound(this.#database, row) === undefined ? Number(row.key_sat) : []));
  }

  save(stream: Stream): void {
    const payer = stream.role === 'payer' ? stream : undefined;
    const text = encodeJson(stream);
    this.#database.run(
      `INSERT OR REPLACE INTO streams
         (channel_index, role, channel, ended, row, checksum, token, charge_msat, created_ms, spent_ms, fee_msat, fee_ms)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      stream.channelIndex,
      stream.role,
      outpointKey(stream.terms.outpoint),
      isEnded(stream) ? 1 : 0,
      text,
      crcOf(text),
      payer?.tokenId,
      payer === undefined ? 0n : toMsat(costSat(payer)),
      stream.createdAtMs,
      payer?.spentAtMs,
      toMsat(payer?.returnFee?.feeSat ?? 0n),
      payer?.returnFee?.atMs ?? 0,
    );
  }

  remove({ channelIndex }: Stream): void {
    this.#database.run('DELETE FROM streams WHERE channel_index = ?', channelIndex);
  }

  /**
   * Returns the amount charged to an API token's budget since `sinceMs`, as defined by `chargeOf`. Counts only the
   * token's stream channels that have reached a final state.
   */
  chargedSince(tokenId: number, sinceMs: number): Msat {
    const sum = (column: string, time: string): Msat => {
      const rows = `token = ? AND ended = 1 AND ${time} >= ?`;
      return sumForLimit(this.#database, { table: 'streams', key: 'channel_index', column }, rows, tokenId, sinceMs);
    };
    return sum('charge_msat', 'COALESCE(spent_ms, created_ms)') + sum('fee_msat', 'fee_ms');
  }

  /** Throws `DamagedRowError` if the token has an open stream channel that is not loaded because its row is damaged. */
  expectLoaded(tokenId: number, isLoaded: (channelIndex: number) => boolean): void {
    const sql = 'SELECT channel_index FROM streams WHERE token = ? AND ended = 0';
    for (const { channel_index: index } of this.#database.all<{ channel_index: number }>(sql, tokenId)) {
      const row = isLoaded(index) ? undefined : this.#database.get<never>(`${SELECT} WHERE channel_index = ?`, index);
      if (row !== undefined) streamRows.one(this.#database, row);
    }
  }

  #read(sql: string, ...parameters: readonly (string | number)[]): Stream[] {
    return streamRows.all(this.#database, this.#database.all(sql, ...parameters));
  }
}
