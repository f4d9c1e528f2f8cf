import { fromString } from 'uint8arrays';
import { z } from 'zod';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { RowReader } from '../../../common/storage/row-reader.ts';

export const zapMigrations: readonly Migration[] = [
  {
    name: 'zaps that await their payment or their relays',
    sql: `
      CREATE TABLE zaps (
        payment_hash BLOB PRIMARY KEY REFERENCES invoices (payment_hash) ON DELETE CASCADE,
        is_large INTEGER NOT NULL,
        rounds INTEGER NOT NULL,
        due_ms INTEGER NOT NULL,
        relays TEXT NOT NULL,
        request TEXT NOT NULL
      ) STRICT;
      CREATE INDEX zaps_large ON zaps (is_large) WHERE is_large AND rounds = 0;
    `,
  },
];

/** A request with 20 relays and a comment of 500 letters is smaller. */
const LARGE_BYTES = 2_048;
export const MAX_LARGE_REQUESTS = 2_000;

export interface Progress {
  /** These relays have yet to take the receipt. */
  readonly relays: readonly string[];
  /** Each of them has been tried this often. */
  readonly rounds: number;
  readonly dueMs: number;
}

export interface StoredZap extends Progress {
  readonly request: string;
}

interface ZapRow {
  readonly payment_hash: Uint8Array;
  readonly rounds: number;
  readonly due_ms: number;
  readonly relays: string;
  readonly request: string;
}

/** `relayUrl` cleans what it reads, and would change or refuse some URLs that it has cleaned before. */
const relayList = z.array(z.string().refine((url) => /^wss?:/.test(url) && URL.canParse(url)));

export const zapRows = new RowReader<ZapRow, StoredZap>({
  table: 'zaps',
  key: ['payment_hash'],
  decode: ({ request, relays, rounds, due_ms: dueMs }) => ({
    request,
    relays: relayList.parse(JSON.parse(relays)),
    rounds,
    dueMs,
  }),
});

const isLarge = (request: string): boolean => fromString(request).length > LARGE_BYTES;

/** Keeps a zap request until its receipt is published. It takes part in turns, so its writes share their commits. */
export class ZapStore {
  readonly #database: Database;
  readonly #dispatcher: Pick<Dispatcher, 'inTurn'>;
  #writes: Parameters<Database['run']>[] = [];

  constructor(database: Database, dispatcher: Pick<Dispatcher, 'inTurn'>) {
    this.#database = database;
    this.#dispatcher = dispatcher;
  }

  get isEmpty(): boolean {
    return this.#database.get('SELECT 1 FROM zaps LIMIT 1') === undefined;
  }

  /** Anybody can ask for invoices. Only large requests are refused, so that a flood of them stops no ordinary zap. */
  hasRoomFor(request: string): boolean {
    if (!isLarge(request)) return true;
    const sql = 'SELECT COUNT(*) AS total FROM zaps INDEXED BY zaps_large WHERE is_large AND rounds = 0';
    return (this.#database.get<{ total: number }>(sql)?.total ?? 0) < MAX_LARGE_REQUESTS;
  }

  /** Must be called in the turn that creates the invoice. */
  add(paymentHash: Uint8Array, request: string, relays: readonly string[]): void {
    const sql = 'INSERT INTO zaps VALUES (?, ?, 0, 0, ?, ?)';
    this.#writes.push([sql, paymentHash, isLarge(request), JSON.stringify(relays), request]);
  }

  /** A damaged row counts as absent. */
  get(paymentHash: Uint8Array): StoredZap | undefined {
    return zapRows.ifSound(
      this.#database,
      this.#database.get('SELECT * FROM zaps WHERE payment_hash = ?', paymentHash),
    );
  }

  /** Returns the state of the invoice's statechart, or undefined if the invoice has no stored zap. */
  invoiceState(paymentHash: Uint8Array): string | undefined {
    const sql = 'SELECT state FROM zaps CROSS JOIN invoices USING (payment_hash) WHERE payment_hash = ?';
    return this.#database.get<{ state: string }>(sql, paymentHash)?.state;
  }

  /** Returns the payment hashes of the zaps whose invoices are not open. */
  decided(): Uint8Array[] {
    const sql = "SELECT payment_hash FROM zaps CROSS JOIN invoices USING (payment_hash) WHERE state <> 'open'";
    return this.#database.all<Pick<ZapRow, 'payment_hash'>>(sql).map((row) => row.payment_hash);
  }

  save(paymentHash: Uint8Array, { relays, rounds, dueMs }: Progress): void {
    const sql = 'UPDATE zaps SET relays = ?, rounds = ?, due_ms = ? WHERE payment_hash = ?';
    this.#writeSoon(sql, JSON.stringify(relays), rounds, Math.ceil(dueMs), paymentHash);
  }

  remove(paymentHash: Uint8Array): void {
    this.#writeSoon('DELETE FROM zaps WHERE payment_hash = ?', paymentHash);
  }

  persist(): void {
    for (const write of this.#writes.splice(0)) this.#database.run(...write);
  }

  reset(): void {
    this.#writes = [];
  }

  /** If the write is lost, the next start only offers the same receipt again. */
  #writeSoon(...write: Parameters<Database['run']>): void {
    this.#dispatcher.inTurn(() => this.#writes.push(write)).catch(() => {});
  }
}
