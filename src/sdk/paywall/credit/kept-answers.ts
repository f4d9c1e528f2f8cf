import { bytesOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { Answer } from '../admission/answer.ts';

/** A larger answer is not kept: its handler runs again, at no charge. */
export const MAX_KEPT_BYTES = 65_536;
const KEPT_MS = 24 * 60 * 60 * 1000;
/** Only the newest are kept, so that clients cannot fill the disk. */
const MAX_ANSWERS = 10_000;
/** Old ones are looked for when this many new ones have come. */
const PRUNE_EVERY = 500;

/** The key that a client gave to a request, so that it can repeat it at no charge. */
export interface RequestKey {
  readonly creditId: string;
  readonly key: string;
  /** Of the request's method and address: a key is for one request. */
  readonly requestHash: Uint8Array;
}

/** What is known of a request that was paid for. */
export interface PaidBefore {
  readonly requestHash: Uint8Array;
  readonly isRedirect: boolean;
  readonly spentMsat: Msat;
  /** How often the handler ran again for it. */
  readonly repeats: number;
  readonly answer: Answer | undefined;
}

interface AnswerRow {
  readonly request_hash: Uint8Array;
  readonly spent_msat: Msat;
  readonly repeats: number;
  readonly is_redirect: number;
  readonly head: string | null;
  readonly body: Uint8Array | null;
}

/** A request's name is the id of its credit and its key. */
const NAMES = "SELECT lower(hex(credit_id)) || ' ' || key AS name FROM answers";
interface Named {
  readonly name: string;
}

/** Remembers requests that were paid for by the key that the client gave them, and small answers with them. */
export class KeptAnswers {
  readonly #database: Database;
  readonly #clock: Pick<Clock, 'now'>;
  /** Has the names of all requests on disk. Nearly every key is new, and a search of the file takes long to say so. */
  readonly #names: Set<string>;
  #added = 0;

  constructor(database: Database, clock: Pick<Clock, 'now'>) {
    this.#database = database;
    this.#clock = clock;
    this.#names = new Set(database.all<Named>(NAMES).map(({ name }) => name));
  }

  find({ creditId, key }: Pick<RequestKey, 'creditId' | 'key'>): PaidBefore | undefined {
    if (!this.#names.has(`${creditId} ${key}`)) return undefined;
    const row = this.#database.get<AnswerRow>(
      `SELECT request_hash, spent_msat, repeats, is_redirect, head, body FROM answers
       WHERE credit_id = ? AND key = ? AND paid_ms > ?`,
      bytesOf(creditId),
      key,
      this.#clock.now() - KEPT_MS,
    );
    if (row === undefined) return undefined;
    const head = row.head === null ? undefined : (JSON.parse(row.head) as Omit<Answer, 'body'>);
    return {
      requestHash: row.request_hash,
      isRedirect: row.is_redirect === 1,
      spentMsat: row.spent_msat,
      repeats: row.repeats,
      answer: head && { ...head, body: row.body ?? new Uint8Array() },
    };
  }

  /** Remembers a request. Must be called in the transaction of its debit. */
  add(
    { creditId, key, requestHash }: RequestKey,
    spentMsat: Msat,
    answer: Answer | undefined,
    isRedirect = false,
  ): void {
    const now = this.#clock.now();
    const body = typeof answer?.body === 'string' ? new TextEncoder().encode(answer.body) : answer?.body;
    const isKept = answer !== undefined && body !== undefined && body.length <= MAX_KEPT_BYTES;
    this.#database.run(
      `INSERT OR REPLACE INTO answers (credit_id, key, request_hash, paid_ms, spent_msat, repeats, is_redirect, head, body)
       VALUES (?, ?, ?, ?, ?, 0, ?, ?, ?)`,
      bytesOf(creditId),
      key,
      requestHash,
      now,
      spentMsat,
      Number(isRedirect),
      isKept ? JSON.stringify({ status: answer.status, headers: answer.headers }) : null,
      isKept ? body : null,
    );
    this.#names.add(`${creditId} ${key}`);
    if (this.#added++ % PRUNE_EVERY > 0) return;
    const old = 'WHERE number <= (SELECT max(number) FROM answers) - ? OR paid_ms <= ?';
    const limits = [MAX_ANSWERS, now - KEPT_MS];
    const pruned = this.#database.all<Named>(`${NAMES} ${old}`, ...limits);
    this.#database.run(`DELETE FROM answers ${old}`, ...limits);
    for (const { name } of pruned) this.#names.delete(name);
  }

  /** Notes that a request has cost more by now. Must be called in the transaction of its debit. */
  raise({ creditId, key }: RequestKey, spentMsat: Msat): void {
    this.#database.run(
      'UPDATE answers SET spent_msat = max(spent_msat, ?) WHERE credit_id = ? AND key = ?',
      spentMsat,
      bytesOf(creditId),
      key,
    );
  }

  countRepeat({ creditId, key }: Pick<RequestKey, 'creditId' | 'key'>): void {
    this.#database.run(
      'UPDATE answers SET repeats = repeats + 1 WHERE credit_id = ? AND key = ?',
      bytesOf(creditId),
      key,
    );
  }
}
