import { bytesOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { Answer } from '../admission/answer.ts';
import type { AnswerStore, KeyedDebit, PaidBefore, RequestKey } from '../store.ts';
import type { Account } from './account.ts';

/** A larger answer is not kept: its handler runs again, at no charge. */
export const MAX_KEPT_BYTES = 65_536;
export const KEPT_MS = 24 * 60 * 60 * 1000;
/** Only the newest are kept, so that clients cannot fill the disk. */
export const MAX_ANSWERS = 10_000;
/** Old ones are looked for when this many new ones have come. */
const PRUNE_EVERY = 500;

/** Returns an answer as it is kept: status and headers as JSON, and the body. Returns undefined if it is too large. */
export function keptOf(answer: Answer | undefined): { readonly head: string; readonly body: Uint8Array } | undefined {
  if (answer === undefined) return undefined;
  const { status, headers } = answer;
  const body = typeof answer.body === 'string' ? new TextEncoder().encode(answer.body) : answer.body;
  return body.length <= MAX_KEPT_BYTES ? { head: JSON.stringify({ status, headers }), body } : undefined;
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
export class KeptAnswers implements AnswerStore {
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

  /** No other process runs requests. */
  claim(_account: Account, key: RequestKey): PaidBefore | undefined {
    return this.find(key);
  }

  release(): void {}

  /** Must be called in the transaction of the debit. */
  write({ key, spentMsat, first }: KeyedDebit): void {
    if (first === undefined) this.#raise(key, spentMsat);
    else this.add(key, spentMsat, first.answer, first.isRedirect);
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
    const kept = keptOf(answer);
    this.#database.run(
      `INSERT OR REPLACE INTO answers (credit_id, key, request_hash, paid_ms, spent_msat, repeats, is_redirect, head, body)
       VALUES (?, ?, ?, ?, ?, 0, ?, ?, ?)`,
      bytesOf(creditId),
      key,
      requestHash,
      now,
      spentMsat,
      Number(isRedirect),
      kept?.head,
      kept?.body,
    );
    this.#names.add(`${creditId} ${key}`);
    if (this.#added++ % PRUNE_EVERY > 0) return;
    const old = 'WHERE number <= (SELECT max(number) FROM answers) - ? OR paid_ms <= ?';
    const limits = [MAX_ANSWERS, now - KEPT_MS];
    const pruned = this.#database.all<Named>(`${NAMES} ${old}`, ...limits);
    this.#database.run(`DELETE FROM answers ${old}`, ...limits);
    for (const { name } of pruned) this.#names.delete(name);
  }

  /** Notes that a request has cost more by now. */
  #raise({ creditId, key }: RequestKey, spentMsat: Msat): void {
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
