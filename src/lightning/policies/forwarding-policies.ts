import { ppmOf, type BalanceStep, type PpmRange } from '../../../machines/forwarding/balance-fee.ts';
import type { Fees, ForwardingPolicy } from '../../../machines/forwarding/rules.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { plainRows } from '../../common/storage/row-reader.ts';

export const policyMigrations: readonly Migration[] = [
  {
    name: 'policies',
    sql: `CREATE TABLE forwarding_policies (
          channel_index INTEGER PRIMARY KEY,
          fee_base INTEGER NOT NULL,
          fee_ppm INTEGER NOT NULL,
          cltv_delta INTEGER NOT NULL
        ) STRICT;`,
  },
  {
    name: 'fees that follow the balance, and older fees',
    sql: `
          ALTER TABLE forwarding_policies ADD COLUMN follow_min_ppm INTEGER;
          ALTER TABLE forwarding_policies ADD COLUMN follow_max_ppm INTEGER;
          CREATE TABLE balance_steps (
            channel_index INTEGER PRIMARY KEY,
            step INTEGER NOT NULL,
            rate_free_ms INTEGER NOT NULL
          ) STRICT;
          CREATE TABLE older_fees (
            channel_index INTEGER NOT NULL,
            fee_base INTEGER NOT NULL,
            fee_ppm INTEGER NOT NULL,
            until_ms INTEGER NOT NULL
          ) STRICT;
          CREATE INDEX older_fees_of ON older_fees (channel_index);
        `,
  },
];

/** The part of a forwarding policy that the operator chooses. */
export interface ChosenPolicy extends Pick<
  ForwardingPolicy,
  'feeBaseMsat' | 'feeProportionalMillionths' | 'cltvExpiryDelta'
> {
  /** The range within which the proportional fee follows the balance. Without it the fee is fixed. */
  readonly follow?: PpmRange;
}

/**
 * BOLT 7, "HTLC Fees": old fees stay valid for this long after a new `channel_update`, as in Core Lightning and eclair.
 */
export const OLDER_FEES_MS = 10 * 60_000;
/** The number of older fees kept for one channel. Only an operator who changes fees by hand can make more. */
const MAX_OLDER_FEES = 16;

interface PolicyRow {
  readonly channel_index: number;
  readonly fee_base: number;
  readonly fee_ppm: number;
  readonly cltv_delta: number;
  readonly follow_min_ppm: number | null;
  readonly follow_max_ppm: number | null;
}

interface OlderFees extends Fees {
  readonly untilMs: number;
}

/**
 * Stores the forwarding policy of each channel, which is the node's own unless the operator has set another. It also
 * keeps the fees that were valid until a short while ago.
 */
export class ForwardingPolicies {
  readonly #database: Database;
  readonly #standard: ChosenPolicy;
  readonly #clock: Clock;
  readonly #chosen = new Map<number, ChosenPolicy>();
  readonly #steps = new Map<number, BalanceStep>();
  readonly #older = new Map<number, readonly OlderFees[]>();

  constructor(database: Database, standard: ChosenPolicy, clock: Clock) {
    this.#database = database;
    this.#standard = standard;
    this.#clock = clock;
    database.migrate('forwarding_policies', policyMigrations);
    this.#load();
  }

  /** The channel's present policy. Where the fee follows the balance, it is the fee of the present step. */
  of(channelIndex: number): ChosenPolicy {
    const policy = this.#chosen.get(channelIndex) ?? this.#standard;
    const { follow, feeProportionalMillionths: ppm } = policy;
    if (follow === undefined) return policy;
    const step = this.#steps.get(channelIndex)?.step;
    // The balance has not been checked yet. That happens before any peer hears of the channel.
    const first = Math.min(follow.maxPpm, Math.max(follow.minPpm, ppm));
    return { ...policy, feeProportionalMillionths: step === undefined ? first : ppmOf(follow, step) };
  }

  /** The step of a channel whose fee follows its balance; undefined until the balance was first checked. */
  stepOf(channelIndex: number): BalanceStep | undefined {
    return this.#steps.get(channelIndex);
  }

  /** Replaced fees that payers may still use. */
  olderFees(channelIndex: number): readonly Fees[] {
    const now = this.#clock.now();
    // A longer time means that the clock was set back. Without this check payers could pay an old, lower fee for days.
    return (this.#older.get(channelIndex) ?? []).filter(
      ({ untilMs }) => now < untilMs && untilMs <= now + OLDER_FEES_MS,
    );
  }

  /**
   * Changes the given fields of a channel's policy. A fixed `feeProportionalMillionths` ends the following of the
   * balance. `step` is the first step where the fee begins to follow it.
   */
  set(channelIndex: number, changes: Partial<ChosenPolicy>, step?: BalanceStep): ChosenPolicy {
    const before = this.of(channelIndex);
    const { follow: _ended, ...fixed } = before;
    const policy: ChosenPolicy = { ...(changes.feeProportionalMillionths === undefined ? before : fixed), ...changes };
    this.#database.run(
      `INSERT OR REPLACE INTO forwarding_policies (channel_index, fee_base, fee_ppm, cltv_delta, follow_min_ppm, follow_max_ppm)
       VALUES (?, ?, ?, ?, ?, ?)`,
      channelIndex,
      policy.feeBaseMsat,
      policy.feeProportionalMillionths,
      policy.cltvExpiryDelta,
      policy.follow?.minPpm,
      policy.follow?.maxPpm,
    );
    this.#chosen.set(channelIndex, policy);
    if (policy.follow === undefined) this.#forgetStep(channelIndex);
    else if (step !== undefined) this.#saveStep(channelIndex, step);
    this.noteOlder(channelIndex, before);
    return this.of(channelIndex);
  }

  /** Moves the fee of a channel that follows its balance to another step. */
  setStep(channelIndex: number, step: BalanceStep): void {
    const before = this.of(channelIndex);
    const isFirst = !this.#steps.has(channelIndex);
    this.#saveStep(channelIndex, step);
    if (!isFirst) this.noteOlder(channelIndex, before);
  }

  /** Keeps the fees that the network knew until now valid for a while, unless they are the present ones. */
  noteOlder(channelIndex: number, { feeBaseMsat, feeProportionalMillionths }: Fees): void {
    const isSame = (fees: Fees): boolean =>
      fees.feeBaseMsat === feeBaseMsat && fees.feeProportionalMillionths === feeProportionalMillionths;
    if (isSame(this.of(channelIndex))) return;
    const now = this.#clock.now();
    const older = (this.#older.get(channelIndex) ?? []).filter((fees) => now < fees.untilMs && !isSame(fees));
    const kept = [...older, { feeBaseMsat, feeProportionalMillionths, untilMs: now + OLDER_FEES_MS }].slice(
      -MAX_OLDER_FEES,
    );
    this.#older.set(channelIndex, kept);
    this.#database.run('DELETE FROM older_fees WHERE channel_index = ?', channelIndex);
    for (const fees of kept) {
      this.#database.run(
        'INSERT INTO older_fees (channel_index, fee_base, fee_ppm, until_ms) VALUES (?, ?, ?, ?)',
        channelIndex,
        fees.feeBaseMsat,
        fees.feeProportionalMillionths,
        fees.untilMs,
      );
    }
  }

  #saveStep(channelIndex: number, step: BalanceStep): void {
    this.#database.run(
      'INSERT OR REPLACE INTO balance_steps (channel_index, step, rate_free_ms) VALUES (?, ?, ?)',
      channelIndex,
      step.step,
      step.rateFreeAtMs,
    );
    this.#steps.set(channelIndex, step);
  }

  #forgetStep(channelIndex: number): void {
    this.#database.run('DELETE FROM balance_steps WHERE channel_index = ?', channelIndex);
    this.#steps.delete(channelIndex);
  }

  /** A channel whose policy is damaged gets the node's default policy. */
  #read<Row extends { readonly channel_index: number }>(table: string): Row[] {
    const rows = this.#database.all<Row>(`SELECT * FROM ${table} ORDER BY rowid`);
    return plainRows<Row>(table, ['channel_index']).all(this.#database, rows);
  }

  #load(): void {
    for (const row of this.#read<PolicyRow>('forwarding_policies')) {
      const { follow_min_ppm: minPpm, follow_max_ppm: maxPpm } = row;
      this.#chosen.set(row.channel_index, {
        feeBaseMsat: row.fee_base,
        feeProportionalMillionths: row.fee_ppm,
        cltvExpiryDelta: row.cltv_delta,
        ...(minPpm !== null && maxPpm !== null && { follow: { minPpm, maxPpm } }),
      });
    }
    const steps = this.#read<{ channel_index: number; step: number; rate_free_ms: number }>('balance_steps');
    for (const row of steps) this.#steps.set(row.channel_index, { step: row.step, rateFreeAtMs: row.rate_free_ms });
    this.#database.run('DELETE FROM older_fees WHERE until_ms <= ?', this.#clock.now());
    const older = this.#read<{ channel_index: number; fee_base: number; fee_ppm: number; until_ms: number }>(
      'older_fees',
    );
    for (const {
      channel_index: index,
      fee_base: feeBaseMsat,
      fee_ppm: feeProportionalMillionths,
      until_ms: untilMs,
    } of older) {
      this.#older.set(index, [...(this.#older.get(index) ?? []), { feeBaseMsat, feeProportionalMillionths, untilMs }]);
    }
  }
}
