import { purchaseMachine } from '../../../machines/liquidity/purchase.machine.ts';
import {
  isFinished,
  newPurchase,
  stepPurchase,
  type Purchase,
  type PurchaseData,
  type PurchaseEvent,
} from '../../../machines/liquidity/purchase.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { maxOf, sumOf, toMsat, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { isoTime } from '../../common/iso-time.ts';
import { rowNameOf } from '../../common/storage/damaged-rows.ts';
import type { SqlValue } from '../../common/storage/database.ts';
import { isHash, isNodeId, oneOf, RowReader, stateOf } from '../../common/storage/row-reader.ts';
import { defaultMaxFeeMsat } from '../../lightning/payments/sending/fee-limit.ts';
import type { Stake } from '../../lightning/risk/stakes.ts';
import type { BuyerParts } from './parts.ts';

export const DAY_MS = 86_400_000;
export const MONTH_MS = 30 * DAY_MS;

const FLAGS = ['isAutomatic', 'trustsProvider'] as const;
const FIELDS = [
  ...FLAGS,
  'paymentHash',
  'kind',
  'provider',
  'state',
  'priceMsat',
  'feePpm',
  'feePaidMsat',
  'capacitySat',
  'leaseBlocks',
  'orderId',
  'invoice',
  'firstChannelIndex',
  'channelIndex',
  'channelId',
  'dueHeight',
  'leaseEndHeight',
  'atRiskMsat',
  'problem',
  'createdMs',
  'expiresMs',
  'paidMs',
  'changedMs',
] as const satisfies readonly (keyof Purchase)[];
const columnOf = (field: string): string => field.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
const SAVE = `INSERT OR REPLACE INTO liquidity_purchases (${FIELDS.map(columnOf).join()}) VALUES (${FIELDS.map(() => '?').join()})`;

function purchaseOf(row: Record<string, SqlValue>): Purchase {
  const fields = FIELDS.map((field) => [field, row[columnOf(field)] ?? undefined]);
  return Object.fromEntries([...fields, ...FLAGS.map((flag) => [flag, row[columnOf(flag)] === 1])]) as Purchase;
}

export const boughtRows = new RowReader<Record<string, SqlValue>, Purchase>({
  table: 'liquidity_purchases',
  key: ['payment_hash'],
  formats: {
    kind: oneOf(['order', 'jit']),
    provider: isNodeId,
    channel_id: isHash,
    state: stateOf(purchaseMachine),
    is_automatic: (flag: number) => flag === 0 || flag === 1,
  },
  decode: purchaseOf,
});

/** An automatic purchase whose row is damaged. Its cost is unknown, so it uses up the limits. */
interface DamagedPurchase {
  readonly name: string;
  readonly mayBeJit: boolean;
  readonly untilMs: number;
}

function damagedPurchaseOf(row: Record<string, SqlValue>): DamagedPurchase {
  // Any one of the times may be the damaged value. The purchase was paid by the latest, if it was paid at all.
  const timesMs = [row.created_ms, row.expires_ms, row.paid_ms, row.changed_ms].map(Number);
  const readable = timesMs.filter((ms) => ms > 0 && Number.isSafeInteger(ms));
  const untilMs = readable.length === 0 ? Infinity : Math.max(...readable) + MONTH_MS;
  return { name: rowNameOf(boughtRows.idOf(row)), mayBeJit: row.kind !== 'order', untilMs };
}

/** Returns the most that a purchase costs, with the routing fee of an order. */
export const costOf = ({ kind, priceMsat }: Pick<Purchase, 'kind' | 'priceMsat'>): Msat =>
  kind === 'order' ? priceMsat + defaultMaxFeeMsat(priceMsat) : priceMsat;

const UNDELIVERED: ReadonlySet<Purchase['state']> = new Set(['paying', 'paid', 'confirming', 'overdue']);

/** Keeps all purchases in memory, and writes their changes with the turn that makes them. Unpaid ones are limited in number. */
export class Purchases {
  readonly #parts: Pick<BuyerParts, 'database' | 'clock' | 'settings' | 'channels'>;
  readonly #all = new Map<string, Purchase>();
  readonly #watched = new Map<string, Purchase>();
  readonly #touched = new Set<string>();
  #damaged: DamagedPurchase[] = [];

  constructor(parts: BuyerParts) {
    this.#parts = parts;
    this.reset();
  }

  /** Finds a purchase by its payment hash in hex. */
  get(key: string): Purchase | undefined {
    return this.#all.get(key);
  }

  /** Lists the purchases, oldest first. */
  all(): Purchase[] {
    return [...this.#all.values()];
  }

  /** Lists the prices that are paid, or being paid, for channels that have not confirmed. */
  stakes(): Stake[] {
    return this.watched()
      .filter(({ state }) => UNDELIVERED.has(state))
      .map((purchase) => ({
        amountMsat: purchase.kind === 'jit' ? purchase.feePaidMsat : costOf(purchase),
        threats: [{ peer: purchase.provider, part: 'purchases' }],
      }));
  }

  /** Lists the purchases that a change of a payment or a channel may concern. */
  watched(): Purchase[] {
    return [...this.#watched.values()];
  }

  ofChannel(channelIndex: number): Purchase[] {
    return this.all().filter((purchase) => purchase.channelIndex === channelIndex);
  }

  /** Returns what the purchases that the node made by itself have cost within 30 days, or may still cost. */
  spentMsat(): Msat {
    if (this.damage() !== undefined) return toMsat(this.#parts.settings.monthlyBudgetSat);
    const nowMs = this.#parts.clock.now();
    const counted = this.all().filter(
      ({ isAutomatic, state }) => isAutomatic && state !== 'offered' && state !== 'unpaid' && state !== 'refunded',
    );
    return sumOf(
      counted.map((purchase) => {
        const { kind, paidMs, feePaidMsat, changedMs } = purchase;
        if ((paidMs ?? (isFinished(purchase) ? changedMs : nowMs)) <= nowMs - MONTH_MS) return 0n;
        if (kind === 'jit' && paidMs !== undefined) return feePaidMsat;
        return purchase.feePpm === undefined ? costOf(purchase) : toMsat(this.#parts.settings.maxPriceSat);
      }),
    );
  }

  /** Explains that a damaged purchase may count against the limits, or returns undefined if none can. */
  damage(kind?: 'jit'): string | undefined {
    const nowMs = this.#parts.clock.now();
    const found = this.#damaged.findLast(
      ({ untilMs, mayBeJit }) => untilMs > nowMs && (kind === undefined || mayBeJit),
    );
    if (found === undefined) return undefined;
    return (
      `the stored row ${found.name} is damaged, so the node buys no channel by itself until ` +
      `${isoTime(found.untilMs) ?? 'further notice'}; \`runnel liquidity buy\` still orders one`
    );
  }

  /** Returns why the node may not make this purchase by itself, or undefined if it may. */
  overLimit(terms: Pick<Purchase, 'kind' | 'priceMsat'>): string | undefined {
    const damage = this.damage();
    if (damage !== undefined) return damage;
    const { maxPriceSat, monthlyBudgetSat } = this.#parts.settings;
    const price = `a channel costs ${formatMsat(terms.priceMsat)}`;
    if (terms.priceMsat > toMsat(maxPriceSat)) return `${price}, and liquidity.max_price_sat is ${maxPriceSat}`;
    const leftMsat = maxOf(0n, toMsat(monthlyBudgetSat) - this.spentMsat());
    if (costOf(terms) <= leftMsat) return undefined;
    return `${price}, and ${formatMsat(leftMsat)} of liquidity.monthly_budget_sat are left`;
  }

  /** Must be called within a turn, as must `send` and `delete`. */
  add(terms: Omit<PurchaseData, 'feePaidMsat' | 'atRiskMsat' | 'createdMs' | 'firstChannelIndex'>): Purchase {
    const { clock, channels } = this.#parts;
    const older = channels.ofPeer(terms.provider).filter(({ lifecycle }) => lifecycle !== 'opening');
    const firstChannelIndex = Math.max(0, ...older.map(({ index }) => index + 1));
    return this.#put(
      newPurchase({ feePaidMsat: 0n, atRiskMsat: 0n, createdMs: clock.now(), firstChannelIndex, ...terms }),
    );
  }

  /** Gives an event to the purchase as it is now, and returns the result. */
  send(purchase: Purchase, event: PurchaseEvent): Purchase {
    const before = this.get(hexOf(purchase.paymentHash));
    if (before === undefined) return purchase;
    const after = stepPurchase(before, event, this.#parts.clock.now());
    // Strangers can cause invoices, so those that bought nothing leave no row.
    if (after.kind === 'jit' && after.state === 'unpaid') this.delete(after);
    else if (after !== before) this.#put(after);
    return after;
  }

  delete({ paymentHash }: Purchase): void {
    const key = hexOf(paymentHash);
    this.#all.delete(key);
    this.#watched.delete(key);
    this.#touched.add(key);
  }

  /** Returns whether anything was written. */
  persist(): boolean {
    if (this.#touched.size === 0) return false;
    const { database } = this.#parts;
    for (const key of this.#touched) {
      const purchase = this.#all.get(key);
      if (purchase === undefined) database.run('DELETE FROM liquidity_purchases WHERE payment_hash = ?', bytesOf(key));
      else database.run(SAVE, ...FIELDS.map((field) => purchase[field]));
    }
    this.#touched.clear();
    return true;
  }

  reset(): void {
    this.#all.clear();
    this.#watched.clear();
    const rows = this.#parts.database.all<Record<string, SqlValue>>(
      'SELECT * FROM liquidity_purchases ORDER BY created_ms',
    );
    this.#damaged = [];
    for (const row of rows) {
      const purchase = boughtRows.ifSound(this.#parts.database, row);
      if (purchase !== undefined) this.#put(purchase);
      else if (row.is_automatic !== 0) this.#damaged.push(damagedPurchaseOf(row));
    }
    this.#touched.clear();
  }

  #put(purchase: Purchase): Purchase {
    const key = hexOf(purchase.paymentHash);
    const { state, atRiskMsat, paidMs } = purchase;
    this.#all.set(key, purchase);
    this.#touched.add(key);
    // A provider may take a payment that it holds after the purchase has ended.
    const mayBePaid = paidMs === undefined && (state === 'ended' || state === 'cheated');
    const isWatched = isFinished(purchase)
      ? atRiskMsat > 0n || mayBePaid
      : state !== 'offered' && state !== 'receiving';
    if (isWatched) this.#watched.set(key, purchase);
    else this.#watched.delete(key);
    return purchase;
  }
}
