import type { Database, SqlParameter } from '../../common/storage/database.ts';
import { checkColumns, isHash, RowReader, SkippedRowids, stateOf } from '../../common/storage/row-reader.ts';
import type { Page } from '../payments/records.ts';
import { readPage, type Condition } from '../payments/storage/list-page.ts';

/** A code is an offer, a payout or a withdraw link: a text that this node's owner shows to others. */
export interface Code<State extends string = string> {
  /** The hash of the code's fields, in hex. */
  readonly id: string;
  readonly text: string;
  readonly state: State;
  /** The owner's name for the code. */
  readonly label: string | undefined;
  /** The restricted token that made the code, or undefined for the one that may do all. */
  readonly tokenId: number | undefined;
  readonly createdAtMs: number;
  readonly expiresAtMs: number | undefined;
}

interface CodeRow {
  readonly id: string;
  readonly text: string;
  readonly state: string;
  readonly label: string | null;
  readonly token_id: number | null;
  readonly created_ms: number;
  readonly expires_ms: number | null;
}

/** Describes the table of one kind of code. */
export interface CodeTable<Kind extends Code, Row> {
  readonly name: 'offers' | 'payouts' | 'withdraw_links';
  readonly chart: { readonly states: object };
  /** Throws if the text of a code is invalid. */
  readonly read: (text: string) => unknown;
  /** Only a code in this state expires. */
  readonly expiring: Kind['state'];
  /** These two convert what only this kind of code has. */
  readonly toColumns: (code: Kind) => Record<keyof Row, SqlParameter>;
  readonly fromColumns: (row: Row) => Omit<Kind, keyof Code>;
}

export interface CodeQuery<State> extends Page {
  readonly state?: State | undefined;
  /** Leaves out the codes that another token has made. */
  readonly tokenId?: number | undefined;
}

export interface CodeList<Kind> {
  readonly total: number;
  readonly codes: readonly Kind[];
  readonly next: string | undefined;
}

/** More matches are of no use to a person, who must give more digits in any case. */
const MAX_MATCHES = 100;

/** Reads and writes the codes of one kind. */
export class CodeStore<Kind extends Code, Row = never> {
  readonly #database: Database;
  readonly #table: CodeTable<Kind, Row>;
  readonly #rows: RowReader<CodeRow & Row, Kind>;
  readonly #skipped = new SkippedRowids();

  constructor(database: Database, table: CodeTable<Kind, Row>) {
    this.#database = database;
    this.#table = table;
    this.#rows = codeRows(table);
  }

  get(id: string): Kind | undefined {
    return this.where('id = ?', id)[0];
  }

  /** Returns the codes whose id begins with these hex digits. */
  search(digits: string): Kind[] {
    return this.where('id >= ? AND id < ? LIMIT ?', digits, `${digits}g`, MAX_MATCHES);
  }

  /** Returns codes whose time is over and whose state does not say so yet. */
  overdue(nowMs: number, limit: number): Kind[] {
    const { name, expiring } = this.#table;
    const sql = `SELECT rowid AS position, * FROM ${name}
      WHERE state = ? AND ${SkippedRowids.NOT_SKIPPED} AND expires_ms <= ? LIMIT ?`;
    const { parameter } = this.#skipped;
    return this.#skipped.read(this.#database, this.#rows, this.#database.all(sql, expiring, parameter, nowMs, limit));
  }

  nextExpiryMs(): number | undefined {
    const { name, expiring } = this.#table;
    const sql = `SELECT MIN(expires_ms) AS next FROM ${name} WHERE state = ? AND ${SkippedRowids.NOT_SKIPPED}`;
    return this.#database.get<{ next: number | null }>(sql, expiring, this.#skipped.parameter)?.next ?? undefined;
  }

  list({ state, tokenId, ...page }: CodeQuery<Kind['state']>): CodeList<Kind> {
    const conditions: Condition[] = [];
    if (state !== undefined) conditions.push(['state = ?', state]);
    if (tokenId !== undefined) conditions.push(['token_id = ?', tokenId]);
    const { total, rows, next } = readPage<CodeRow & Row>(this.#database, this.#table.name, conditions, page);
    return { total, codes: this.#rows.all(this.#database, rows), next };
  }

  where(...[condition, ...parameters]: Condition): Kind[] {
    const sql = `SELECT * FROM ${this.#table.name} WHERE ${condition}`;
    return this.#rows.all(this.#database, this.#database.all(sql, ...parameters));
  }

  save(code: Kind): void {
    const { id, text, state, label, tokenId, createdAtMs, expiresAtMs } = code;
    const changing: Record<string, SqlParameter> = { state, ...this.#table.toColumns(code) };
    const row = { id, text, label, token_id: tokenId, created_ms: createdAtMs, expires_ms: expiresAtMs, ...changing };
    const names = Object.keys(row);
    const updates = Object.keys(changing).map((name) => `${name} = excluded.${name}`);
    this.#database.run(
      `INSERT INTO ${this.#table.name} (${names.join(', ')}) VALUES (${names.map(() => '?').join(', ')})
         ON CONFLICT (id) DO UPDATE SET ${updates.join(', ')}`,
      ...Object.values(row),
    );
  }
}

export const codeRows = <Kind extends Code, Row>(table: CodeTable<Kind, Row>): RowReader<CodeRow & Row, Kind> =>
  new RowReader<CodeRow & Row, Kind>({
    table: table.name,
    key: ['id'],
    decode(row) {
      checkColumns(row, { id: isHash, state: stateOf(table.chart) });
      table.read(row.text);
      const code: Code = {
        id: row.id,
        text: row.text,
        state: row.state,
        label: row.label ?? undefined,
        tokenId: row.token_id ?? undefined,
        createdAtMs: row.created_ms,
        expiresAtMs: row.expires_ms ?? undefined,
      };
      return { ...code, ...table.fromColumns(row) } as Kind;
    },
  });
