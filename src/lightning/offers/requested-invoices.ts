import { equals } from 'uint8arrays';
import { hexOf } from '../../../protocols/hex.ts';
import { requestId, type InvoiceRequest } from '../../../protocols/offer/invoice-request.ts';
import { makeInvoice, writeBolt12Invoice } from '../../../protocols/offer/invoice.ts';
import type { Msat } from '../../../protocols/units.ts';
import { encodeFeatures } from '../../../protocols/wire/features.ts';
import type { OfferKey, OfferSigner } from '../../bitcoin/keys/signer-api.ts';
import type { Database } from '../../common/storage/database.ts';
import type { InTurnPayments } from '../payments/in-turn-payments.ts';
import type { InvoiceRecord } from '../payments/records.ts';
import type { Conversion } from '../rates/rate.ts';

/**
 * Strangers cause the invoices of offers, so an unpaid one is deleted once this many newer ones are made. That bounds the
 * disk. A limit that refused new requests instead would let one stranger close the shop.
 */
export const MAX_UNPAID_INVOICES = 10_000;

/** BOLT 12, "Invoice Features": this node accepts payments in several parts. */
const FEATURES = encodeFeatures({ basic_mpp: 'optional' });

export interface AnswerTerms {
  readonly amountMsat: Msat;
  readonly price?: Conversion;
  readonly expirySeconds: number;
  readonly tokenId: number | undefined;
  /** The key that signs the invoice. */
  readonly key: OfferKey;
  /** Undefined if the request is the payout of another node. */
  readonly offerId: string | undefined;
}

interface Row {
  readonly number: number;
  readonly payment_hash: Uint8Array;
  readonly request_id: string;
  readonly offer_id: string | null;
}

export interface RequestedInvoicesOptions {
  readonly database: Database;
  readonly inTurnApi: Pick<InTurnPayments, 'invoices'>;
  readonly signer: OfferSigner;
}

/** Makes the invoices that answer invoice requests, and knows the request and the offer of each. It works in turns. */
export class RequestedInvoices {
  readonly #options: RequestedInvoicesOptions;
  /** The rows of this turn, which are not on disk yet. */
  #new: Row[] = [];

  constructor(options: RequestedInvoicesOptions) {
    this.#options = options;
  }

  /** Makes an invoice that is deleted unless it is paid. Throws `RunnelError`, and then nothing is made. */
  create(request: InvoiceRequest, { key, offerId, tokenId, ...terms }: AnswerTerms): InvoiceRecord {
    const { inTurnApi, signer } = this.#options;
    const made = inTurnApi.invoices.create({
      ...terms,
      ...(tokenId !== undefined && { tokenId }),
      description: request.offerDescription ?? '',
      isTemporary: true,
      // A path that begins at this node would show whose offer it is. The node's own key shows that anyway.
      hiding: request.offerPaths !== undefined ? 'required' : key === 'node' ? 'useless' : 'wanted',
      write({ paymentHash, paths, timestamp: createdAt, expirySeconds: relativeExpiry }) {
        const fields = { paymentHash, paths, createdAt, relativeExpiry, amountMsat: terms.amountMsat };
        const signed = { nodeId: signer.publicKey(key), features: FEATURES, ...fields };
        return writeBolt12Invoice(makeInvoice(request, signed, (hash) => signer.sign(hash, key)));
      },
    });
    const number = this.#lastNumber() + 1;
    const id = hexOf(requestId(request));
    this.#new.push({ number, payment_hash: made.paymentHash, request_id: id, offer_id: offerId ?? null });
    const [old] = this.#stored('number = ? AND offer_id IS NOT NULL', number - MAX_UNPAID_INVOICES);
    if (old !== undefined) inTurnApi.invoices.discard(old.payment_hash);
    return made;
  }

  /** Returns the invoices that were made for a request, the oldest first. */
  forRequest(request: InvoiceRequest): InvoiceRecord[] {
    const id = hexOf(requestId(request));
    const rows = [...this.#stored('request_id = ?', id), ...this.#new.filter((row) => row.request_id === id)];
    return rows.flatMap((row) => this.#options.inTurnApi.invoices.get(row.payment_hash) ?? []);
  }

  /** Returns the id of an invoice's offer. */
  offerOf(paymentHash: Uint8Array): string | undefined {
    const added = this.#new.find((row) => equals(row.payment_hash, paymentHash));
    return (added ?? this.#stored('payment_hash = ?', paymentHash)[0])?.offer_id ?? undefined;
  }

  /** Cancels those invoices of an offer that are not paid. */
  withdraw(offerId: string): void {
    // With the plus, SQLite reads the unpaid invoices, which are few, and not all invoices of the offer.
    const unpaid = "payment_hash IN (SELECT payment_hash FROM invoices WHERE state IN ('open', 'collecting'))";
    const added = this.#new.filter((row) => row.offer_id === offerId);
    for (const row of [...this.#stored(`+offer_id = ? AND ${unpaid}`, offerId), ...added])
      this.#options.inTurnApi.invoices.withdraw(row.payment_hash);
  }

  persist(): void {
    for (const { number, payment_hash, request_id, offer_id } of this.#new) {
      const sql = 'INSERT INTO requested_invoices VALUES (?, ?, ?, ?)';
      this.#options.database.run(sql, number, payment_hash, request_id, offer_id);
    }
    this.reset();
  }

  reset(): void {
    this.#new = [];
  }

  #lastNumber(): number {
    const last = this.#new.at(-1) ?? this.#stored('TRUE ORDER BY number DESC LIMIT 1')[0];
    return last?.number ?? 0;
  }

  #stored(condition: string, ...parameters: readonly (string | number | Uint8Array)[]): Row[] {
    return this.#options.database.all<Row>(`SELECT * FROM requested_invoices WHERE ${condition}`, ...parameters);
  }
}
