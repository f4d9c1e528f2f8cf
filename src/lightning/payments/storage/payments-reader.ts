import { hexOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Steps } from '../../../common/runtime/slices.ts';
import { unlessDamaged } from '../../../common/storage/damaged-rows.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { HopPayload } from '../../routing/hop-payloads.ts';
import { SuccessActions } from '../addresses/success-actions.ts';
import { PaymentError } from '../errors.ts';
import { ampReceiptHash } from '../receiving/amp-ids.ts';
import { invoiceDetails, invoiceRecord } from '../receiving/invoice-record.ts';
import type {
  ForwardRecord,
  ForwardStatus,
  InvoiceDetails,
  InvoiceRecord,
  Page,
  PaymentRecord,
  PaymentsNotice,
  ProbeRecord,
  ProbeStatus,
} from '../records.ts';
import { partPayloads } from '../sending/part-onion.ts';
import { paymentRecord, probeRecord } from '../sending/payment-record.ts';
import { Archived, missing } from './archived.ts';
import { CircuitStore, type ForwardList, type ForwardTotals, type SettledQuery } from './circuit-store.ts';
import { searchHashes, type Hashed, type HashMatch } from './hash-search.ts';
import { htlcPeriods, type HtlcPeriod } from './htlc-periods.ts';
import { lastIndex, type IndexName } from './indexes.ts';
import {
  InvoiceStore,
  type InvoiceList,
  type InvoiceQuery,
  type InvoicesByIndex,
  type StoredInvoice,
} from './invoice-store.ts';
import { Labels, type Labelled } from './labels.ts';
import {
  PaymentStore,
  type PaymentList,
  type PaymentQuery,
  type PaymentsByIndex,
  type ProbeList,
  type StoredPayment,
} from './payment-store.ts';
import { paymentsMigrations } from './schema.ts';
import type { Transfers } from './transfers.ts';

export interface PaymentStores {
  readonly payments: PaymentStore;
  readonly invoices: InvoiceStore;
  readonly circuits: CircuitStore;
}

/** Reads payments, probes, invoices and forwards from disk, with their labels. It changes nothing. */
export class PaymentsReader {
  readonly successActions: SuccessActions;
  readonly archived: Archived;
  readonly transfers: Transfers;
  protected readonly stores: PaymentStores;
  protected readonly labels: Labels;
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('payments', paymentsMigrations);
    this.stores = {
      payments: new PaymentStore(database),
      invoices: new InvoiceStore(database),
      circuits: new CircuitStore(database),
    };
    this.archived = new Archived(database);
    this.transfers = this.stores.invoices.transfers;
    this.labels = new Labels(database);
    this.successActions = new SuccessActions(database);
  }

  /** Returns the hashes of the in-flight payments whose rows are corrupt. */
  damagedPayments(): Uint8Array[] {
    return this.stores.payments.damagedInFlight();
  }

  /**
   * Returns a payment, or throws `PaymentError`. The error code is `payment_archived` if the payment succeeded and has
   * since been archived, and `payment_unknown` otherwise.
   */
  getPayment(paymentHash: Uint8Array): PaymentRecord {
    const payment = this.findPayment(paymentHash);
    if (payment?.data.purpose !== 'payment') throw missing(this.archived, ['payment'], paymentHash);
    return this.#completePayment(paymentRecord(payment));
  }

  /** Returns the per-hop payloads of a part's onion. Returns an empty list if we never built an onion for the part. */
  onionPayloads(paymentHash: Uint8Array, number: number): HopPayload[] {
    const payment = this.findPayment(paymentHash);
    const part = payment?.data.parts[number];
    return part && payment.partSecrets.has(number) ? partPayloads(part, payment.search, payment.data) : [];
  }

  /** Sums the amounts of open invoices (see `InvoiceStore.openMsat`). */
  openInvoicesMsat(largestMsat: Msat, except?: Uint8Array): Msat {
    return this.stores.invoices.openMsat(largestMsat, except);
  }

  isTemporary(paymentHash: Uint8Array): boolean {
    return this.stores.invoices.get(paymentHash)?.isTemporary === true;
  }

  /** Returns a probe, or throws a `PaymentError` with the code `probe_unknown`. */
  getProbe(paymentHash: Uint8Array): ProbeRecord {
    const probe = this.stores.payments.get(paymentHash);
    if (probe?.data.purpose !== 'probe') throw missing(this.archived, ['probe'], paymentHash);
    return probeRecord(probe);
  }

  /** Returns an invoice, or throws a `PaymentError` with the code `invoice_unknown`. */
  getInvoice(paymentHash: Uint8Array): InvoiceRecord {
    const invoice = this.findInvoice(paymentHash);
    if (invoice !== undefined) return invoice;
    throw missing(this.archived, ['invoice'], paymentHash);
  }

  /** Returns undefined for an invoice that is unknown or archived. */
  findInvoice(paymentHash: Uint8Array): InvoiceRecord | undefined {
    const invoice = this.stores.invoices.get(paymentHash);
    return invoice && this.completeInvoice(invoiceRecord(invoice));
  }

  /** Returns the receipt of an AMP payment, or throws a `PaymentError` with the code `invoice_unknown`. */
  getAmpReceipt(setId: Uint8Array): InvoiceRecord {
    const hash = ampReceiptHash(setId);
    if ((this.stores.invoices.get(hash)?.data.amp ?? this.archived.invoice(hash)) !== undefined)
      return this.getInvoice(hash);
    throw new PaymentError('invoice_unknown', `no received AMP payment has the set id ${hexOf(setId)}`);
  }

  /** Returns the invoice with this label, if there is one. */
  invoiceLabelled(label: string): InvoiceRecord | undefined {
    const paymentHash = this.labels.invoice(label);
    return paymentHash && this.getInvoice(paymentHash);
  }

  /** Finds the records whose payment hash begins with these hex digits. See `searchHashes` in `hash-search.ts`. */
  searchHashes(kind: Hashed, digits: string, tokenId?: number): HashMatch[] {
    return searchHashes(this.#database, kind, digits, tokenId);
  }

  /** Returns the periods in which these channels had HTLCs with this payment hash. */
  htlcPeriods(paymentHash: Uint8Array, channelIndexes: readonly number[]): HtlcPeriod[] {
    return htlcPeriods(this.#database, paymentHash, channelIndexes);
  }

  listPayments(query?: PaymentQuery): PaymentList {
    const { payments, ...page } = this.stores.payments.list(query);
    return { ...page, payments: payments.map((payment) => this.#completePayment(payment)) };
  }

  /** Returns a page of payments, transfers included, in ascending order of `paymentIndex`. */
  paymentsByIndex(query: PaymentsByIndex): PaymentRecord[] {
    return this.stores.payments.byIndex(query).map((payment) => this.#completePayment(payment));
  }

  /** Counts the payments that are not archived, transfers included. */
  countPayments(query: Pick<PaymentQuery, 'status' | 'tokenId' | 'sinceMs' | 'untilMs'> = {}): number {
    return this.stores.payments.list({ limit: 0, ...query }).total;
  }

  /** Returns a page of the invoices that are not archived, transfers included, in ascending order of an index. */
  invoicesByIndex(name: 'add_index' | 'settle_index', query: InvoicesByIndex): InvoiceDetails[] {
    return this.stores.invoices.byIndex(name, query).map((invoice) => this.#detailsOf(invoice));
  }

  /** Returns undefined if the invoice is unknown or archived. */
  invoiceDetails(paymentHash: Uint8Array): InvoiceDetails | undefined {
    const invoice = this.stores.invoices.get(paymentHash);
    return invoice && this.#detailsOf(invoice);
  }

  invoiceHandles(paymentHash: Uint8Array): Pick<InvoiceDetails, 'addIndex' | 'paymentSecret'> {
    return this.stores.invoices.handlesOf(paymentHash);
  }

  /** Sums the payments of an AMP invoice, archived ones included. */
  ampPaidMsat(invoiceHash: Uint8Array): Msat {
    return this.stores.invoices.ampPaidMsat(invoiceHash);
  }

  /** Returns the highest index that was ever stored, or 0. */
  lastIndex(name: IndexName): number {
    return lastIndex(this.#database, name);
  }

  listProbes(query?: Page & { readonly status?: ProbeStatus }): ProbeList {
    return this.stores.payments.listProbes(query);
  }

  listInvoices(query?: InvoiceQuery): InvoiceList {
    const { invoices, ...page } = this.stores.invoices.list(query);
    return { ...page, invoices: invoices.map((invoice) => this.completeInvoice(invoice)) };
  }

  listForwards(query?: Page & { readonly status?: ForwardStatus }): ForwardList {
    return this.stores.circuits.list(query);
  }

  settledForwards(query: SettledQuery): Steps<ForwardRecord[]> {
    return this.stores.circuits.settled(query);
  }

  /** Returns the all-time earnings and losses from forwarding. */
  forwardTotals(): ForwardTotals {
    return this.stores.circuits.totals();
  }

  /** Returns the forwarding fees earned in a period, optionally filtered by channel. */
  earnedWithin(limits: Page): Msat {
    return this.stores.circuits.earnedWithin(limits);
  }

  /** Returns what forwarding has earned since `sinceMs`. */
  earnedSince(sinceMs: number): Msat {
    return this.stores.circuits.earnedSince(sinceMs);
  }

  countForwards(): Readonly<Record<ForwardStatus, number>> {
    return this.stores.circuits.counts();
  }

  protected findPayment(paymentHash: Uint8Array): StoredPayment | undefined {
    return this.stores.payments.get(paymentHash);
  }

  /** Adds the owner's label, if there is one. */
  protected withLabel<T extends InvoiceRecord | PaymentRecord>(kind: Labelled, record: T): T {
    const label = this.labels.get(kind, record.paymentHash);
    return label === undefined ? record : { ...record, label };
  }

  /** Adds the owner's label, and the transferred and refunded amounts. */
  protected completeInvoice(invoice: InvoiceRecord): InvoiceRecord {
    const hasHtlcs = invoice.receivedMsat !== undefined || invoice.status === 'accepted';
    const transferredMsat = hasHtlcs ? this.transfers.transferredMsat(invoice.paymentHash) : 0n;
    const labelled = this.withLabel('invoice', transferredMsat === 0n ? invoice : { transferredMsat, ...invoice });
    if (invoice.receivedMsat === undefined) return labelled;
    const refundedMsat = unlessDamaged(() => this.stores.payments.refundedMsat(invoice.paymentHash, 'all')) ?? 0n;
    return refundedMsat === 0n ? labelled : { ...labelled, refundedMsat };
  }

  /** Completes the invoice or payment record in a notice, by adding the label and other separately stored fields. */
  protected complete(notice: PaymentsNotice): PaymentsNotice {
    if (notice.type === 'invoice') return { ...notice, invoice: this.completeInvoice(notice.invoice) };
    if (notice.type === 'payment') return { ...notice, payment: this.#completePayment(notice.payment) };
    return notice;
  }

  #detailsOf(invoice: StoredInvoice): InvoiceDetails {
    return invoiceDetails(invoice, this.completeInvoice(invoiceRecord(invoice)));
  }

  /** Adds the owner's label and, for a successful payment, the LNURL success action. */
  #completePayment(payment: PaymentRecord): PaymentRecord {
    const { paymentHash, status, preimage } = payment;
    const isKept = payment.isTransfer === true && !this.transfers.has('payments', paymentHash);
    const labelled = this.withLabel('payment', isKept ? { ...payment, isTransfer: false } : payment);
    const successAction = status === 'succeeded' && preimage && this.successActions.get(paymentHash, preimage);
    return successAction ? { successAction, ...labelled } : labelled;
  }
}
