/** Moves ended invoices, payments, forwards and sales to the archive, with all rows that belong to them. */
import { hexOf } from '../../../protocols/hex.ts';
import type { Msat } from '../../../protocols/units.ts';
import { channelReader, forwardView } from '../../api/answers/payments/forwards-api.ts';
import { invoiceViewer } from '../../api/answers/payments/invoice-htlcs.ts';
import { paymentView } from '../../api/answers/payments/payment-views.ts';
import { purchaseView } from '../../api/answers/trade/purchases-api.ts';
import { forward } from '../../api/contract/forwards.ts';
import { invoice } from '../../api/contract/invoices.ts';
import { orderFields } from '../../api/contract/orders.ts';
import { payment } from '../../api/contract/payments.ts';
import { purchase, sale } from '../../api/contract/purchases.ts';
import { paidMsatOf } from '../../common/paid-amount.ts';
import { readRow, unlessDamaged, type RowId } from '../../common/storage/damaged-rows.ts';
import { u64, type Database } from '../../common/storage/database.ts';
import { substituteHashOf } from '../../lightning/payments/receiving/live-invoice.ts';
import { orderIdRows } from '../../lightning/payments/receiving/orders.ts';
import { Archived } from '../../lightning/payments/storage/archived.ts';
import { CircuitStore, forwardRecord } from '../../lightning/payments/storage/circuit-store.ts';
import { InvoiceStore } from '../../lightning/payments/storage/invoice-store.ts';
import { PaymentStore } from '../../lightning/payments/storage/payment-store.ts';
import type { Node } from '../../node/node.ts';
import { lineOf, PORTION_ROWS, type Line, type Portion } from './archive.ts';

export interface Limit {
  /** Only records that ended before this time go. */
  readonly beforeMs: number;
  /** The records of these payment hashes stay. */
  readonly needed: ReadonlySet<string>;
}

interface OldRow {
  readonly position: number;
  readonly created_ms: number;
  readonly payment_hash: Uint8Array;
  /** Null for a record that has not ended, or that must stay. */
  readonly ended_ms: number | null;
}

type Ended<Row> = OldRow & Row & { readonly ended_ms: number };

interface Source<Row> {
  /** Has the columns beyond those of every table, and ends within its WHERE clause. */
  readonly select: string;
  readonly idOf: (row: OldRow & Row) => RowId;
}

/** Walks through a table in the order of time. `take` returns what becomes of one record. */
function* portionsOf<Row>(
  database: Database,
  { select, idOf }: Source<Row>,
  { beforeMs, needed }: Limit,
  take: (row: Ended<Row>) => Portion | undefined,
): Generator<Portion> {
  const sql = `SELECT rowid AS position, created_ms, payment_hash, ${select}
    AND (created_ms, rowid) > (?, ?) AND created_ms < ? ORDER BY created_ms, rowid LIMIT ${PORTION_ROWS}`;
  const goes = (row: OldRow & Row): row is Ended<Row> =>
    row.ended_ms !== null && row.ended_ms < beforeMs && !needed.has(hexOf(row.payment_hash));
  for (let after = [-1, 0]; ;) {
    const rows = database.all<OldRow & Row>(sql, ...after, beforeMs);
    const last = rows.at(-1);
    if (last === undefined) return;
    after = [last.created_ms, last.position];
    // A damaged record stays in the database, where it still keeps its payment hash from being used again.
    const records = rows
      .filter(goes)
      .flatMap((row) => unlessDamaged(() => readRow(database, idOf(row), () => take(row))) ?? []);
    yield { lines: records.flatMap(({ lines }) => lines), commit: () => records.forEach(({ commit }) => commit()) };
  }
}

/** A failed payment may be tried again after it was archived, and the hash of an unpaid invoice may be used again. */
const headOf = (type: Line['type'], row: Ended<unknown>): Omit<Line, 'data'> => ({
  type,
  id: `${hexOf(row.payment_hash)}.${row.created_ms}`,
  timeMs: row.ended_ms,
});

/** An invoice ends with its last refund. One that was canceled has no time for that, and ends at its expiry. */
const INVOICES: Source<unknown> = {
  select: `IIF(state IN ('paid', 'lost', 'expired', 'cancelled'), MAX(
    COALESCE(paid_ms, expires_ms, created_ms),
    (SELECT COALESCE(MAX(COALESCE(finished_ms, ${Number.MAX_SAFE_INTEGER})), 0) FROM payments
      WHERE refunded_invoice = invoices.payment_hash)), NULL) AS ended_ms
  FROM invoices INDEXED BY invoices_by_time WHERE TRUE`,
  idOf: (row) => ['invoices', row.payment_hash],
};

const invoiceWithOrder = invoice.extend(orderFields).partial({ orderId: true });

export function invoicePortions(node: Node, limit: Limit): Iterable<Portion> {
  const { payments, orders } = node;
  const { database } = node.options;
  const [store, archived, show] = [new InvoiceStore(database), new Archived(database), invoiceViewer(node)];
  return portionsOf(database, INVOICES, limit, (row) => {
    const { payment_hash: hash } = row;
    const stored = store.get(hash);
    if (stored === undefined) return undefined;
    const metadata = appMetadata(database, 'incoming', row);
    const [record, order] = [payments.getInvoice(hash), orders.ofInvoice(hash)];
    if (order !== undefined) orderIdRows.one(database, { payment_hash: hash, id: order.orderId });
    const view = { ...order, ...show(record) };
    return {
      lines: [lineOf(headOf('invoice', row), invoiceWithOrder, view), ...metadata.lines],
      commit() {
        if (stored.state === 'paid' && !payments.transfers.has('invoices', hash)) archived.count('invoices paid');
        // The label of a paid invoice stays taken, so that a shop cannot have one order paid twice.
        if (stored.state !== 'paid')
          database.run("DELETE FROM labels WHERE kind = 'invoice' AND payment_hash = ?", hash);
        if (stored.state === 'paid' || stored.state === 'lost')
          archived.addInvoice(
            { paidMsat: stored.state === 'lost' ? 0n : paidMsatOf(record), ...record },
            stored.isHidden === undefined ? undefined : substituteHashOf(stored.data),
          );
        if (stored.state === 'paid' && order !== undefined) archived.addOrder(order.orderId, hash);
        database.run(
          `DELETE FROM invoice_channels WHERE channel_index IN (SELECT channel_index FROM channels)
             AND created_ms = ? AND payment_hash = ?`,
          row.created_ms,
          hash,
        );
        metadata.commit();
        // The invoice's order and its row in `requested_invoices` go with it.
        store.delete(hash);
      },
    };
  });
}

/** A refund stays as long as its invoice, which could otherwise be refunded again. */
const PAYMENTS: Source<{ charged_msat: Msat }> = {
  select: `IIF(EXISTS (SELECT 1 FROM invoices i WHERE i.payment_hash = payments.refunded_invoice), NULL, finished_ms)
    AS ended_ms, charged_msat
  FROM payments INDEXED BY payments_by_time WHERE purpose = 'payment'`,
  idOf: (row) => ['payments', row.payment_hash],
};

/** The idempotency key of a payment stays, and leads to what remains of its hash. */
export function paymentPortions(node: Node, limit: Limit): Iterable<Portion> {
  const { database } = node.options;
  const [store, archived] = [new PaymentStore(database), new Archived(database)];
  return portionsOf(database, PAYMENTS, limit, (row) => {
    const { payment_hash: hash } = row;
    const bought = readRow(database, ['purchases', hash], () => purchaseOf(node, row));
    if (bought === 'has credit') return undefined;
    const record = node.payments.getPayment(hash);
    const metadata = appMetadata(database, 'outgoing', row);
    return {
      lines: [lineOf(headOf('payment', row), payment, paymentView(record, node)), ...bought.lines, ...metadata.lines],
      commit() {
        if (record.status === 'succeeded') archived.addPayment(hash);
        if (record.isTransfer !== true)
          archived.count(record.status === 'succeeded' ? 'payments succeeded' : 'payments failed');
        if (record.tokenId !== undefined) archived.count('charges', record.tokenId, row.charged_msat);
        database.run("DELETE FROM labels WHERE kind = 'payment' AND payment_hash = ?", hash);
        database.run('DELETE FROM success_actions WHERE payment_hash = ?', hash);
        node.payments.uncachePayment(hash);
        bought.commit();
        metadata.commit();
        store.delete(hash);
      },
    };
  });
}

const NOTHING: Portion = { lines: [], commit() {} };

/** A payer needs the challenge and the preimage as long as it can buy something with them. */
function purchaseOf({ payments: { purchases } }: Node, row: Ended<unknown>): Portion | 'has credit' {
  const { payment_hash: hash } = row;
  const record = purchases.get(hash);
  if (record === undefined) return NOTHING;
  if (!record.isClosed && record.leftMsat > 0n) return 'has credit';
  const view = { challenge: purchases.credentialOf(hash)?.challenge, ...purchaseView(record) };
  return { lines: [lineOf(headOf('purchase', row), purchase, view)], commit: () => purchases.remove(hash) };
}

/** A wallet app may have stored something with an invoice or a payment. */
function appMetadata(database: Database, type: 'incoming' | 'outgoing', row: Ended<unknown>): Portion {
  const rows = 'FROM nwc_transactions WHERE payment_hash = ? AND type = ?';
  const sql = `SELECT token_id, metadata ${rows}`;
  const found = database.all<{ token_id: number; metadata: string | null }>(sql, row.payment_hash, type);
  if (found.length === 0) return NOTHING;
  const head = headOf('metadata', row);
  return {
    lines: found.flatMap(({ token_id: tokenId, metadata }) => {
      if (metadata === null) return [];
      const data = { paymentHash: hexOf(row.payment_hash), type, tokenId, metadata: JSON.parse(metadata) as unknown };
      return { ...head, id: `${head.id}.${type}.${tokenId}`, data };
    }),
    commit: () => void database.run(`DELETE ${rows}`, row.payment_hash, type),
  };
}

/** A lost forward stays. It takes a force close, and the node shows the sum of all. */
const FORWARDS: Source<{ incoming_channel: number; incoming_htlc_u64: bigint }> = {
  select: `IIF(state = 'lost', NULL, finished_ms) AS ended_ms, incoming_channel, incoming_htlc_u64
  FROM circuits INDEXED BY circuits_by_time WHERE TRUE`,
  idOf: (row) => ['circuits', row.incoming_channel, row.incoming_htlc_u64],
};

export function forwardPortions(node: Node, limit: Limit): Iterable<Portion> {
  const { database } = node.options;
  const [store, archived, channelAt] = [new CircuitStore(database), new Archived(database), channelReader(node)];
  return portionsOf(database, FORWARDS, limit, (row) => {
    const { incoming_channel: channelIndex, incoming_htlc_u64: id } = row;
    const stored = store.get(channelIndex, id);
    if (stored === undefined) return undefined;
    const record = forwardRecord(stored);
    const head = { ...headOf('forward', row), id: `${channelIndex}.${id}.${row.created_ms}` };
    return {
      lines: [lineOf(head, forward, forwardView(record, channelAt))],
      commit() {
        if (record.status === 'failed') archived.count('forwards failed');
        else archived.count('forwards settled', record.outgoingChannelIndex, record.feeMsat);
        const sql = 'DELETE FROM circuits WHERE incoming_channel = ? AND incoming_htlc_u64 = ?';
        database.run(sql, channelIndex, u64(id));
      },
    };
  });
}

interface SaleRow {
  readonly created_ms: number;
  readonly good: number;
  readonly shop: string;
  readonly route: string;
  readonly requests: number;
  readonly amount_msat: Msat;
}

/** A shop may report an archived quarter of an hour again, with further sales. So the sums are part of the id. */
export function* salePortions({ options: { database } }: Node, beforeMs: number): Generator<Portion> {
  const sql = `SELECT created_ms, good, shop, route, requests, amount_msat FROM sales CROSS JOIN goods USING (good)
    WHERE created_ms < ? ORDER BY created_ms, good LIMIT ${PORTION_ROWS}`;
  for (;;) {
    const rows = database.all<SaleRow>(sql, beforeMs);
    const last = rows.at(-1);
    if (last === undefined) return;
    yield {
      lines: rows.map(({ created_ms: timeMs, good, amount_msat: amountMsat, ...rest }) => {
        const head = { type: 'sale', id: `${timeMs}.${good}.${rest.requests}.${amountMsat}`, timeMs } as const;
        const read = (): Line => lineOf(head, sale, { time: timeMs / 1_000, amountMsat, ...rest });
        // A damaged row leaves too, and its line keeps the stored values.
        const data = { damaged: { amountMsat: String(amountMsat), ...rest } };
        return unlessDamaged(() => readRow(database, ['sales', timeMs, good], read)) ?? { data, ...head };
      }),
      commit: () =>
        void database.run('DELETE FROM sales WHERE (created_ms, good) <= (?, ?)', last.created_ms, last.good),
    };
  }
}
