import { randomUUID } from 'node:crypto';
import type { Voucher } from '../../../../machines/stream/terms.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { Account } from '../credit/account.ts';
import { KEPT_MS } from '../credit/kept-answers.ts';
import { PaywallError } from '../errors.ts';
import { observe, voucherJson } from './batch-parts.ts';
import type { ClaimJson, ClaimOutcome, DebitJson, Outcome, Part } from './batch-parts.ts';
import type { Connection } from './connection.ts';

/** Holds and claims of an instance that has died are in the way for this long. */
const LEASE_MS = 10_000;
/** A paused answer hears this often of payments to other instances. Every fourth time, holds and claims are renewed. */
const TICK_MS = 250;
const TICKS_PER_RENEWAL = 4;
/** A batch keeps its accounts locked until it ends. */
const MAX_ACCOUNTS = 256;
/**
 * A batch takes no more questions than this of one account, and no further account once it has as many. Each debit and
 * each claim may carry a kept answer, and a batch that is too large fails for all buyers.
 */
const MAX_QUESTIONS = 256;

const RUN_BATCH = `SELECT coalesce(json_agg(outcome), '[]') AS outcomes
  FROM runnel_paywall.run_batch($1, $2, '${LEASE_MS} ms', '${KEPT_MS} ms') AS outcome`;

interface Asked<Question, Verdict> {
  readonly question: Question;
  readonly resolve: (verdict: Verdict) => void;
  readonly reject: (error: unknown) => void;
}

interface PendingDebit {
  readonly reservedMsat: Msat;
  /** It is called when the batch leaves, by when most handlers have ended their answer. */
  readonly json: () => DebitJson;
}

/** `heldElsewhere` means that the amount would be free but for the holds of other instances. */
export type Reservation = 'reserved' | 'refused' | 'heldElsewhere';

/** What waits for the next batch. */
class Questions {
  readonly vouchers: Voucher[] = [];
  readonly debits: Asked<PendingDebit, void>[] = [];
  readonly wants: Asked<Msat, Reservation>[] = [];
  readonly releases: ClaimJson[] = [];
  readonly claims: Asked<ClaimJson, ClaimOutcome>[] = [];
  readonly reads: Asked<undefined, boolean>[] = [];
  renews = false;

  /** Counts what makes a statement longer. */
  get size(): number {
    return this.vouchers.length + this.debits.length + this.wants.length + this.releases.length + this.claims.length;
  }
}

/** What this instance has at stake in one account. */
interface Stake {
  account: Account;
  heldMsat: Msat;
  /** The claims of the runs under way, with the way to stop each. */
  readonly runs: Map<ClaimJson, () => void>;
  watchers: number;
}

/**
 * Gathers what requests ask of their accounts, and sends it as one statement. One is under way at a time, while the next
 * fills. A batch is never sent twice: if its answer is lost, its requests fail as if this instance had died.
 */
export class Batches {
  readonly #connection: Connection;
  readonly #tasks: Tasks;
  readonly #instance = randomUUID();
  readonly #stakes = new Map<string, Stake>();
  readonly #waiting = new Map<Stake, Questions[]>();
  #sent: ReadonlyMap<Stake, Questions> = new Map();
  #running: Promise<void> | undefined;
  #ticks = 0;
  #isTickDue = false;

  constructor(connection: Connection, clock: Clock) {
    this.#connection = connection;
    this.#tasks = new Tasks(clock);
  }

  /** Brings the account up to date, after all that was asked before. Resolves with false if there is no such account. */
  read(account: Account): Promise<boolean> {
    return new Promise((resolve, reject) => this.#next(account).reads.push({ question: undefined, resolve, reject }));
  }

  accept(account: Account, voucher: Voucher): void {
    this.#next(account).vouchers.push(voucher);
  }

  reserve(account: Account, question: Msat): Promise<Reservation> {
    return new Promise((resolve, reject) => this.#next(account).wants.push({ question, resolve, reject }));
  }

  release(account: Account, reservedMsat: Msat): void {
    this.#stakeIn(account).heldMsat -= reservedMsat;
    this.#next(account);
  }

  debit(account: Account, question: PendingDebit): Promise<void> {
    return new Promise((resolve, reject) => this.#next(account).debits.push({ question, resolve, reject }));
  }

  claim(account: Account, question: ClaimJson): Promise<ClaimOutcome> {
    return new Promise((resolve, reject) => this.#next(account).claims.push({ question, resolve, reject }));
  }

  /** Renews a claim until `endClaim`. */
  keepClaim(account: Account, claim: ClaimJson, stop: () => void): void {
    this.#stakeIn(account).runs.set(claim, stop);
  }

  /** With `isInTheWay`, the database hears of it at once. */
  endClaim(account: Account, claim: ClaimJson, isInTheWay: boolean): void {
    const stake = this.#stakes.get(account.id);
    if (stake?.runs.delete(claim) !== true) return;
    if (isInTheWay) this.#next(account).releases.push(claim);
    else this.#forgetIfDone(stake);
  }

  /** Keeps the account up to date until the returned function is called. */
  watch(account: Account): () => void {
    const stake = this.#stakeIn(account);
    let isWatching = true;
    stake.watchers++;
    return () => {
      if (isWatching) stake.watchers--;
      isWatching = false;
    };
  }

  /** Resolves once all that was asked so far has been sent and answered, or has failed. */
  async flush(): Promise<void> {
    const last = [...this.#sent.keys(), ...this.#waiting.keys()].at(-1);
    if (last === undefined) return;
    const crowded = [...this.#waiting].filter(([, queue]) => queue.length > 1).map(([stake]) => stake);
    await Promise.allSettled([last, ...crowded].map(({ account }) => this.read(account)));
  }

  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** What requests still hold after this expires by itself. */
  async close(): Promise<void> {
    this.#tasks.stop();
    await this.idle();
  }

  #stakeIn(account: Account): Stake {
    let stake = this.#stakes.get(account.id);
    if (stake === undefined) {
      stake = { account, heldMsat: 0n, runs: new Map(), watchers: 0 };
      this.#stakes.set(account.id, stake);
      this.#tickSoon();
    }
    stake.account = account;
    return stake;
  }

  #next(account: Account): Questions {
    const stake = this.#stakeIn(account);
    let queue = this.#waiting.get(stake);
    if (queue === undefined) this.#waiting.set(stake, (queue = []));
    let questions = queue.at(-1);
    if (questions === undefined || questions.size >= MAX_QUESTIONS) queue.push((questions = new Questions()));
    this.#running ??= this.#run();
    return questions;
  }

  #forgetIfDone(stake: Stake): void {
    const isDone = stake.heldMsat === 0n && stake.runs.size === 0 && stake.watchers === 0;
    if (isDone && !this.#waiting.has(stake) && !this.#sent.has(stake)) this.#stakes.delete(stake.account.id);
  }

  #tickSoon(): void {
    if (this.#isTickDue) return;
    this.#isTickDue = true;
    this.#tasks.after(TICK_MS, () => {
      const renews = ++this.#ticks % TICKS_PER_RENEWAL === 0;
      for (const stake of this.#stakes.values()) {
        this.#forgetIfDone(stake);
        const isDue = stake.watchers > 0 || (renews && (stake.heldMsat > 0n || stake.runs.size > 0));
        if (isDue) this.#next(stake.account).renews ||= renews;
      }
      this.#isTickDue = false;
      if (this.#stakes.size > 0) this.#tickSoon();
    });
  }

  async #run(): Promise<void> {
    do {
      // The requests that the last batch let go on ask again in the same turn of the event loop, and share the next.
      await new Promise(setImmediate);
      await this.#send();
    } while (this.#waiting.size > 0);
    this.#running = undefined;
  }

  /** An account with more questions than one batch takes goes behind the others. */
  #takeBatch(): [Stake, Questions][] {
    const batch: [Stake, Questions][] = [];
    let size = 0;
    for (const [stake, queue] of [...this.#waiting].slice(0, MAX_ACCOUNTS)) {
      const questions = queue.shift() as Questions;
      batch.push([stake, questions]);
      this.#waiting.delete(stake);
      if (queue.length > 0) this.#waiting.set(stake, queue);
      size += questions.size;
      if (size >= MAX_QUESTIONS) break;
    }
    return batch.sort(([a], [b]) => (a.account.id < b.account.id ? -1 : 1));
  }

  async #send(): Promise<void> {
    const batch = this.#takeBatch();
    for (const [stake, { debits }] of batch) {
      for (const { question } of debits) stake.heldMsat -= question.reservedMsat;
    }
    this.#sent = new Map(batch);
    try {
      const parts = JSON.stringify(batch.map(([stake, questions]) => partOf(stake, questions)));
      const [row] = await this.#connection.query<{ outcomes: (Outcome | null)[] }>(RUN_BATCH, this.#instance, parts);
      for (const [index, [stake, questions]] of batch.entries()) hear(stake, questions, row?.outcomes[index] ?? null);
    } catch (error) {
      for (const [, { debits, wants, claims, reads }] of batch) {
        for (const { reject } of [...debits, ...wants, ...claims, ...reads]) reject(error);
      }
    }
    this.#sent = new Map();
    for (const [stake] of batch) this.#forgetIfDone(stake);
  }
}

function partOf({ account, heldMsat, runs }: Stake, questions: Questions): Part {
  return {
    id: account.id,
    vouchers: questions.vouchers.map(voucherJson),
    debits: questions.debits.map(({ question }) => question.json()),
    heldMsat: String(heldMsat),
    wantsMsat: questions.wants.map(({ question }) => String(question)),
    releases: questions.releases,
    renewals: questions.renews ? [...runs.keys()] : [],
    claims: questions.claims.map(({ question }) => question),
  };
}

function hear(stake: Stake, { debits, wants, claims, reads }: Questions, outcome: Outcome | null): void {
  observe(stake.account, outcome);
  for (const [index, { resolve, reject }] of debits.entries()) {
    if (outcome?.debits[index] === true) resolve();
    else reject(overtaken());
  }
  for (const [index, { question, resolve }] of wants.entries()) {
    if (outcome?.wants[index] === true) {
      stake.heldMsat += question;
      resolve('reserved');
    } else {
      const isHeld = outcome !== null && question <= BigInt(outcome.freeMsat) + BigInt(outcome.othersMsat);
      resolve(isHeld ? 'heldElsewhere' : 'refused');
    }
  }
  for (const [index, { resolve }] of claims.entries()) resolve(outcome?.claims[index] ?? 'new');
  for (const { resolve } of reads) resolve(outcome !== null);
  if (outcome === null || outcome.stops.length === 0) return;
  for (const [{ run }, stop] of stake.runs) if (outcome.stops.includes(run)) stop();
}

const overtaken = (): PaywallError =>
  new PaywallError(
    'paywall_store',
    'a response was withheld and not charged, because another instance took over its credit or its idempotency ' +
      `key meanwhile. That happens when this instance stalls or cannot reach PostgreSQL for ${LEASE_MS / 1_000} ` +
      'seconds',
  );
