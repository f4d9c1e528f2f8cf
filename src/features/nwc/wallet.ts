import { z } from 'zod';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import type { Msat } from '../../../protocols/units.ts';
import { Answerer } from '../../api/answerer.ts';
import { coreContract, type CoreContract, type Input, type Output } from '../../api/contract.ts';
import { isAllowed } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import { Hangup } from '../../common/hangup.ts';
import { kindOf } from '../../common/input/payment-code.ts';
import { paidMsatOf } from '../../common/paid-amount.ts';
import { localChannels } from '../../lightning/channels/local-channels.ts';
import { PaymentError } from '../../lightning/payments/errors.ts';
import type { InvoiceRecord, PaymentRecord } from '../../lightning/payments/records.ts';
import { nodeApi } from '../../node/node-api.ts';
import type { Node } from '../../node/node.ts';
import { secondsOf } from './envelope.ts';
import { MAX_METADATA_LENGTH } from './params.ts';
import type { NwcStore, TransactionKey } from './store.ts';

type Change = 'pay' | 'keysend' | 'invoice' | 'holdinvoice' | 'settleinvoice' | 'cancelinvoice';

export type Changed = Pick<Output<'invoice'>, 'paymentHash' | 'inboundWarning'>;

/** NIP-47, "lookup_invoice". Amounts are JSON numbers in msat, which are exact up to 90,000 bitcoin. */
export interface Transaction {
  readonly invoice: string | undefined;
  readonly state: 'pending' | 'accepted' | 'settled' | 'expired' | 'failed';
  readonly [field: string]: unknown;
}

const DAY_MS = 86_400_000;
const PAYMENT_STATES = { inFlight: 'pending', succeeded: 'settled', failed: 'failed' } as const;

/** The node as wallet apps see it. */
export class Wallet {
  readonly node: Node;
  readonly store: NwcStore;
  readonly #answerer: Answerer<Pick<CoreContract, Change>>;
  /** For a disconnected caller, a call returns the payment as soon as the payment has started. */
  readonly #hangup = new Hangup();

  constructor(node: Node, store: NwcStore) {
    this.node = node;
    this.store = store;
    this.#answerer = new Answerer<Pick<CoreContract, Change>>(
      coreContract,
      nodeApi(node),
      node.options.events,
      node.options.clock,
    );
    this.#hangup.announce();
  }

  /** Calls the API as an HTTP request with this token would, with the same checks. */
  async change<Name extends Change>(caller: Token, name: Name, input: Input<Name>): Promise<Changed> {
    const json = z.encode(coreContract[name].input as z.ZodType, input);
    return (await this.#answerer.answer({ name, json, caller, hangup: this.#hangup })) as Changed;
  }

  /** Channels count even while their peer is offline, so that a balance does not flicker. */
  spendableMsat(): Msat {
    return localChannels(this.node.channels).reduce((sum, { spendableMsat }) => sum + spendableMsat, 0n);
  }

  budgetLeftMsat(token: Token): Msat {
    const leftMsat = (token.budget?.amountMsat ?? 0n) - this.node.payments.spentMsat(token);
    return leftMsat > 0n ? leftMsat : 0n;
  }

  payment(paymentHash: string): PaymentRecord | undefined {
    return unlessUnknown(() => this.node.payments.getPayment(bytesOf(paymentHash)));
  }

  invoice(paymentHash: string): InvoiceRecord | undefined {
    return unlessUnknown(() => this.node.payments.getInvoice(bytesOf(paymentHash)));
  }

  record({ type, paymentHash }: TransactionKey): InvoiceRecord | PaymentRecord | undefined {
    return type === 'incoming' ? this.invoice(paymentHash) : this.payment(paymentHash);
  }

  /** Returns a transaction, if there is one that the token may see. */
  transaction(token: Token, key: TransactionKey): Transaction | undefined {
    const { type, paymentHash } = key;
    const record = this.record(key);
    if (record === undefined || !sees(token, record.tokenId)) return undefined;
    const nowMs = this.node.options.clock.now();
    // Apps read no BOLT 12, and the invoice of an open payout is worth money.
    const invoice = kindOf(record.invoice ?? '') === 'bolt11' ? record.invoice : undefined;
    const descriptionHash = invoice === undefined ? undefined : decodeInvoice(invoice).descriptionHash;
    return {
      type,
      invoice,
      description: record.description ?? '',
      description_hash: descriptionHash && hexOf(descriptionHash),
      payment_hash: paymentHash,
      preimage: record.preimage && hexOf(record.preimage),
      created_at: secondsOf(record.createdAtMs),
      metadata: this.store.metadata(record.tokenId, key),
      ...('attempts' in record ? outgoing(record, nowMs) : incoming(record, nowMs)),
    };
  }
}

/** A connection sees what it has made. With `read` it sees all. */
export const sees = (token: Token, maker: number | undefined): boolean =>
  maker === token.id || isAllowed(token, ['read']);

/**
 * LNbits and BTCPay take an unsettled payment for failed once `expires_at` has passed, whatever `state` says. So that
 * time stays ahead while the payment is in flight, and is past once it has ended.
 */
function outgoing({ status, amountMsat, feeMsat, finishedAtMs }: PaymentRecord, nowMs: number) {
  const endsAt = secondsOf(status === 'inFlight' ? nowMs + DAY_MS : (finishedAtMs ?? nowMs));
  return {
    state: PAYMENT_STATES[status],
    amount: Number(amountMsat),
    fees_paid: Number(feeMsat),
    expires_at: endsAt,
    settled_at: status === 'succeeded' ? endsAt : undefined,
  };
}

function incoming(invoice: InvoiceRecord, nowMs: number) {
  const { status, held, amountMsat, paidAtMs = nowMs, expiresAtMs = nowMs, customRecords = [] } = invoice;
  const states = {
    open: ['pending', expiresAtMs],
    accepted: [held === undefined ? 'pending' : 'accepted', Math.max(expiresAtMs, nowMs + DAY_MS)],
    paid: ['settled', invoice.expiresAtMs ?? paidAtMs],
    expired: ['expired', expiresAtMs],
    canceled: ['expired', Math.min(expiresAtMs, nowMs)],
  } as const;
  const [state, endsAtMs] = states[status];
  const records = customRecords.map(({ type, value }) => ({ type: Number(type), value: hexOf(value) }));
  const metadata = { tlv_records: records };
  return {
    state,
    // BTCPay asks the buyer for whatever `amount` lacks of the price.
    amount: Number(paidMsatOf(invoice) ?? held?.amountMsat ?? amountMsat ?? 0n),
    fees_paid: Number(invoice.liquidityFeeMsat ?? 0n),
    expires_at: secondsOf(endsAtMs),
    settled_at: status === 'paid' ? secondsOf(paidAtMs) : undefined,
    settle_deadline: held?.cancelHeight,
    ...(records.length > 0 && JSON.stringify(metadata).length <= MAX_METADATA_LENGTH && { metadata }),
  };
}

function unlessUnknown<Found>(find: () => Found): Found | undefined {
  try {
    return find();
  } catch (error) {
    if (error instanceof PaymentError) return undefined;
    throw error;
  }
}
