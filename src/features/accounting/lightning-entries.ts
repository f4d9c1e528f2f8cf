/** Books payments, receipts and forwards from their own tables, which outlive the journals. */
import { hexOf } from '../../../protocols/hex.ts';
import { minOf, sumOf, type Msat, type NodeId } from '../../../protocols/units.ts';
import { readRow, unlessDamaged, type RowId } from '../../common/storage/damaged-rows.ts';
import type { Database } from '../../common/storage/database.ts';
import { checkColumns, isNodeId } from '../../common/storage/row-reader.ts';
import { PAID_PART, readRoute } from '../../lightning/payments/storage/compact-texts.ts';
import { readPrice } from '../../lightning/payments/storage/invoice-rows.ts';
import { readOutcome } from '../../lightning/payments/storage/payment-rows.ts';
import { readTakenAmounts } from '../../lightning/payments/storage/taken-parts.ts';
import type { Conversion } from '../../lightning/rates/rate.ts';
import type { BookedChannel } from './booked-channel.ts';
import { SETTLED_BY_HOOK, UNASSIGNED, type BookEntry } from './entry.ts';
import type { ChannelAmount, JournalReceipts } from './journal-receipts.ts';

export interface CircuitRow {
  readonly payment_hash: Uint8Array;
  readonly state: string;
  readonly incoming_channel: number;
  readonly incoming_htlc_u64: bigint;
  readonly incoming_msat: Msat;
  readonly outgoing_channel: number | null;
  readonly outgoing_htlc_u64: bigint | null;
  readonly outgoing_msat: Msat;
  readonly finished_ms: number | null;
  readonly has_preimage: number;
}

export const CIRCUIT_COLUMNS = `payment_hash, state, incoming_channel, incoming_htlc_u64, incoming_msat, outgoing_channel,
  outgoing_htlc_u64, outgoing_msat, finished_ms, preimage IS NOT NULL AS has_preimage`;

const FORMATS = { payee: isNodeId };

const PAYMENTS = 'payments INDEXED BY payments_succeeded';
const INVOICES = 'invoices INDEXED BY invoices_received';
const FORWARDS = 'circuits INDEXED BY circuits_earned';

/** The rows of each table with a time in some window, as its index finds them. */
const PAID = "state = 'succeeded' AND finished_ms >= ? AND finished_ms < ?";
const RECEIVED = 'paid_ms >= ? AND paid_ms < ?';
const FORWARDED = "state = 'settled' AND finished_ms >= ? AND finished_ms < ?";

const labelOf = (kind: string, table: string): string =>
  `(SELECT label FROM labels l WHERE l.kind = '${kind}' AND l.payment_hash = ${table}.payment_hash) AS label`;

/** These columns tell the price of a channel from other payments. The features `buying` and `selling` own their tables. */
const IS_ORDER = `EXISTS (SELECT 1 FROM liquidity_purchases b WHERE b.payment_hash = payments.payment_hash
  AND b.kind = 'order') AS is_order`;
const DEDUCTED = `(SELECT fee_paid_msat FROM liquidity_purchases b WHERE b.payment_hash = invoices.payment_hash
  AND b.kind = 'jit') AS deducted_msat`;
const BUYER_OF_ORDER = `(SELECT buyer FROM liquidity_sales s WHERE s.payment_hash = invoices.payment_hash
  AND s.kind = 'order') AS buyer`;
const BUYER_OF_JIT = `(SELECT buyer FROM liquidity_sales s WHERE s.payment_hash = circuits.payment_hash
  AND s.kind = 'jit' AND s.channel_index = circuits.outgoing_channel) AS buyer`;

interface Described {
  readonly time_ms: number;
  readonly payment_hash: Uint8Array;
  readonly description: string | null;
  readonly label: string | null;
}

interface PartRow extends Described {
  readonly payee: NodeId;
  readonly channel_index: number | null;
  readonly outcome: string | null;
  readonly route: string | null;
  readonly is_order: number;
  readonly is_transfer: number;
}

interface InvoiceRow extends Described {
  readonly received_msat: Msat;
  readonly transferred_msat: Msat | null;
  readonly created_ms: number;
  readonly price: string | null;
  readonly taken_parts: string | null;
  readonly deducted_msat: Msat | null;
  readonly buyer: NodeId | null;
}

interface ForwardRow extends CircuitRow {
  readonly finished_ms: number;
  readonly buyer: NodeId | null;
}

export interface LightningSources {
  readonly database: Database;
  readonly channels: ReadonlyMap<number, BookedChannel>;
  readonly journalReceipts: JournalReceipts;
}

export class LightningEntries {
  readonly #sources: LightningSources;

  constructor(sources: LightningSources) {
    this.#sources = sources;
  }

  /** Returns where a window must end so that it has about `rows` rows of each table, and at least one millisecond. */
  windowEnd(fromMs: number, endMs: number, rows: number): number {
    const nth = (column: string, source: string): number => {
      const sql = `SELECT ${column} AS time_ms FROM ${source} ORDER BY 1 LIMIT 1 OFFSET ?`;
      const row = this.#sources.database.get<{ time_ms: number }>(sql, fromMs, endMs, rows - 1);
      return row === undefined ? endMs : row.time_ms + 1;
    };
    return Math.min(
      nth('finished_ms', `${PAYMENTS} WHERE ${PAID}`),
      nth('paid_ms', `${INVOICES} WHERE ${RECEIVED}`),
      nth('finished_ms', `${FORWARDS} WHERE ${FORWARDED}`),
    );
  }

  /** Returns the entries from `fromMs` to before `endMs`, in no order. */
  async within(fromMs: number, endMs: number): Promise<BookEntry[]> {
    // All rows are read before other work goes on, which may archive them.
    const [payments, forwards] = [this.#payments(fromMs, endMs), this.#forwards(fromMs, endMs)];
    return [...payments, ...(await this.#receipts(fromMs, endMs)), ...forwards];
  }

  #payments(fromMs: number, endMs: number): BookEntry[] {
    const { database } = this.#sources;
    const parts = database.all<PartRow>(
      `SELECT finished_ms AS time_ms, payment_hash, payee, is_transfer, description, ${labelOf('payment', 'payments')},
         channel_index, outcome, IIF(${PAID_PART}, route, NULL) AS route, ${IS_ORDER}
       FROM ${PAYMENTS} LEFT JOIN payment_parts USING (created_ms, payment_hash) WHERE ${PAID}`,
      fromMs,
      endMs,
    );
    return parts.flatMap((row) =>
      this.#ofRow(['payments', row.payment_hash], row, () => {
        if (readOutcome(row.outcome ?? '').kind !== 'succeeded') return [];
        const { totalAmountMsat, totalFeeMsat } = readRoute(row.route ?? '', row.payee);
        const isRebalance = row.is_transfer === 1;
        const { account, counterparty: peer } = this.#channel(row.channel_index);
        const common = { account, counterparty: isRebalance ? peer : row.payee, ...described(row) };
        const kind = row.is_order === 1 ? 'liquidityFee' : 'payment';
        return [
          { kind: isRebalance ? 'rebalance' : kind, amountMsat: totalFeeMsat - totalAmountMsat, ...common },
          { kind: isRebalance ? 'rebalanceFee' : 'paymentFee', amountMsat: -totalFeeMsat, ...common },
        ];
      }),
    );
  }

  /** Returns what `read` makes of a row, or nothing if the row is damaged. */
  #ofRow<Item>(id: RowId, row: object, read: () => Item[]): Item[] {
    const checked = (): Item[] => {
      checkColumns(row, FORMATS);
      return read();
    };
    return unlessDamaged(() => readRow(this.#sources.database, id, checked)) ?? [];
  }

  async #receipts(fromMs: number, endMs: number): Promise<BookEntry[]> {
    const { database } = this.#sources;
    const invoices = database.all<InvoiceRow>(
      `SELECT paid_ms AS time_ms, payment_hash, description, received_msat, ${labelOf('invoice', 'invoices')},
         transferred_msat, created_ms, taken_parts, price, ${DEDUCTED}, ${BUYER_OF_ORDER}
       FROM ${INVOICES} WHERE ${RECEIVED}`,
      fromMs,
      endMs,
    );
    const entries: BookEntry[] = [];
    const decoded = invoices.flatMap((row) =>
      this.#ofRow(['invoices', row.payment_hash], row, () => [
        { row, taken: readTakenAmounts(row.taken_parts), price: row.price === null ? undefined : readPrice(row.price) },
      ]),
    );
    const channelsOf = this.#channelsOf(decoded.flatMap(({ row, taken }) => (taken.length === 0 ? row : [])));
    for (const { row, taken, price } of decoded) {
      let ownMsat = row.transferred_msat ?? 0n;
      for (const [part, { channelIndex, amountMsat }] of (await this.#partsOf(row, taken, channelsOf(row))).entries()) {
        const common = { ...this.#channel(channelIndex), ...described(row) };
        // The payer has paid in full. What the provider kept for a just-in-time channel is a cost of this node.
        const feeMsat = part === 0 ? (row.deducted_msat ?? 0n) : 0n;
        // If others have paid some parts of a transfer's invoice, our own amount is booked on the first parts.
        const movedMsat = minOf(ownMsat, amountMsat);
        ownMsat -= movedMsat;
        if (movedMsat > 0n) entries.push({ kind: 'rebalance', amountMsat: movedMsat + feeMsat, ...common });
        const soldMsat = movedMsat > 0n ? amountMsat - movedMsat : amountMsat + feeMsat;
        if (soldMsat > 0n)
          entries.push(asSale({ kind: 'receipt', amountMsat: soldMsat, ...common, ...priced(price, part) }, row.buyer));
        if (feeMsat > 0n) entries.push({ kind: 'liquidityFee', amountMsat: -feeMsat, ...common });
      }
    }
    return entries;
  }

  /**
   * Earlier versions stored the channels of an invoice, but not their amounts. The table's key begins with the channel,
   * so a query must visit every channel, and one query serves all invoices of a page.
   */
  #channelsOf(invoices: readonly InvoiceRow[]): (invoice: InvoiceRow) => number[] {
    if (invoices.length === 0) return () => [];
    const { database, channels } = this.#sources;
    const keyOf = (row: Pick<InvoiceRow, 'created_ms' | 'payment_hash'>): string =>
      `${row.created_ms} ${hexOf(row.payment_hash)}`;
    const times = invoices.map((row) => row.created_ms).sort((a, b) => a - b);
    const rows = database.all<{ channel_index: number; created_ms: number; payment_hash: Uint8Array }>(
      `SELECT channel_index, created_ms, payment_hash FROM json_each(?) known CROSS JOIN invoice_channels
       WHERE channel_index = known.value AND created_ms BETWEEN ? AND ? AND +created_ms IN (SELECT value FROM json_each(?))`,
      JSON.stringify([...channels.keys()]),
      times[0],
      times.at(-1),
      JSON.stringify(times),
    );
    const byInvoice = Map.groupBy(rows, keyOf);
    return (invoice) => byInvoice.get(keyOf(invoice))?.map((row) => row.channel_index) ?? [];
  }

  /** The parts add up to more than the invoice has received if the chain gave one back. The ending books that loss. */
  async #partsOf(row: InvoiceRow, taken: ChannelAmount[], [only, other]: number[]): Promise<ChannelAmount[]> {
    const { journalReceipts } = this.#sources;
    const { payment_hash: paymentHash, received_msat: receivedMsat } = row;
    const isWhole = (parts: readonly ChannelAmount[]): boolean =>
      sumOf(parts.map(({ amountMsat }) => amountMsat)) >= receivedMsat;
    if (isWhole(taken)) return taken;
    if (only !== undefined && other === undefined && taken.length === 0)
      return [{ channelIndex: only, amountMsat: receivedMsat }];
    const journaled = await journalReceipts.of(paymentHash);
    return isWhole(journaled) ? journaled : [{ channelIndex: null, amountMsat: receivedMsat }];
  }

  #forwards(fromMs: number, endMs: number): BookEntry[] {
    const circuits = this.#sources.database.all<ForwardRow>(
      `SELECT ${CIRCUIT_COLUMNS}, ${BUYER_OF_JIT} FROM ${FORWARDS} WHERE ${FORWARDED} UNION ALL
       SELECT ${CIRCUIT_COLUMNS}, NULL FROM circuits INDEXED BY circuits_lost
         WHERE state = 'lost' AND finished_ms >= ? AND finished_ms < ?`,
      fromMs,
      endMs,
      fromMs,
      endMs,
    );
    const sound = circuits.flatMap((row) =>
      this.#ofRow(['circuits', row.incoming_channel, row.incoming_htlc_u64], row, () => [row]),
    );
    return sound.flatMap((row): BookEntry[] => {
      const common = { timeMs: row.finished_ms, reference: hexOf(row.payment_hash) };
      const outgoing = { amountMsat: -row.outgoing_msat, ...this.#channel(row.outgoing_channel), ...common };
      const isSettledByHook = row.outgoing_channel === null;
      if (row.state === 'lost') return isSettledByHook ? [] : [{ kind: 'forwardLoss', ...outgoing }];
      const incoming = this.#channel(row.incoming_channel);
      const feeMsat = row.incoming_msat - row.outgoing_msat;
      const passed = { amountMsat: row.outgoing_msat, ...incoming, ...common };
      const fee = asSale({ kind: 'forwardFee', amountMsat: feeMsat, ...incoming, ...common }, row.buyer);
      return isSettledByHook
        ? [{ kind: 'receipt', description: SETTLED_BY_HOOK, ...passed }, fee]
        : [{ kind: 'forward', ...passed }, fee, { kind: 'forward', ...outgoing }];
    });
  }

  #channel(channelIndex: number | null): Pick<BookEntry, 'account' | 'counterparty'> {
    const channel = channelIndex === null ? undefined : this.#sources.channels.get(channelIndex);
    return { account: channel?.account ?? UNASSIGNED, counterparty: channel?.peer };
  }
}

/** Books income as the price of a channel, if it has a buyer. */
const asSale = (entry: BookEntry, buyer: NodeId | null): BookEntry =>
  buyer === null ? entry : { ...entry, kind: 'liquidityIncome', counterparty: buyer };

function priced(price: Conversion | undefined, part: number): Pick<BookEntry, 'price' | 'exchangeRate'> | undefined {
  if (price === undefined) return undefined;
  const { amount, ...exchangeRate } = price;
  return { price: part === 0 ? { amount, currency: exchangeRate.currency } : undefined, exchangeRate };
}

const described = (row: Described) => ({
  timeMs: row.time_ms,
  reference: hexOf(row.payment_hash),
  description: row.description ?? undefined,
  label: row.label ?? undefined,
});
