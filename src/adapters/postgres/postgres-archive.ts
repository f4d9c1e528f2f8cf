/**
 * Keeps the encrypted parts of a node's archive in PostgreSQL, beside its log. Unlike the log, this table is never
 * pruned. Writing a part twice is harmless, so any machine may write, and no write needs the lease.
 */
import { PostgresConnection } from './connection.ts';
import { BULK_TIMEOUT_MS, CAREFULLY, unlessEmpty, type PostgresLogOptions } from './postgres-log.ts';
import { unsafeReason } from './server-safety.ts';

/** The first part creates the table, so a database of an earlier version needs no upgrade. */
const SCHEMA = `
  SELECT pg_advisory_xact_lock(hashtext('runnel_archive'));
  CREATE TABLE IF NOT EXISTS runnel_archive (
    node text, month text, id text, added timestamptz NOT NULL, part bytea NOT NULL, PRIMARY KEY (node, month, id)
  );
  ALTER TABLE runnel_archive ALTER part SET STORAGE EXTERNAL;`;

export class PostgresArchive {
  readonly #connection: PostgresConnection;
  readonly #node: string;
  readonly #check: string;

  constructor({ url, node, replicatedStorage }: Omit<PostgresLogOptions, 'leaseMs'>) {
    this.#connection = new PostgresConnection(url);
    this.#node = node;
    this.#check = `SELECT ${unsafeReason(replicatedStorage)} AS reason`;
  }

  /** Returns a fingerprint for each month, which changes whenever the month gains or loses a part. */
  async months(): Promise<Map<string, string>> {
    // Most nodes have no archive, and a failing query would fill the server's log.
    const [table] = await this.#query<{ name: string | null }>(
      `SELECT $1::text, to_regclass('runnel_archive') AS name`,
    );
    if (!table?.name) return new Map();
    const rows = await this.#query<{ month: string; fingerprint: string }>(
      `SELECT month, count(*) || ' ' || sum(hashtext(id)) AS fingerprint FROM runnel_archive WHERE node = $1 GROUP BY month`,
    );
    return new Map(rows.map(({ month, fingerprint }) => [month, fingerprint]));
  }

  /** Returns the ids of a month's parts, oldest first. */
  async ids(month: string): Promise<string[]> {
    const sql = 'SELECT id FROM runnel_archive WHERE node = $1 AND month = $2 ORDER BY added';
    return ((await this.#query<{ id: string }>(sql, month).catch(unlessEmpty)) ?? []).map(({ id }) => id);
  }

  async get(month: string, id: string): Promise<Uint8Array | undefined> {
    const sql = 'SELECT part FROM runnel_archive WHERE node = $1 AND month = $2 AND id = $3';
    return (await this.#query<{ part: Buffer }>(sql, month, id))[0]?.part;
  }

  /** Resolves once the server has acknowledged the part as it would a record of the log. */
  async put(month: string, id: string, part: Uint8Array): Promise<void> {
    // A part that is visible may not be replicated yet. Only a statement that writes waits for the replica.
    const sql = `INSERT INTO runnel_archive SELECT $1, $2, $3, now(), $4 WHERE ${CAREFULLY}
      ON CONFLICT (node, month, id) DO UPDATE SET part = excluded.part RETURNING 1`;
    const put = (): Promise<unknown> =>
      this.#connection.query(sql, [this.#node, month, id, Buffer.from(part)], BULK_TIMEOUT_MS, this.#check);
    if ((await put().catch(unlessEmpty)) !== undefined) return;
    await this.#connection.query(SCHEMA, [], BULK_TIMEOUT_MS);
    await put();
  }

  close(): void {
    this.#connection.close();
  }

  #query<Row extends object>(sql: string, ...values: readonly unknown[]): Promise<Row[]> {
    return this.#connection.query<Row>(sql, [this.#node, ...values], BULK_TIMEOUT_MS);
  }
}
