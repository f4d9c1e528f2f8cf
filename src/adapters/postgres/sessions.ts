/** Opens sessions with the PostgreSQL that a URL names, for a node's log and for the paywall. */
import pg from 'pg';
import { tlsSettingsOf, type TlsSettings } from './tls-settings.ts';

/** OpenSSL and Node.js have such codes for a certificate that does not pass. */
const BAD_CERTIFICATE = /CERT|^UNABLE_TO_|^INVALID_CA$/;
const NO_TLS = 'The server does not support SSL connections';
/** With these codes, PostgreSQL and PgBouncer refuse a login, whose rules may differ with TLS and without. */
const WRONG_WAY: readonly string[] = ['28000', '28P01', '08P01'];

/** The server is reached, but not as safely as the URL demands. The message says what to do. */
export class TlsError extends Error {}

const unbound = (): TlsError =>
  new TlsError(
    'channel_binding=require is set, but the server does not bind the login to TLS (give it TLS and scram-sha-256, ' +
      'or use sslmode=verify-full without that parameter)',
  );

export class Sessions {
  /** There is one pool for each way to connect. Only that which the server accepts holds sessions. */
  readonly #pools: readonly pg.Pool[];
  readonly #settings: TlsSettings;
  readonly #bound = new WeakSet<object>();
  #accepted: pg.Pool | undefined;

  /** Dials nothing yet. */
  constructor(url: string, config: pg.PoolConfig) {
    const settings = (this.#settings = tlsSettingsOf(url));
    this.#pools = settings.ways.map((way) => {
      const Client = clientClass(settings, way, this.#bound);
      const pool = new pg.Pool({ ...config, connectionString: settings.url, Client });
      // The pool drops a connection that breaks, and a statement that was under way rejects by itself.
      return pool.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));
    });
  }

  /** Returns host, port and database. Throws if the URL, or a file that it names, cannot be read. */
  place(): string {
    const { url, ways, options } = this.#settings;
    if (ways.includes('tls')) options();
    const { host, port, database } = new pg.Client({ connectionString: url, ssl: true });
    return `${host}:${port}/${database}`;
  }

  /** Returns a session, which the caller releases. Rejects with `TlsError`, or with the driver's error. */
  async connect(): Promise<pg.PoolClient> {
    const accepted = this.#accepted;
    const pools = accepted !== undefined && accepted.totalCount > 0 ? [accepted] : this.#pools;
    let failure: Error | undefined;
    for (const pool of pools) {
      try {
        const client = await pool.connect();
        this.#accepted = pool;
        if (!this.#settings.requiresBinding || this.#bound.has(client)) return client;
        client.release(true);
        throw unbound();
      } catch (error) {
        // That the server also refuses the second way says less than why it refused the first.
        if (failure === undefined || failure.message === NO_TLS || !isWrongWay(error)) failure = error as Error;
        if (!mayTryOtherWay(error as Error)) break;
      }
    }
    throw explained(failure as Error);
  }

  /** Closes each session as soon as it is idle. */
  async end(): Promise<void> {
    await Promise.all(this.#pools.map((pool) => pool.end()));
  }
}

/** The clients of this class add themselves to `bound` once the server has proved that it sees the same TLS session. */
function clientClass(settings: TlsSettings, way: 'tls' | 'plain', bound: WeakSet<object>): typeof pg.Client {
  const { requiresBinding, negotiation } = settings;
  return class extends pg.Client {
    constructor(config?: string | pg.ClientConfig) {
      const own = {
        ssl: way === 'tls' && settings.options(),
        sslnegotiation: way === 'tls' ? negotiation : 'postgres',
        enableChannelBinding: requiresBinding,
      };
      super({ ...(config as pg.ClientConfig), ...own } as pg.ClientConfig);
      if (!requiresBinding) return;
      // These listeners run before the driver's, so that no password goes to a server that does not bind.
      const { connection } = this;
      const refuse = (): void => void connection.stream.destroy(unbound());
      connection.on('authenticationCleartextPassword', refuse).on('authenticationMD5Password', refuse);
      connection.on('authenticationSASL', ({ mechanisms }: { mechanisms: string[] }) => {
        if (!mechanisms.includes('SCRAM-SHA-256-PLUS')) refuse();
      });
      connection.on('authenticationSASLFinal', () => connection.stream.destroyed || bound.add(this));
    }
  };
}

const isWrongWay = (error: unknown): boolean =>
  error instanceof pg.DatabaseError && WRONG_WAY.includes(error.code ?? '');

/** The fallback does not help with an unreachable server, and must not bypass a failed certificate check. */
function mayTryOtherWay(error: NodeJS.ErrnoException): boolean {
  if (error instanceof pg.DatabaseError) return isWrongWay(error);
  const isAway = error.syscall === 'connect' || error.syscall === 'getaddrinfo' || error.message.includes('timeout');
  return !isAway && !BAD_CERTIFICATE.test(error.code ?? '');
}

function explained(error: NodeJS.ErrnoException): Error {
  if (!BAD_CERTIFICATE.test(error.code ?? '')) return error;
  const advice =
    "pass the server's CA certificate with sslrootcert=<file>, and use the host name in the server's certificate";
  return new TlsError(`${error.message} (${advice})`);
}
