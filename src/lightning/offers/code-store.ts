import type { Database, SqlParameter } from '../../common/storage/database.ts';
import type { Page } from '../payments/records.ts';
import { readPage, type Condition } from '../payments/storage/list-page.ts';

/** A code is an offer or a payout: a text that this node's owner shows to others. */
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
  readonly name: 'offers' | 'payouts';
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

  constructor(database: Database, table: CodeTable<Kind, Row>) {
    this.#database = database;
    this.#table = table;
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
    return this.where('state = ? AND expires_ms <= ? LIMIT ?', this.#table.expiring, nowMs, limit);
  }

  nextExpiryMs(): number | undefined {
    const { name, expiring } = this.#table;
    const sql = `SELECT MIN(expires_ms) AS next FROM ${name} WHERE state = ?`;
    return this.#database.get<{ next: number | null }>(sql, expiring)?.next ?? undefined;
  }

  list({ state, tokenId, ...page }: CodeQuery<Kind['state']>): CodeList<Kind> {
    const conditions: Condition[] = [];
    if (state !== undefined) conditions.push(['state = ?', state]);
    if (tokenId !== undefined) conditions.push(['token_id = ?', tokenId]);
    const { total, rows, next } = readPage<CodeRow & Row>(this.#database, this.#table.name, conditions, page);
    return { total, codes: rows.map((row) => this.#fromRow(row)), next };
  }

  where(...[condition, ...parameters]: Condition): Kind[] {
    return this.#database
      .all<CodeRow & Row>(`SELECT * FROM ${this.#table.name} WHERE ${condition}`, ...parameters)
      .map((row) => this.#fromRow(row));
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

  #fromRow(row: CodeRow & Row): Kind {
    const code: Code = {
      id: row.id,
      text: row.text,
      state: row.state,
      label: row.label ?? undefined,
      tokenId: row.token_id ?? undefined,
      createdAtMs: row.created_ms,
      expiresAtMs: row.expires_ms ?? undefined,
    };
    return { ...code, ...this.#table.fromColumns(row) } as Kind;
  }
}
