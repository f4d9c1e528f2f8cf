import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { backoff } from '../../../common/runtime/tasks.ts';
import type { Account } from '../credit/account.ts';
import { keptOf, KEPT_MS, MAX_ANSWERS } from '../credit/kept-answers.ts';
import type { AnswerStore, KeyedDebit, PaidBefore, RequestKey } from '../store.ts';
import { paidBeforeOf, type ClaimJson, type DebitJson } from './batch-parts.ts';
import type { Batches } from './batches.ts';
import type { Connection } from './connection.ts';

const FIRST_WAIT_MS = 10;
const LONGEST_WAIT_MS = 250;

interface Claim {
  readonly json: ClaimJson;
  /** True once the whole answer is kept. A repetition gets it without a claim, so this one is in nobody's way. */
  isAnswered: boolean;
}

/** Lets one run at a time have an idempotency key, on whichever instance. */
export class PostgresAnswers implements AnswerStore {
  readonly #connection: Connection;
  readonly #batches: Batches;
  readonly #claims = new WeakMap<RequestKey, Claim>();

  constructor(connection: Connection, batches: Batches) {
    this.#connection = connection;
    this.#batches = batches;
  }

  async claim(account: Account, key: RequestKey, stop: () => void): Promise<PaidBefore | undefined> {
    const json = { key: Buffer.from(key.key).toString('hex'), run: randomUUID() };
    let outcome = await this.#batches.claim(account, json);
    for (let waitMs = FIRST_WAIT_MS; outcome === 'busy'; waitMs = backoff(waitMs, LONGEST_WAIT_MS)) {
      await sleep(waitMs);
      outcome = await this.#batches.claim(account, json);
    }
    const before = outcome === 'new' ? undefined : paidBeforeOf(outcome);
    if (before?.answer === undefined) {
      this.#claims.set(key, { json, isAnswered: false });
      this.#batches.keepClaim(account, json, stop);
    }
    return before;
  }

  async countRepeat({ creditId, key }: RequestKey): Promise<void> {
    const sql = 'UPDATE runnel_paywall.answers SET repeats = repeats + 1 WHERE account_id = $1 AND key = $2';
    await this.#connection.query(sql, creditId, Buffer.from(key));
  }

  release(account: Account, key: RequestKey): void {
    const claim = this.#claims.get(key);
    if (claim !== undefined) this.#batches.endClaim(account, claim.json, !claim.isAnswered);
  }

  /** Returns the debit with what it writes under its key. */
  withKey(debit: DebitJson, { key, spentMsat, first }: KeyedDebit): DebitJson {
    const claim = this.#claims.get(key) as Claim;
    const kept = keptOf(first?.answer);
    claim.isAnswered ||= kept !== undefined;
    return {
      key: claim.json.key,
      run: claim.json.run,
      allMsat: String(spentMsat),
      requestHash: Buffer.from(key.requestHash).toString('hex'),
      isRedirect: first?.isRedirect,
      head: kept?.head,
      body: kept && Buffer.from(kept.body).toString('base64'),
      ...debit,
    };
  }

  /** Keys of the last minute stay however many they are, since a buyer repeats a request within that time. */
  async prune(): Promise<void> {
    await this.#connection.query(
      `DELETE FROM runnel_paywall.answers WHERE ctid = ANY (ARRAY(
         SELECT ctid FROM runnel_paywall.answers
         WHERE coalesce(claimed_until < now(), true) AND coalesce(paid_at < greatest(now() - interval '${KEPT_MS} ms',
           (SELECT least(paid_at, now() - interval '1 minute') FROM runnel_paywall.answers WHERE paid_at IS NOT NULL
            ORDER BY paid_at DESC OFFSET ${MAX_ANSWERS - 1} LIMIT 1)), true)
         LIMIT 200000 FOR UPDATE SKIP LOCKED))`,
    );
  }
}
