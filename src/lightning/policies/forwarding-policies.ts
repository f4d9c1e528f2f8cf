import { ppmOf, type BalanceStep, type PpmRange } from '../../../machines/forwarding/balance-fee.ts';
import type { Fees, ForwardingPolicy } from '../../../machines/forwarding/rules.ts';
import { hasInboundFee, type InboundFee } from '../../../protocols/gossip/inbound-fee.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { plainRows, type Format } from '../../common/storage/row-reader.ts';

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
  {
    // A discount is stored without its minus sign.
    name: 'HTLC limits, the forwarding switch and inbound discounts',
    sql: `
          ALTER TABLE forwarding_policies ADD COLUMN htlc_min_msat INTEGER;
          ALTER TABLE forwarding_policies ADD COLUMN htlc_max_msat INTEGER;
          ALTER TABLE forwarding_policies ADD COLUMN is_switched_off INTEGER NOT NULL DEFAULT 0;
          ALTER TABLE forwarding_policies ADD COLUMN discount_base INTEGER NOT NULL DEFAULT 0;
          ALTER TABLE forwarding_policies ADD COLUMN discount_ppm INTEGER NOT NULL DEFAULT 0;
          ALTER TABLE older_fees ADD COLUMN discount_base INTEGER NOT NULL DEFAULT 0;
          ALTER TABLE older_fees ADD COLUMN discount_ppm INTEGER NOT NULL DEFAULT 0;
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
  /** Where one of these is absent, the channel's own limit applies. See `htlcLimits`. */
  readonly htlcMinimumMsat?: Msat | undefined;
  readonly htlcMaximumMsat?: Msat | undefined;
  readonly isSwitchedOff?: true | undefined;
  /** The discount for forwards that arrive over the channel. Its values are zero or negative, and never both zero. */
  readonly inboundFee?: InboundFee | undefined;
}

/** The fees of one `channel_update`. */
export type KnownFees = Fees & Pick<ChosenPolicy, 'inboundFee'>;

/**
 * BOLT 7, "HTLC Fees": old fees stay valid for this long after a new `channel_update`, as in Core Lightning and eclair.
 */
export const OLDER_FEES_MS = 10 * 60_000;
/** The number of older fees kept for one channel. The announcer publishes no more updates in `OLDER_FEES_MS`. */
const MAX_OLDER_FEES = 20;

interface FeesRow {
  readonly channel_index: number;
  readonly fee_base: number;
  readonly fee_ppm: number;
  readonly discount_base: number;
  readonly discount_ppm: number;
}

interface PolicyRow extends FeesRow {
  readonly cltv_delta: number;
  readonly follow_min_ppm: number | null;
  readonly follow_max_ppm: number | null;
  readonly htlc_min_msat: number | bigint | null;
  readonly htlc_max_msat: number | bigint | null;
  readonly is_switched_off: number;
}

interface OlderFees extends KnownFees {
  readonly untilMs: number;
}

/** The values of `fee_base`, `fee_ppm`, `discount_base` and `discount_ppm`. */
const feeColumns = ({ feeBaseMsat, feeProportionalMillionths, inboundFee }: KnownFees): number[] => [
  feeBaseMsat,
  feeProportionalMillionths,
  Math.abs(inboundFee?.baseMsat ?? 0),
  Math.abs(inboundFee?.proportionalMillionths ?? 0),
];

function feesOf(row: FeesRow): KnownFees {
  const inboundFee = { baseMsat: 0 - row.discount_base, proportionalMillionths: 0 - row.discount_ppm };
  return {
    feeBaseMsat: row.fee_base,
    feeProportionalMillionths: row.fee_ppm,
    ...(hasInboundFee(inboundFee) && { inboundFee }),
  };
}

/** A value that does not fit its field in `channel_update` is damaged. */
const isU32 = (value: number): boolean => value >= 0 && value <= 0xffff_ffff;
const isDiscount = (value: number): boolean => value >= 0 && value <= 2 ** 31;
export const FEE_FORMATS: Readonly<Record<string, Format>> = {
  fee_base: isU32,
  fee_ppm: isU32,
  discount_base: isDiscount,
  discount_ppm: isDiscount,
};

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
  olderFees(channelIndex: number): readonly KnownFees[] {
    const now = this.#clock.now();
    // A longer time means that the clock was set back. Without this check payers could pay an old, lower fee for days.
    return (this.#older.get(channelIndex) ?? []).filter(
      ({ untilMs }) => now < untilMs && untilMs <= now + OLDER_FEES_MS,
    );
  }

  /** The discounts that forwards may claim if they arrive over the channel: the present one and replaced ones. */
  inboundFees(channelIndex: number): readonly InboundFee[] {
    const all = [this.#chosen.get(channelIndex), ...this.olderFees(channelIndex)];
    return all.map((fees) => fees?.inboundFee).filter(hasInboundFee);
  }

  /**
   * Changes the given fields of a channel's policy. A fixed `feeProportionalMillionths` ends the following of the
   * balance. `step` is the first step where the fee begins to follow it. `known` are the fees that the network knows,
   * if the present ones are not published yet.
   */
  set(channelIndex: number, changes: Partial<ChosenPolicy>, step?: BalanceStep, known?: KnownFees): ChosenPolicy {
    const before = this.of(channelIndex);
    const { follow: _ended, ...fixed } = before;
    const policy: ChosenPolicy = { ...(changes.feeProportionalMillionths === undefined ? before : fixed), ...changes };
    this.#database.run(
      `INSERT OR REPLACE INTO forwarding_policies (channel_index, fee_base, fee_ppm, discount_base, discount_ppm,
         cltv_delta, follow_min_ppm, follow_max_ppm, htlc_min_msat, htlc_max_msat, is_switched_off)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      channelIndex,
      ...feeColumns(policy),
      policy.cltvExpiryDelta,
      policy.follow?.minPpm,
      policy.follow?.maxPpm,
      policy.htlcMinimumMsat,
      policy.htlcMaximumMsat,
      policy.isSwitchedOff === true ? 1 : 0,
    );
    this.#chosen.set(channelIndex, policy);
    if (policy.follow === undefined) this.#forgetStep(channelIndex);
    else if (step !== undefined) this.#saveStep(channelIndex, step);
    this.noteOlder(channelIndex, known ?? before);
    return this.of(channelIndex);
  }

  /** Moves the fee of a channel that follows its balance to another step. */
  setStep(channelIndex: number, step: BalanceStep, known?: KnownFees): void {
    const before = this.of(channelIndex);
    const isFirst = !this.#steps.has(channelIndex);
    this.#saveStep(channelIndex, step);
    if (!isFirst) this.noteOlder(channelIndex, known ?? before);
  }

  /** Keeps the fees that the network knew until now valid for a while, unless they are the present ones. */
  noteOlder(channelIndex: number, known: KnownFees): void {
    const { feeBaseMsat, feeProportionalMillionths, inboundFee } = known;
    const isSame = (fees: KnownFees): boolean => feeColumns(fees).join() === feeColumns(known).join();
    if (isSame(this.of(channelIndex))) return;
    const now = this.#clock.now();
    const older = (this.#older.get(channelIndex) ?? []).filter((fees) => now < fees.untilMs && !isSame(fees));
    const kept = [...older, { feeBaseMsat, feeProportionalMillionths, inboundFee, untilMs: now + OLDER_FEES_MS }].slice(
      -MAX_OLDER_FEES,
    );
    this.#older.set(channelIndex, kept);
    this.#database.run('DELETE FROM older_fees WHERE channel_index = ?', channelIndex);
    for (const fees of kept) {
      this.#database.run(
        `INSERT INTO older_fees (channel_index, fee_base, fee_ppm, discount_base, discount_ppm, until_ms)
         VALUES (?, ?, ?, ?, ?, ?)`,
        channelIndex,
        ...feeColumns(fees),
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
    return plainRows<Row>(table, ['channel_index'], FEE_FORMATS as never).all(this.#database, rows);
  }

  #load(): void {
    for (const row of this.#read<PolicyRow>('forwarding_policies')) {
      const { follow_min_ppm: minPpm, follow_max_ppm: maxPpm } = row;
      this.#chosen.set(row.channel_index, {
        ...feesOf(row),
        cltvExpiryDelta: row.cltv_delta,
        ...(row.htlc_min_msat !== null && { htlcMinimumMsat: BigInt(row.htlc_min_msat) }),
        ...(row.htlc_max_msat !== null && { htlcMaximumMsat: BigInt(row.htlc_max_msat) }),
        ...(row.is_switched_off !== 0 && { isSwitchedOff: true }),
        ...(minPpm !== null && maxPpm !== null && { follow: { minPpm, maxPpm } }),
      });
    }
    const steps = this.#read<{ channel_index: number; step: number; rate_free_ms: number }>('balance_steps');
    for (const row of steps) this.#steps.set(row.channel_index, { step: row.step, rateFreeAtMs: row.rate_free_ms });
    this.#database.run('DELETE FROM older_fees WHERE until_ms <= ?', this.#clock.now());
    for (const row of this.#read<FeesRow & { until_ms: number }>('older_fees')) {
      const earlier = this.#older.get(row.channel_index) ?? [];
      this.#older.set(row.channel_index, [...earlier, { ...feesOf(row), untilMs: row.until_ms }]);
    }
  }
}
