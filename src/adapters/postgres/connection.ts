import { connect, type Socket } from 'node:net';
import type pg from 'pg';
import { LogError } from '../../features/failover/log-store.ts';
import { Sessions, TlsError } from './sessions.ts';

const CONNECT_TIMEOUT_MS = 3_000;
/** Appends, looks, a snapshot and a handover each get a connection, so that none waits for another. */
const MAX_CONNECTIONS = 4;

const LOCK_NOT_AVAILABLE = '55P03';
const QUERY_TIMEOUT = 'Query read timeout';

/** These codes stay until the operator acts (https://www.postgresql.org/docs/current/errcodes-appendix.html). */
const REFUSALS: Readonly<Record<string, string>> = {
  '28000': 'check the user in postgres.url, sslmode, and pg_hba.conf',
  '28P01': 'check the user and the password in postgres.url',
  '3D000': 'correct postgres.url, or create the database if it is to be a new one',
  '3F000': 'give the user a schema in which it may create tables',
  '42501': 'let the user own the database, or create tables in its schema',
};

export const codeOf = (error: unknown): string | undefined => (error as { code?: string } | undefined)?.code;

/** Runs single statements on a server. It keeps no state in a session, so PgBouncer may give each one another. */
export class PostgresConnection {
  /** Names the server for people, without the login. */
  readonly place: string;
  readonly #sessions: Sessions;

  constructor(url: string) {
    this.#sessions = new Sessions(url, {
      max: MAX_CONNECTIONS,
      connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
      fallback_application_name: 'runnel',
      keepAlive: true,
    });
    this.place = placeOf(url, this.#sessions);
  }

  /**
   * Resolves with the rows once the statement has committed. Rejects with `LogError` otherwise, and also after a
   * warning: a commit whose wait for the replica is cancelled reports success with one. If there are rows, `check`
   * then runs in the same session, and gives a `reason` if the commit must not be relied on.
   */
  async query<Row extends object>(
    text: string,
    values: readonly unknown[],
    timeoutMs: number,
    check?: string,
  ): Promise<Row[]> {
    const client = await this.#sessions.connect().catch((error: unknown) => Promise.reject(this.#failure(error)));
    let warning: string | undefined;
    // The severity is translated. Class 00 is that of mere notices.
    const onNotice = ({ code, message }: { code?: string | undefined; message?: string | undefined }): void => {
      if (code?.startsWith('01') === true || code?.startsWith('57') === true) warning = message ?? code;
    };
    client.on('notice', onNotice);
    try {
      const config = { text, values: [...values], query_timeout: timeoutMs };
      const { rows } = await client.query<Row>(config);
      if (warning !== undefined) throw new Error(warning);
      if (check !== undefined && rows.length > 0) {
        const checking = { text: check, query_timeout: timeoutMs };
        const reason = (await client.query<{ reason: string | null }>(checking)).rows[0]?.reason;
        if (reason) throw this.unsafe(reason);
      }
      client.release();
      return rows;
    } catch (error) {
      if ((error as Error).message === QUERY_TIMEOUT) void cancelStatement(client).then(() => client.release(true));
      else client.release(true);
      throw error instanceof LogError ? error : this.#failure(error);
    } finally {
      client.off('notice', onNotice);
    }
  }

  unsafe(reason: string): LogError {
    return new LogError('postgres_unsafe', `PostgreSQL at ${this.place} is not safe for channels: ${reason}`);
  }

  /** Closes each connection as soon as it is idle. */
  close(): void {
    this.#sessions.end().catch(() => {});
  }

  #failure(cause: unknown): LogError {
    if (cause instanceof TlsError)
      return new LogError('postgres_refused', `PostgreSQL at ${this.place} is not trusted: ${cause.message}`);
    const code = codeOf(cause) ?? '';
    const said = (cause instanceof Error && cause.message) || code;
    const isWaiting = code === LOCK_NOT_AVAILABLE || said === QUERY_TIMEOUT;
    const reason = isWaiting ? 'it does not answer, or its commits wait for the synchronous replica' : said;
    const advice = REFUSALS[code];
    return advice === undefined
      ? new LogError('postgres_unreachable', `PostgreSQL at ${this.place} cannot be used: ${reason}`, { cause })
      : new LogError('postgres_refused', `PostgreSQL at ${this.place} refuses: ${reason} (${advice})`, { cause });
  }
}

function placeOf(url: string, sessions: Sessions): string {
  try {
    // Part of a password would be taken for the place, and shown.
    if (/^[^/]*\/\/[^/?#]*[/?#].*@/.test(url)) throw new RangeError('the login is misread');
    return sessions.place();
  } catch (error) {
    // The error of a file that the URL names is safe to show. That of the URL itself may hold the password.
    const reason =
      error instanceof Error && 'path' in error
        ? error.message
        : 'expected postgres://user:password@host:5432/database with one host; write # / ? @ in a login as %23 %2F %3F %40';
    throw new LogError('postgres_refused', `postgres.url cannot be used: ${reason}`);
  }
}

/** The code of `CancelRequest` (https://www.postgresql.org/docs/current/protocol-message-formats.html). */
const CANCEL_REQUEST = 80_877_102;
const PATIENCE_MS = 1_000;

/**
 * Asks the server to end the statement of a session. A server does not notice that a client has gone while a statement
 * waits, so each timeout would leave a session behind. Resolves when the request has arrived, or cannot. The session
 * must stay open until then, since PgBouncer finds the statement by it.
 */
function cancelStatement(client: pg.PoolClient): Promise<void> {
  const { host, port, connection, processID, secretKey } = client as unknown as pg.Client &
    Record<'processID' | 'secretKey', number>;
  const request = Buffer.alloc(16);
  for (const [index, value] of [16, CANCEL_REQUEST, processID, secretKey].entries())
    request.writeInt32BE(value, 4 * index);
  const socket = host.startsWith('/')
    ? connect(`${host}/.s.PGSQL.${port}`)
    : connect(port, (connection.stream as Socket).remoteAddress ?? host);
  socket.on('error', () => {}).setTimeout(PATIENCE_MS, () => socket.destroy());
  socket.resume().write(request);
  return new Promise((resolve) => socket.on('close', () => resolve()));
}
