/** Moves what a paywall's folder holds into PostgreSQL. */
import { createHash, randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Refund } from '../../../../machines/credit/credit.ts';
import { decodeJson } from '../../../../protocols/json.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { markMoved, movedTo, openPaywallFolder, type PaywallFolder } from '../credit/folder.ts';
import { recordOf, type StreamRow } from '../credit/stream-accounts.ts';
import { PaywallError } from '../errors.ts';
import { checkedStore } from '../options.ts';
import { storableText } from './batch-parts.ts';
import { Connection, type Queries } from './connection.ts';
import { insertStream } from './postgres-streams.ts';
import { prepareSchema } from './schema.ts';

const ROWS_AT_ONCE = 500;
const TIMEOUT_MS = 600_000;

export interface ImportOptions {
  /** The folder of a paywall that has ended. */
  readonly folder: string;
  /** The URL of a database in which no paywall has run yet. */
  readonly store: string;
}

/** The name of a table in PostgreSQL, and rows with the names of its columns. */
type Table = readonly [string, readonly object[]];

/** What the folder holds. */
export interface Imported {
  /** False if an earlier import has moved all this, so that nothing was copied now. */
  readonly isNew: boolean;
  readonly credits: number;
  /** What is left of all credits together. */
  readonly leftMsat: Msat;
  readonly streams: number;
}

/**
 * Moves a paywall from its folder to PostgreSQL. Buyers' credentials stay good, and no paywall opens the folder again.
 * An import that broke off is finished by running it again. Rejects with `PaywallError` or `StorageError`.
 */
export async function importFolder(options: ImportOptions): Promise<Imported> {
  const [path, url] = [resolve(options.folder), checkedStore(options.store)];
  if (!existsSync(join(path, 'paywall.db'))) {
    throw new PaywallError('paywall_option', `folder: expected the folder of a paywall; ${path} has no paywall.db`);
  }
  const connection = await Connection.to(url, TIMEOUT_MS);
  let folder: PaywallFolder | undefined;
  try {
    folder = openPaywallFolder(path, randomBytes, true);
    if (folder === undefined) throw new PaywallError('paywall_in_use', `a paywall uses ${path}: stop its app first`);
    const { database } = folder;
    const tables = [...tablesOf(database)];
    await prepareSchema(connection);
    // The database is reserved before the folder is closed, and the folder is closed before its credit can be spent
    // there. So wherever this breaks off, no credit is in two places, and none is without a place to go.
    markMoved(database, await reserve(connection, folder, path));
    await folder.sync();
    return {
      isNew: await connection.transaction((queries) => copy(database, tables, queries)),
      ...summaryOf(database),
    };
  } finally {
    folder?.close();
    await connection.close();
  }
}

/** Gives an empty database the folder's keys, and returns the id of the database. */
async function reserve(connection: Connection, folder: PaywallFolder, path: string): Promise<string> {
  const { rootKey, source, database } = folder;
  const earlierId = movedTo(database);
  if (earlierId === undefined) {
    await connection.query(
      'INSERT INTO runnel_paywall.paywall (root_key, source, is_importing) VALUES ($1, $2, true) ON CONFLICT DO NOTHING',
      rootKey,
      source,
    );
  }
  const [row] = await connection.query<{ id: string; root_key: Buffer }>('SELECT * FROM runnel_paywall.paywall');
  if (earlierId !== undefined && earlierId !== row?.id) {
    throw new PaywallError('paywall_moved', `${path} was imported into another database, which has its credit now`);
  }
  if (row?.root_key.equals(rootKey) === true) return row.id;
  const reason = 'another paywall has run in it. Import into a new database, before the app starts with it';
  throw new PaywallError('paywall_store', `${connection.place} is refused: ${reason}`);
}

/** Returns false if the rows were copied before. */
async function copy(database: Database, tables: readonly Table[], queries: Queries): Promise<boolean> {
  const lastReport = database.get<{ last_report: number }>('SELECT last_report FROM paywall')?.last_report;
  const sql =
    'UPDATE runnel_paywall.paywall SET is_importing = false, last_report = $1 WHERE is_importing RETURNING id';
  if ((await queries.query(sql, lastReport)).length === 0) return false;
  for (const [table, rows] of tables) {
    for (let start = 0; start < rows.length; start += ROWS_AT_ONCE) {
      const some = rows.slice(start, start + ROWS_AT_ONCE);
      const columns = Object.keys(some[0] ?? {}).join();
      await queries.query(
        `INSERT INTO runnel_paywall.${table} (${columns})
         SELECT ${columns} FROM json_populate_recordset(NULL::runnel_paywall.${table}, $1)`,
        JSON.stringify(
          some.map((row) => Object.fromEntries(Object.entries(row).map(([name, value]) => [name, textOf(value)]))),
        ),
      );
    }
  }
  for (const row of database.all<StreamRow>('SELECT * FROM streams')) await insertStream(queries, recordOf(row));
  return true;
}

function textOf(value: unknown): string | null {
  if (value === null) return null;
  return value instanceof Uint8Array ? `\\x${Buffer.from(value).toString('hex')}` : storableText(String(value));
}

function* tablesOf(database: Database): Generator<Table> {
  const credits = database
    .all<{ id: string; refund: string | null }>(
      `SELECT lower(hex(id)) AS id, state, paid_msat, spent_msat, refunded_msat, return_invoice, refund FROM credits`,
    )
    .map(({ refund, ...row }) => ({ row, refund: refund === null ? undefined : (decodeJson(refund) as Refund) }));
  const paid = database.all<{ return_invoice: string }>('SELECT return_invoice, paid_msat FROM refunds');
  yield ['refunds', paid.map((row) => ({ invoice_hash: hashOf(row.return_invoice), ...row }))];
  // The node pays an invoice for one credit only, and PostgreSQL has one row for it.
  const invoices = new Set(paid.map((row) => row.return_invoice));
  const refunds = credits.flatMap(({ row, refund }) => {
    if (refund === undefined) return [];
    const { returnInvoice, paymentHash, amountMsat } = refund;
    if (invoices.has(returnInvoice)) {
      const message = `the credit ${row.id} waits for a refund to an invoice that another credit has used`;
      throw new PaywallError(
        'paywall_store',
        `${message}: let the app run with its node until the refund has finished`,
      );
    }
    invoices.add(returnInvoice);
    const names = { invoice_hash: hashOf(returnInvoice), return_invoice: returnInvoice, credit_id: row.id };
    return [{ payment_hash: paymentHash, reserved_msat: amountMsat, retry_at: '-infinity', ...names }];
  });
  yield ['refunds', refunds];
  yield ['accounts', credits.map(({ row, refund }) => ({ refunding_msat: refund?.amountMsat ?? 0n, ...row }))];
  for (const [table, select] of SELECTS) yield [table, database.all(select)];
}

const SELECTS: readonly (readonly [string, string])[] = [
  [
    'top_ups',
    `SELECT lower(hex(payment_hash)) AS payment_hash, lower(hex(credit_id)) AS credit_id, paid_msat, refunded_msat
     FROM top_ups`,
  ],
  [
    'answers',
    `SELECT lower(hex(credit_id)) AS account_id, CAST(key AS BLOB) AS key, request_hash, spent_msat, repeats, is_redirect,
       strftime('%Y-%m-%dT%H:%M:%fZ', paid_ms / 1000.0, 'unixepoch') AS paid_at, head, body
     FROM answers`,
  ],
  ['sales', `SELECT 'folder' AS instance, route, minute, requests, amount_msat FROM sales WHERE report = 0`],
  ['reports', 'SELECT report, route, minute, requests, amount_msat FROM sales WHERE report > 0'],
  ['quotes', 'SELECT currency, rate, until_ms FROM quotes'],
];

const hashOf = (invoice: string): Uint8Array => createHash('sha256').update(invoice).digest();

function summaryOf(database: Database): Omit<Imported, 'isNew'> {
  const row = database.get<{ credits: number; left_msat: Msat; streams: number }>(
    `SELECT count(*) AS credits, coalesce(sum(paid_msat - spent_msat - refunded_msat), 0) AS left_msat,
       (SELECT count(*) FROM streams) AS streams FROM credits`,
  );
  return { credits: row?.credits ?? 0, leftMsat: row?.left_msat ?? 0n, streams: row?.streams ?? 0 };
}
