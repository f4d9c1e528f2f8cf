/**
 * Keeps a node's log in PostgreSQL. Each write is one statement that commits by itself, and names in its condition what
 * it expects of the head. So no transaction stays open, and no lock outlives a connection.
 */
import {
  LogError,
  type Append,
  type Claim,
  type Head,
  type LogStore,
  type LogView,
  type Rollback,
  type Snapshot,
} from '../../features/failover/log-store.ts';
import { HASH_BYTES } from '../../features/failover/record.ts';
import { codeOf, PostgresConnection } from './connection.ts';
import { unsafeReason } from './server-safety.ts';

/** Statements that move megabytes may take this long. Others may take as long as the lease. */
export const BULK_TIMEOUT_MS = 30_000;
const MAX_READ_BYTES = 4 * 1_024 * 1_024;
const UNDEFINED_TABLE = '42P01';

/**
 * Each write has this condition, which is always true. A commit that waits for the replica keeps its locks, so repeated
 * writes would pile up behind it without the timeout. And a server's setting must not hide the warning of a cancelled
 * wait. Both settings end with the statement.
 */
export const CAREFULLY = `set_config('lock_timeout', '500', true) || set_config('client_min_messages', 'warning', true) <> ''`;
/** A promotion begins a new timeline, and a restored dump has new tables. */
const HISTORY = `CASE WHEN NOT pg_is_in_recovery() THEN left(pg_walfile_name(pg_current_wal_lsn()), 8) END
  || ' ' || to_regclass('runnel_heads')::oid`;
/** Two new servers that are filled from a dump differ only in this. Every user may read it, unless that was revoked. */
const SYSTEM = `' ' || (pg_control_system()).system_identifier`;
const MAY_READ_SYSTEM = `SELECT has_function_privilege('pg_control_system()', 'EXECUTE') AS may`;

const HEAD = `(SELECT json_build_object(
    'format', format, 'epoch', epoch, 'beat', beat, 'lease', lease, 'writer', writer, 'leader', leader,
    'tip', json_build_object('position', position, 'hash', hash),
    'acknowledged', json_build_object('position', acknowledged_position, 'hash', acknowledged_hash),
    'isDoubted', is_doubted, 'snapshot', snapshot - 'rollback', 'rollback', snapshot->'rollback',
    'bytesSinceSnapshot', bytes_since_snapshot
  ) FROM runnel_heads WHERE node = $1)`;
const STANDBYS = `(SELECT json_agg(json_build_object('id', id, 'name', name, 'position', position) ORDER BY name)
  FROM runnel_standbys WHERE node = $1 AND seen > now() - interval '5 seconds')`;

interface ViewRow {
  readonly head?: (Head & { readonly format: number }) | null;
  readonly standbys?: LogView['standbys'] | null;
  readonly history: string | null;
  readonly started: string;
  readonly unsafe: string | null;
}

export interface PostgresLogOptions {
  readonly url: string;
  /** Names the log among those of other nodes in the same database. */
  readonly node: string;
  readonly leaseMs: number;
  /** The owner declares that the server's storage survives the loss of its machine. */
  readonly replicatedStorage: boolean;
}

export class PostgresLog implements LogStore {
  readonly #connection: PostgresConnection;
  readonly #node: string;
  readonly #timeoutMs: number;
  readonly #unsafe: string;
  readonly #check: string | undefined;
  #historySql: string | undefined;

  /** Connects only when it is used. Throws `LogError` for a URL that cannot be read. */
  constructor({ url, node, leaseMs, replicatedStorage }: PostgresLogOptions) {
    this.#connection = new PostgresConnection(url);
    this.#node = node;
    this.#timeoutMs = leaseMs;
    this.#unsafe = unsafeReason(replicatedStorage);
    this.#check = replicatedStorage ? undefined : `SELECT ${this.#unsafe} AS reason`;
  }

  get place(): string {
    return this.#connection.place;
  }

  async look(): Promise<LogView> {
    const server = `${await this.#history()} AS history, pg_postmaster_start_time()::text AS started, ${this.#unsafe} AS unsafe`;
    const [row] =
      (await this.#query<ViewRow>(`SELECT ${server}, ${HEAD} AS head, ${STANDBYS} AS standbys`).catch(unlessEmpty)) ??
      (await this.#query<ViewRow>(`SELECT ${server}, $1::text`));
    const { head, standbys, history, started, unsafe } = row as ViewRow;
    if (head && head.format !== LOG_FORMAT && !(head.format === ROLLED_BACK_FORMAT && head.rollback))
      throw new LogError('postgres_refused', 'a newer version of Runnel has written the log: upgrade this machine');
    return {
      head: head ?? undefined,
      standbys: standbys ?? [],
      history: history ?? '',
      run: `${history} ${started}`,
      unsafe: unsafe === null ? undefined : this.#connection.unsafe(unsafe).message,
    };
  }

  /** Tells whether the database holds the log of any node. */
  async hasLogs(): Promise<boolean> {
    return ((await this.#query('SELECT $1::text FROM runnel_heads LIMIT 1').catch(unlessEmpty)) ?? []).length > 0;
  }

  async claim({ seen, history, writer, leader, lease, isDoubted }: Claim): Promise<boolean> {
    const rows = await this.#commit(
      `UPDATE runnel_heads SET epoch = epoch + 1, beat = beat + 1, writer = $6, leader = $7, lease = $8, is_doubted = $9,
         format = ${LOG_FORMAT}, snapshot = snapshot - 'rollback'
       WHERE node = $1 AND epoch = $2 AND beat = $3 AND hash = $4 AND ${await this.#history()} = $5 AND ${this.#isSafe}
       RETURNING 1`,
      [seen.epoch, seen.beat, seen.tip.hash, history, writer, leader, lease, isDoubted],
    );
    return rows.length === 1;
  }

  async noteRollback({ epoch, writer }: Head, rollback: Rollback): Promise<boolean> {
    const rows = await this.#query(
      `UPDATE runnel_heads SET epoch = epoch + 1, format = ${ROLLED_BACK_FORMAT}, snapshot = snapshot || $4::jsonb
       WHERE node = $1 AND epoch = $2 AND writer = $3 AND ${CAREFULLY} RETURNING 1`,
      [epoch, writer, JSON.stringify({ rollback })],
    );
    return rows.length === 1;
  }

  async append({
    epoch,
    writer,
    history,
    after,
    tip,
    acknowledged,
    lease,
    isDoubted,
    records,
  }: Append): Promise<boolean> {
    // One parameter holds all records, since `pg` would write a list of them in hex.
    let end = 1;
    const lengths = records.map(({ length }) => length);
    const starts = lengths.map((length) => (end += length) - length);
    const rows = await this.#commit(
      `WITH moved AS (
         UPDATE runnel_heads SET beat = beat + 1, position = $7, hash = $8, acknowledged_position = $9,
           acknowledged_hash = $10, lease = $11, is_doubted = $12,
           bytes_since_snapshot = bytes_since_snapshot + length($13::bytea)
         WHERE node = $1 AND epoch = $2 AND writer = $3 AND ${await this.#history()} = $4 AND position = $5 AND hash = $6
           AND ${this.#isSafe}
         RETURNING 1
       ), added AS (
         INSERT INTO runnel_records SELECT $1, $5 + number, substring($13 FROM start FOR size)
         FROM moved, unnest($14::integer[], $15::integer[]) WITH ORDINALITY AS part (start, size, number)
       )
       SELECT * FROM moved`,
      // oxfmt-ignore
      [
        epoch, writer, history, after.position, after.hash, tip.position, tip.hash, acknowledged.position,
        acknowledged.hash, lease, isDoubted, Buffer.concat(records), starts, lengths,
      ],
    );
    return rows.length === 1;
  }

  async recordsAfter(position: number): Promise<Uint8Array[]> {
    const rows = await this.#query<{ record: Buffer }>(
      `SELECT record FROM (
         SELECT position, record, sum(length(record)) OVER (ORDER BY position) - length(record) AS before
         FROM runnel_records WHERE node = $1 AND position > $2 AND position <= $2 + 500
       ) AS next WHERE before < ${MAX_READ_BYTES} ORDER BY position`,
      [position],
      BULK_TIMEOUT_MS,
    );
    return rows.map(({ record }) => record);
  }

  async hashAt(position: number): Promise<string | undefined> {
    const [row] = await this.#query<{ hash: string }>(
      `SELECT encode(substring(record FROM length(record) - ${HASH_BYTES - 1}), 'hex') AS hash
       FROM runnel_records WHERE node = $1 AND position = $2
       UNION SELECT snapshot->>'hash' FROM runnel_heads WHERE node = $1 AND (snapshot->'position')::bigint = $2`,
      [position],
    );
    return row?.hash;
  }

  async putChunk(snapshotId: string, index: number, chunk: Uint8Array): Promise<void> {
    const sql = `INSERT INTO runnel_chunks SELECT $1, $2, $3, $4 WHERE ${CAREFULLY}`;
    const put = (): Promise<unknown> => this.#query(sql, [snapshotId, index, Buffer.from(chunk)], BULK_TIMEOUT_MS);
    // A log begins with a chunk, so only this statement meets a database without the tables.
    if ((await put().catch(unlessEmpty)) !== undefined) return;
    await this.#connection.query(LOG_SCHEMA, [], BULK_TIMEOUT_MS);
    await put();
  }

  async chunk(snapshotId: string, index: number): Promise<Uint8Array | undefined> {
    const sql = 'SELECT chunk FROM runnel_chunks WHERE node = $1 AND snapshot = $2 AND index = $3';
    return (await this.#query<{ chunk: Buffer }>(sql, [snapshotId, index], BULK_TIMEOUT_MS))[0]?.chunk;
  }

  async publish(snapshot: Snapshot, epoch: number): Promise<boolean> {
    const [row] = await this.#query<{ former: string }>(
      `UPDATE runnel_heads SET snapshot = $3, bytes_since_snapshot = 0 WHERE node = $1 AND epoch = $2 AND ${CAREFULLY}
       RETURNING (SELECT snapshot->>'position' FROM runnel_heads WHERE node = $1) AS former`,
      [epoch, JSON.stringify(snapshot)],
    );
    // The records since the former snapshot stay, so that a standby that lags a little can go on.
    if (row !== undefined) await this.#prune(snapshot, epoch, Number(row.former));
    return row !== undefined;
  }

  async begin(...[{ snapshot, writer, leader, isDoubted }, replaced]: Parameters<LogStore['begin']>): Promise<boolean> {
    const epoch = (replaced?.epoch ?? -1) + 1;
    const rows = await this.#commit(
      `WITH begun AS (
         INSERT INTO runnel_heads AS head
         SELECT $1, ${LOG_FORMAT}, $2, 0, 'free', $4, $5, $6, $7, $6, $7, $8, $9, 0 WHERE ${this.#isSafe}
         ON CONFLICT (node) DO UPDATE SET (epoch, lease, writer, leader, position, hash, acknowledged_position,
           acknowledged_hash, is_doubted, snapshot, bytes_since_snapshot, format)
           = ($2, 'free', $4, $5, $6, $7, $6, $7, $8, $9, 0, ${LOG_FORMAT})
         WHERE head.epoch = $2::bigint - 1 AND head.beat = $3
         RETURNING 1
       ), emptied AS (DELETE FROM runnel_records WHERE node = $1 AND EXISTS (SELECT FROM begun))
       SELECT * FROM begun`,
      [epoch, replaced?.beat, writer, leader, snapshot.position, snapshot.hash, isDoubted, JSON.stringify(snapshot)],
      BULK_TIMEOUT_MS,
    );
    if (rows.length === 1) await this.#prune(snapshot, epoch, 0);
    return rows.length === 1;
  }

  async report({ id, name, position }: Parameters<LogStore['report']>[0]): Promise<void> {
    if (position === undefined) {
      await this.#query(`DELETE FROM runnel_standbys WHERE node = $1 AND id = $2 AND ${CAREFULLY}`, [id]);
      return;
    }
    await this.#query(
      `INSERT INTO runnel_standbys SELECT $1, $2, $3, $4, now() WHERE ${CAREFULLY}
       ON CONFLICT (node, id) DO UPDATE SET position = $4, seen = now()`,
      [id, name, position],
    );
  }

  close(): void {
    this.#connection.close();
  }

  get #isSafe(): string {
    return `${this.#unsafe} IS NULL AND ${CAREFULLY}`;
  }

  /** Returns the expression in SQL for the server's history. */
  async #history(): Promise<string> {
    if (this.#historySql !== undefined) return this.#historySql;
    const [row] = await this.#connection.query<{ may: boolean }>(MAY_READ_SYSTEM, [], this.#timeoutMs);
    return (this.#historySql = row?.may === true ? `${HISTORY} || ${SYSTEM}` : HISTORY);
  }

  /**
   * Runs a write on which the node will rely, and judges the settings again afterwards. If `synchronous_standby_names`
   * is emptied while a commit waits for the replica, PostgreSQL reports success without a warning.
   */
  #commit(sql: string, values: readonly unknown[], timeoutMs = this.#timeoutMs): Promise<object[]> {
    return this.#connection.query(sql, [this.#node, ...values], timeoutMs, this.#check);
  }

  /** This is a statement of its own, since appends would wait for it if it locked the head. */
  async #prune({ id }: Snapshot, epoch: number, beforePosition: number): Promise<void> {
    const leads = `EXISTS (SELECT FROM runnel_heads WHERE node = $1 AND epoch = $3 AND snapshot->>'id' = $2) AND ${CAREFULLY}`;
    await this.#query(
      `WITH chunks AS (DELETE FROM runnel_chunks WHERE node = $1 AND snapshot <> $2 AND ${leads}),
         standbys AS (DELETE FROM runnel_standbys WHERE node = $1 AND seen < now() - interval '1 hour' AND ${leads})
       DELETE FROM runnel_records WHERE node = $1 AND position < $4 AND ${leads}`,
      [id, epoch, beforePosition],
      10 * BULK_TIMEOUT_MS,
    );
  }

  /** The node is the first parameter of each statement. */
  #query<Row extends object>(
    sql: string,
    values: readonly unknown[] = [],
    timeoutMs = this.#timeoutMs,
  ): Promise<Row[]> {
    return this.#connection.query<Row>(sql, [this.#node, ...values], timeoutMs);
  }
}

export function unlessEmpty(error: unknown): undefined {
  if (error instanceof LogError && codeOf(error.cause) === UNDEFINED_TABLE) return undefined;
  throw error;
}

/** A later version of Runnel that changes the tables or the records raises this number. */
const LOG_FORMAT = 1;
/**
 * A head has this format while the key `rollback` of its column `snapshot` is set. Versions that do not know the key
 * refuse the format, so they do not lead from such a log either.
 */
const ROLLED_BACK_FORMAT = 2;

/** The lock keeps two first starts apart. Records and chunks are encrypted, so compressing them would only cost time. */
const LOG_SCHEMA = `
  SELECT pg_advisory_xact_lock(hashtext('runnel_heads'));
  CREATE TABLE IF NOT EXISTS runnel_heads (
    node text PRIMARY KEY, format integer NOT NULL, epoch bigint NOT NULL, beat bigint NOT NULL, lease text NOT NULL,
    writer text NOT NULL, leader text NOT NULL, position bigint NOT NULL, hash text NOT NULL,
    acknowledged_position bigint NOT NULL, acknowledged_hash text NOT NULL, is_doubted boolean NOT NULL,
    snapshot jsonb NOT NULL, bytes_since_snapshot bigint NOT NULL
  );
  CREATE TABLE IF NOT EXISTS runnel_records (
    node text, position bigint, record bytea NOT NULL, PRIMARY KEY (node, position)
  );
  CREATE TABLE IF NOT EXISTS runnel_chunks (
    node text, snapshot text, index integer, chunk bytea NOT NULL, PRIMARY KEY (node, snapshot, index)
  );
  CREATE TABLE IF NOT EXISTS runnel_standbys (
    node text, id text, name text NOT NULL, position bigint NOT NULL, seen timestamptz NOT NULL, PRIMARY KEY (node, id)
  );
  ALTER TABLE runnel_records ALTER record SET STORAGE EXTERNAL;
  ALTER TABLE runnel_chunks ALTER chunk SET STORAGE EXTERNAL;`;
