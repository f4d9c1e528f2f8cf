import { hexOf } from '../../../protocols/hex.ts';
import type { Approval } from '../../../protocols/signer/messages.ts';
import type { Msat } from '../../../protocols/units.ts';
import { Refusal } from './rules.ts';
import type { TurnWrites } from './turn-writes.ts';

export const APPROVAL_MS = 24 * 60 * 60_000;
const MAX_APPROVALS = 100;

type Named = Pick<Approval, 'kind' | 'subject'>;
type Dated = Approval & { readonly timeMs: number };

const keyOf = ({ kind, subject }: Named): string => `${kind} ${hexOf(subject)}`;

/** Holds the payments and withdrawals that the owner has allowed above the spending limit, each for one use. */
export class Approvals {
  readonly #writes: TurnWrites;
  readonly #now: () => number;
  readonly #approvals = new Map<string, Dated>();

  constructor(writes: TurnWrites, now: () => number) {
    this.#writes = writes;
    this.#now = now;
  }

  list(): Dated[] {
    return [...this.#approvals.values()].filter((each) => this.#isValid(each));
  }

  amountMsat(named: Named): Msat {
    const approval = this.#approvals.size === 0 ? undefined : this.#approvals.get(keyOf(named));
    return approval !== undefined && this.#isValid(approval) ? approval.amountMsat : 0n;
  }

  /** Replaces an earlier approval of the same subject. An amount of 0 withdraws it. */
  put({ kind, subject, amountMsat }: Approval): void {
    for (const each of this.#approvals.values()) if (!this.#isValid(each)) this.delete(each);
    this.delete({ kind, subject });
    if (amountMsat === 0n) return;
    if (this.#approvals.size >= MAX_APPROVALS)
      throw new Refusal('capacity', `the signer has ${MAX_APPROVALS} approvals that the node has not used`);
    const approval = { kind, subject, amountMsat, timeMs: this.#now() };
    this.#approvals.set(keyOf(approval), approval);
    const sql = 'INSERT OR REPLACE INTO signer_approvals VALUES (?, ?, ?, ?)';
    this.#writes.run(keyOf(approval), sql, kind, subject, amountMsat, approval.timeMs);
  }

  delete({ kind, subject }: Named): void {
    const key = keyOf({ kind, subject });
    if (this.#approvals.delete(key))
      this.#writes.run(key, 'DELETE FROM signer_approvals WHERE kind = ? AND subject = ?', kind, subject);
  }

  load(): void {
    this.#approvals.clear();
    const sql = 'SELECT * FROM signer_approvals';
    for (const row of this.#writes.database.all<Named & { amount_msat: Msat; time_ms: number }>(sql)) {
      const { kind, subject, amount_msat: amountMsat, time_ms: timeMs } = row;
      this.#approvals.set(keyOf(row), { kind, subject, amountMsat, timeMs });
    }
  }

  /** An approval from the future was made while the clock was wrong, and must not last until that date. */
  #isValid({ timeMs }: Dated): boolean {
    return Math.abs(this.#now() - timeMs) < APPROVAL_MS;
  }
}
