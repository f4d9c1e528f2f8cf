import { toMsat, MAX_SATOSHIS, type Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { plainRows } from '../../../common/storage/row-reader.ts';
import { PaymentError } from '../errors.ts';
import type { Page } from '../records.ts';
import { readPage, type Condition } from '../storage/list-page.ts';
import { tradeMigrations } from './schema.ts';
import { readDays, readSums, type PageOfSums } from './sums.ts';

/** How many HTTP requests a paywall sold, and their total price. */
export interface Sold {
  readonly requests: number;
  readonly amountMsat: Msat;
}

/** A shop's sales since its previous report. */
export interface SalesReport {
  readonly shop: string;
  /** Identifies the program that sent the report. Several programs may report sales for the same shop. */
  readonly source: string;
  /** Increases with each report from the same source. */
  readonly sequence: number;
  readonly rows: readonly (Sold & { readonly route: string; readonly timeMs: number })[];
}

export interface SaleRecord extends Sold {
  readonly shop: string;
  readonly route: string;
  /** The start of the 15-minute interval in which the sales were made. */
  readonly timeMs: number;
}

export interface SaleSum extends Sold {
  readonly shop?: string;
  readonly route?: string;
  readonly day?: string;
}

export interface SalesQuery extends Page {
  readonly shop?: string;
}

interface SaleRow {
  readonly created_ms: number;
  readonly good: number;
  readonly requests: number;
  readonly amount_msat: Msat;
}

interface GoodRow {
  readonly shop: string;
  readonly route: string;
}

type SumRow = Omit<SaleSum, 'amountMsat'> & Pick<SaleRow, 'amount_msat'>;

/** The ways to group sales for totals. */
export type SalesGroup = 'route' | 'shop' | 'day';

const KEYS = { route: ['shop', 'route'], shop: ['shop'] } as const;
const SUMS = 'SUM(requests) AS requests, SUM(amount_msat) AS amount_msat';

/**
 * The maximum number of HTTP routes that we track per shop. Route names may come from untrusted input, so their number
 * must be bounded. Sales on any further routes are recorded under `OTHER_ROUTES`.
 */
const MAX_ROUTES = 1_000;
const OTHER_ROUTES = 'other routes';

/**
 * Sales are aggregated in 15-minute intervals. Every time zone offset is a multiple of 15 minutes, so no interval
 * crosses local midnight.
 */
const QUARTER_MS = 900_000;

const MAX_SOLD_MSAT = toMsat(MAX_SATOSHIS);

/**
 * Stores the sales of the owner's paywalls, with one row per HTTP route and 15-minute interval. A busy route adds about
 * 35,000 rows a year.
 */
export class Sales {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('trade', tradeMigrations);
  }

  /**
   * Stores a paywall's sales report. Returns false if we already have this report, or a later report from the same
   * `source`. Throws `PaymentError` with the code `amount_invalid` if total sales would exceed the bitcoin supply.
   */
  add({ shop, source, sequence, rows }: SalesReport): boolean {
    return this.#database.transaction(() => {
      const sold = sumOf(rows);
      const { requests, amountMsat } = sumOf([this.total(), sold]);
      if (amountMsat > MAX_SOLD_MSAT || requests > Number.MAX_SAFE_INTEGER)
        throw new PaymentError('amount_invalid', 'total sales would exceed the bitcoin supply');
      const { changes } = this.#database.run(
        `INSERT INTO sale_sources (shop, source, last_sequence, requests, amount_msat) VALUES (?, ?, ?, ?, ?)
         ON CONFLICT (shop, source) DO UPDATE SET last_sequence = excluded.last_sequence,
           requests = requests + excluded.requests, amount_msat = amount_msat + excluded.amount_msat
           WHERE last_sequence < excluded.last_sequence`,
        shop,
        source,
        sequence,
        sold.requests,
        sold.amountMsat,
      );
      if (changes === 0) return false;
      for (const { route, timeMs, requests, amountMsat } of rows) {
        this.#database.run(
          `INSERT INTO sales (created_ms, good, requests, amount_msat) VALUES (?, ?, ?, ?)
           ON CONFLICT (created_ms, good) DO UPDATE SET requests = requests + excluded.requests,
             amount_msat = amount_msat + excluded.amount_msat`,
          timeMs - (timeMs % QUARTER_MS),
          this.#goodOf(shop, route),
          requests,
          amountMsat,
        );
      }
      return true;
    });
  }

  /** Returns the all-time sales totals. */
  total(): Sold {
    const sums = this.#database.get<Pick<SaleRow, 'requests' | 'amount_msat'>>(
      'SELECT COALESCE(SUM(requests), 0) AS requests, COALESCE(SUM(amount_msat), 0) AS amount_msat FROM sale_sources',
    );
    const row = plainRows<NonNullable<typeof sums>>('sale_sources', []).ifSound(this.#database, sums);
    return { requests: row?.requests ?? 0, amountMsat: row?.amount_msat ?? 0n };
  }

  list(query: SalesQuery): {
    readonly total: number;
    readonly sales: readonly SaleRecord[];
    readonly next: string | undefined;
  } {
    const { total, rows, next } = readPage<SaleRow>(this.#database, 'sales', conditionsOf(query), query);
    return { total, sales: rows.map((row) => this.#fromRow(row)), next };
  }

  sums(by: SalesGroup, query: SalesQuery): PageOfSums<SaleSum> {
    const conditions = conditionsOf(query);
    const { rows, ...page }: PageOfSums<SumRow> =
      by === 'day'
        ? readDays(this.#database, { table: 'sales', conditions, sums: SUMS }, query)
        : readSums(
            this.#database,
            { source: 'sales JOIN goods USING (good)', conditions, keys: KEYS[by], sums: SUMS },
            query,
          );
    return { ...page, rows: rows.map(({ amount_msat: amountMsat, ...row }) => ({ ...row, amountMsat })) };
  }

  #goodOf(shop: string, route: string): number {
    const find = (name: string): number | undefined =>
      this.#database.get<{ good: number }>('SELECT good FROM goods WHERE shop = ? AND route = ?', shop, name)?.good;
    const known = find(route);
    if (known !== undefined) return known;
    const { routes = 0 } =
      this.#database.get<{ routes: number }>('SELECT COUNT(*) AS routes FROM goods WHERE shop = ?', shop) ?? {};
    const name = routes < MAX_ROUTES ? route : OTHER_ROUTES;
    this.#database.run('INSERT OR IGNORE INTO goods (shop, route) VALUES (?, ?)', shop, name);
    return find(name) ?? 0;
  }

  #fromRow({ good, created_ms: timeMs, requests, amount_msat: amountMsat }: SaleRow): SaleRecord {
    const named = this.#database.get<GoodRow>('SELECT shop, route FROM goods WHERE good = ?', good);
    return { shop: named?.shop ?? '', route: named?.route ?? '', timeMs, requests, amountMsat };
  }
}

/** Adds up what was sold. */
export const sumOf = (rows: readonly Sold[]): Sold => ({
  requests: rows.reduce((sum, { requests }) => sum + requests, 0),
  amountMsat: rows.reduce((sum, { amountMsat }) => sum + amountMsat, 0n),
});

const conditionsOf = ({ shop }: SalesQuery): Condition[] =>
  shop === undefined ? [] : [['good IN (SELECT good FROM goods WHERE shop = ?)', shop]];
