import type { PoolClient } from 'pg';
import type { Sessions } from '../../../adapters/postgres/sessions.ts';
import { PaywallError } from '../errors.ts';

/** Requests share one statement at a time. The other connections serve payments, refunds and chores. */
const MAX_CONNECTIONS = 4;
const CONNECT_TIMEOUT_MS = 5_000;
const QUERY_TIMEOUT_MS = 10_000;
/** The types `bigint` and `numeric`. */
const WHOLE_NUMBERS: readonly number[] = [20, 1700];
/** This class of SQLSTATE is that of `RAISE EXCEPTION`. */
const RAISED = 'P0001';
/** These classes of SQLSTATE are those of warnings, and of a session that an operator ends. The severity is translated. */
const WARNING = /^(?:01|57)/;

export interface Queries {
  /** Runs one statement. Numbers of the type `bigint` come as bigints. Rejects with `PaywallError` `paywall_store`. */
  query<Row extends object>(sql: string, ...values: readonly unknown[]): Promise<Row[]>;
}

/** Names a database in messages, without its user, its password and its parameters. */
export function placeOf(url: string): string {
  const { host, pathname } = new URL(url);
  return `PostgreSQL at ${host}${pathname}`;
}

/**
 * Talks to PostgreSQL. Each statement is a transaction of its own and leaves nothing in the session. So it passes
 * PgBouncer in transaction mode, and an instance that is frozen at any moment holds no lock.
 */
export class Connection implements Queries {
  readonly place: string;
  readonly #sessions: Sessions;
  readonly #passwords: readonly string[];

  /** Loads the driver. Nothing is dialled before the first statement. */
  static async to(url: string, queryTimeoutMs: number = QUERY_TIMEOUT_MS): Promise<Connection> {
    const [{ default: pg }, { Sessions }] = await Promise.all([
      import('pg'),
      import('../../../adapters/postgres/sessions.ts'),
    ]);
    const sessions = new Sessions(url, {
      max: MAX_CONNECTIONS,
      connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
      query_timeout: queryTimeoutMs,
      allowExitOnIdle: true,
      keepAlive: true,
      types: { getTypeParser: (type) => (WHOLE_NUMBERS.includes(type) ? BigInt : pg.types.getTypeParser(type)) },
    });
    return new Connection(sessions, url);
  }

  private constructor(sessions: Sessions, url: string) {
    const { password, searchParams } = new URL(url);
    const decoded = new URLSearchParams(`p=${password.replaceAll('+', '%2B').replaceAll('&', '%26')}`).get('p');
    this.place = placeOf(url);
    this.#sessions = sessions;
    this.#passwords = [password, decoded, searchParams.get('password')].flatMap((text) => text || []);
  }

  async query<Row extends object>(sql: string, ...values: readonly unknown[]): Promise<Row[]> {
    const client = await this.#connect();
    try {
      const rows = await this.#run<Row>(client, sql, values);
      client.release();
      return rows;
    } catch (error) {
      client.release(true);
      throw error;
    }
  }

  /** Runs several statements in one transaction. Only an import does, since its locks wait for this process. */
  async transaction<T>(work: (queries: Queries) => Promise<T>): Promise<T> {
    const client = await this.#connect();
    const queries: Queries = { query: (sql, ...values) => this.#run(client, sql, values) };
    try {
      await queries.query('BEGIN');
      const result = await work(queries);
      await queries.query('COMMIT');
      return result;
    } finally {
      // The end of the connection rolls back what was not committed.
      client.release(true);
    }
  }

  close(): Promise<void> {
    return this.#sessions.end();
  }

  async #connect(): Promise<PoolClient> {
    try {
      return await this.#sessions.connect();
    } catch (error) {
      throw this.#errorOf(error);
    }
  }

  /** A warning counts as a failure: a commit whose wait for the replica is cancelled reports success with one. */
  async #run<Row extends object>(client: PoolClient, sql: string, values: readonly unknown[]): Promise<Row[]> {
    let warning: string | undefined;
    const onNotice = ({ code = '', message }: { code?: string | undefined; message?: string | undefined }): void => {
      if (WARNING.test(code)) warning = message ?? code;
    };
    client.on('notice', onNotice);
    try {
      const { rows } = await client.query<Row>(sql, [...values]);
      if (warning !== undefined) throw new Error(warning);
      return rows;
    } catch (error) {
      throw this.#errorOf(error);
    } finally {
      client.off('notice', onNotice);
    }
  }

  /** The driver's error is not passed on as the cause, since it may hold the URL, or a row with the root key. */
  #errorOf(error: unknown): PaywallError {
    const { message, code } = error as { readonly message?: string; readonly code?: string };
    const said = `${this.place} ${code === RAISED ? 'is refused' : 'fails'}: ${message || code}`;
    return new PaywallError(
      'paywall_store',
      this.#passwords.reduce((text, secret) => text.replaceAll(secret, '***'), said),
    );
  }
}
