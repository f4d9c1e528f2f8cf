import { randomBytes } from 'node:crypto';
import type { Msat } from '../../../../protocols/units.ts';
import { TLS_ADVICE, tlsSettingsOf } from '../../../adapters/postgres/tls-settings.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import { PaywallError } from '../errors.ts';
import { MAX_REPORT_ROWS, type QuoteStore, type SalesStore, type Store } from '../store.ts';
import { Batches } from './batches.ts';
import { Connection } from './connection.ts';
import { PostgresAnswers } from './postgres-answers.ts';
import { PostgresLedger } from './postgres-ledger.ts';
import { PostgresRefunds } from './postgres-refunds.ts';
import { PostgresStreams } from './postgres-streams.ts';
import { prepareSchema } from './schema.ts';

const PRUNE_EVERY_MS = 30_000;

export interface PostgresStoreOptions {
  readonly url: string;
  /** The name of the shop. */
  readonly name: string;
  readonly clock: Clock;
  /** Hears why old rows could not be deleted, and of a URL that does not protect the connection. */
  readonly onProblem: (error: PaywallError) => void;
}

/** Opens the store in a database, and makes its tables if they are missing. Rejects with `PaywallError`. */
export async function openPostgresStore({ url, name, clock, onProblem }: PostgresStoreOptions): Promise<Store> {
  const connection = await Connection.to(url);
  let keys: Pick<Store, 'rootKey' | 'source'>;
  try {
    await prepareSchema(connection);
    keys = await loadKeys(connection, name);
  } catch (error) {
    await connection.close();
    throw error;
  }
  const { weakness } = tlsSettingsOf(url);
  if (weakness !== undefined) onProblem(new PaywallError('paywall_option', `${weakness}: ${TLS_ADVICE}`));
  const batches = new Batches(connection, clock);
  const answers = new PostgresAnswers(connection, batches);
  const ledger = new PostgresLedger(connection, batches, answers);
  const prune = (): Promise<void> => ledger.prune().then(() => answers.prune());
  const tasks = new Tasks(clock);
  tasks.repeat(PRUNE_EVERY_MS, () => void prune().catch(onProblem));
  return {
    ledger,
    answers,
    refunds: new PostgresRefunds(connection, ledger, clock),
    streams: new PostgresStreams(connection, batches),
    sales: salesIn(connection),
    quotes: quotesIn(connection),
    prune,
    async close() {
      tasks.stop();
      await batches.close();
      await connection.close();
    },
    ...keys,
  };
}

interface PaywallRow {
  readonly root_key: Uint8Array;
  readonly source: string;
  readonly name: string | null;
  readonly is_importing: boolean;
}

/** Of instances that start together, the first one's key counts for all. */
async function loadKeys(connection: Connection, name: string): Promise<Pick<Store, 'rootKey' | 'source'>> {
  const refuse = (reason: string): PaywallError =>
    new PaywallError('paywall_store', `${connection.place} is refused: ${reason}`);
  let [row] = await connection.query<PaywallRow>('SELECT * FROM runnel_paywall.paywall');
  if (row === undefined || (row.name === null && !row.is_importing)) {
    [row] = await connection.query<PaywallRow>(
      `INSERT INTO runnel_paywall.paywall AS paywall (root_key, source, name) VALUES ($1, $2, $3)
       ON CONFLICT (is_only) DO UPDATE SET name = coalesce(paywall.name, $3) RETURNING *`,
      randomBytes(32),
      randomBytes(16).toString('hex'),
      name,
    );
  }
  if (row?.is_importing !== false)
    throw refuse('the import of a folder has not finished. If it was interrupted, run it again');
  // Two shops would take each other's credit.
  if (row.name !== name) {
    throw refuse(`it keeps the credit of the shop "${row.name}", and this is "${name}". Give each shop a database`);
  }
  return { rootKey: row.root_key, source: row.source };
}

interface ReportRow {
  readonly report: bigint;
  readonly route: string;
  readonly minute: number;
  readonly requests: bigint;
  readonly amount_msat: Msat;
}

/** Two instances may send the same report, which the node counts once. */
const salesIn = (connection: Connection): SalesStore => ({
  async nextReport() {
    const found = await connection.query<ReportRow>('SELECT * FROM runnel_paywall.next_report($1)', MAX_REPORT_ROWS);
    const rows = found.map(({ route, minute, requests, amount_msat: msat }) => ({
      route,
      minute,
      requests: Number(requests),
      msat,
    }));
    return found[0] && { sequence: Number(found[0].report), rows };
  },
  async forget({ sequence }) {
    await connection.query('DELETE FROM runnel_paywall.reports WHERE report = $1', sequence);
  },
});

const quotesIn = (connection: Connection): QuoteStore => ({
  async standing(currency, nowMs) {
    const sql = 'SELECT rate FROM runnel_paywall.quotes WHERE currency = $1 AND until_ms > $2';
    return (await connection.query<{ rate: string }>(sql, currency, nowMs)).map(({ rate }) => rate);
  },
  async add(currency, rate, untilMs, nowMs) {
    await connection.query(
      `WITH old AS (DELETE FROM runnel_paywall.quotes WHERE ctid = ANY (ARRAY(
         SELECT ctid FROM runnel_paywall.quotes WHERE until_ms <= $4 FOR UPDATE SKIP LOCKED)))
       INSERT INTO runnel_paywall.quotes VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`,
      currency,
      rate,
      untilMs,
      nowMs,
    );
  },
});
