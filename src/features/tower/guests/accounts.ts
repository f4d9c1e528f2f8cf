import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { DoorOptions } from '../tower-options.ts';
import type { Bill, BillStatus } from './cashier.ts';
import type { Sessions, Usage } from './sessions.ts';

/** The tower keeps an invitation's blobs for so many blocks after its days, which is two weeks. */
export const GRACE_BLOCKS = 2_016;
/** An invitation holds at most so many sessions. With lnd's size of 1,024 that is 100 million states. */
export const MAX_SESSIONS = 100_000;
const DAY_MS = 86_400_000;

/** An invitation or a renewal gives room for so many more states, and so many more days. */
export interface Allowance {
  readonly updates: number;
  readonly days: number;
}

export interface GivenAllowance extends Allowance {
  /** Undefined for one that is free. */
  readonly bill: (Bill & Pick<BillStatus, 'status'>) | undefined;
  /** The allowance counts from this time, at which it was given or paid. Undefined while it is unpaid. */
  readonly sinceMs: number | undefined;
}

/** The guests of one invitation share an account. */
export interface Account extends Usage {
  /** Only an account that is `active` gets new sessions. Those of one in its `grace` are still honoured. */
  readonly standing: 'unpaid' | 'active' | 'grace' | 'lapsed';
  readonly quotaUpdates: number;
  readonly untilMs: number | undefined;
  /** The blobs are deleted from this block on. Undefined until a block has come after the last day. */
  readonly lapseHeight: number | undefined;
  readonly heardAtMs: number | undefined;
  /** The oldest comes first. */
  readonly allowances: readonly GivenAllowance[];
}

interface AllowanceRow extends Allowance {
  readonly id: number;
  readonly price_msat: Msat | null;
  readonly invoice: string | null;
  readonly payment_hash: Uint8Array | null;
  readonly since_ms: number | null;
}

interface AccountRow {
  readonly heard_at_ms: number | null;
  readonly over_height: number | null;
  readonly over_until_ms: number | null;
}

type AccountsOptions = Pick<DoorOptions, 'database' | 'clock' | 'cashier' | 'follower'>;

/** Keeps what each invitation for guests allows. An account's standing follows from its allowances and the time. */
export class Accounts {
  readonly #options: AccountsOptions;
  readonly #database: Database;
  readonly #sessions: Sessions;

  constructor(sessions: Sessions, options: AccountsOptions) {
    this.#options = options;
    this.#database = options.database;
    this.#sessions = sessions;
  }

  get invitationIds(): number[] {
    return this.#database.all<{ id: number }>('SELECT invitation_id AS id FROM guest_accounts').map(({ id }) => id);
  }

  /** Adds an allowance, and opens the account with its first. Must be called within a transaction. */
  allow(invitationId: number, { updates, days }: Allowance, bill: Bill | undefined): void {
    this.#database.run('INSERT OR IGNORE INTO guest_accounts (invitation_id) VALUES (?)', invitationId);
    this.#database.run(
      `INSERT INTO guest_allowances (invitation_id, updates, days, price_msat, invoice, payment_hash, since_ms)
       VALUES (?, ?, ?, ?, ?, ?, ?)`,
      invitationId,
      updates,
      days,
      bill?.priceMsat,
      bill?.invoice,
      bill?.paymentHash,
      bill === undefined ? this.#options.clock.now() : undefined,
    );
  }

  /** Returns an account as it is now. A payment that the node has taken since the last call is written down. */
  get(invitationId: number): Account {
    const { clock, follower } = this.#options;
    const row = this.#database.get<AccountRow>('SELECT * FROM guest_accounts WHERE invitation_id = ?', invitationId);
    const allowances = this.#database
      .all<AllowanceRow>('SELECT * FROM guest_allowances WHERE invitation_id = ? ORDER BY id', invitationId)
      .map((each) => this.#allowanceOf(each));
    const { quotaUpdates, untilMs } = sumUp(allowances);
    const isOver = untilMs !== undefined && clock.now() >= untilMs;
    const overHeight = isOver && row?.over_until_ms === untilMs ? (row.over_height ?? undefined) : undefined;
    const lapseHeight = overHeight === undefined ? undefined : overHeight + GRACE_BLOCKS;
    const afterDays = (follower.tip?.height ?? 0) >= (lapseHeight ?? Infinity) ? 'lapsed' : 'grace';
    return {
      standing: untilMs === undefined ? 'unpaid' : isOver ? afterDays : 'active',
      quotaUpdates,
      untilMs,
      lapseHeight,
      heardAtMs: row?.heard_at_ms ?? undefined,
      allowances,
      ...this.#sessions.usage(invitationId),
    };
  }

  /** Returns how many updates a new session of the invitation may have. */
  updatesLeft(invitationId: number): number {
    const { standing, sessions, quotaUpdates, grantedUpdates } = this.get(invitationId);
    return standing === 'active' && sessions < MAX_SESSIONS ? quotaUpdates - grantedUpdates : 0;
  }

  noteHeard(invitationId: number, nowMs: number): void {
    this.#database.run('UPDATE guest_accounts SET heard_at_ms = ? WHERE invitation_id = ?', nowMs, invitationId);
  }

  /**
   * Begins an account's grace, takes it back after a renewal, or deletes the sessions after it. `height` must be that of
   * the best block: a tower that catches up would count blocks of the paid days as grace.
   */
  review(invitationId: number, height: number): void {
    const { standing, lapseHeight, untilMs } = this.get(invitationId);
    if (standing === 'lapsed') this.#sessions.lapse(invitationId);
    if (lapseHeight !== undefined) return;
    const sql = 'UPDATE guest_accounts SET over_height = ?, over_until_ms = ? WHERE invitation_id = ?';
    this.#database.run(sql, standing === 'grace' ? height : undefined, untilMs, invitationId);
  }

  #allowanceOf({ id, updates, days, price_msat, invoice, payment_hash, since_ms }: AllowanceRow): GivenAllowance {
    if (price_msat === null || invoice === null || payment_hash === null)
      return { updates, days, bill: undefined, sinceMs: since_ms ?? undefined };
    const known: BillStatus =
      since_ms === null ? this.#collect(id, payment_hash) : { status: 'paid', paidAtMs: since_ms };
    const bill = { priceMsat: price_msat, invoice, paymentHash: payment_hash, status: known.status };
    return { updates, days, bill, sinceMs: known.status === 'paid' ? known.paidAtMs : undefined };
  }

  /** A tower that runs without its node for a while cannot learn of a payment. It learns of it later. */
  #collect(allowanceId: number, paymentHash: Uint8Array): BillStatus {
    const known = this.#options.cashier?.statusOf(paymentHash) ?? { status: 'open' };
    if (known.status === 'paid')
      this.#database.run('UPDATE guest_allowances SET since_ms = ? WHERE id = ?', known.paidAtMs, allowanceId);
    return known;
  }
}

/** The days of a renewal follow those before it, or begin with its payment if those were over by then. */
function sumUp(allowances: readonly GivenAllowance[]): Pick<Account, 'quotaUpdates' | 'untilMs'> {
  const counted = allowances.flatMap(({ sinceMs, ...each }) => (sinceMs === undefined ? [] : { sinceMs, ...each }));
  let [quotaUpdates, untilMs]: [number, number | undefined] = [0, undefined];
  for (const { updates, days, sinceMs } of counted.sort((a, b) => a.sinceMs - b.sinceMs)) {
    quotaUpdates += updates;
    if (days > 0) untilMs = Math.max(untilMs ?? 0, sinceMs) + days * DAY_MS;
  }
  return { quotaUpdates, untilMs };
}
