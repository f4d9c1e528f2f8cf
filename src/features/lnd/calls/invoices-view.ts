/** Shows Runnel's invoices, and what remains of archived ones, as lnd's message `Invoice`. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  Invoice_InvoiceState as State,
  InvoiceHTLCState as HtlcState,
  type InvoiceHTLCSchema,
  type InvoiceSchema,
} from 'lightning/generated/lightning_pb.js';
import { hexOf } from '../../../../protocols/hex.ts';
import * as fields from '../../../../protocols/invoice/fields.ts';
import { splitInvoice, taggedFields } from '../../../../protocols/invoice/split.ts';
import { toSatFloor, type Msat } from '../../../../protocols/units.ts';
import { featureBits } from '../../../../protocols/wire/features.ts';
import { channelReader } from '../../../api/answers/payments/forwards-api.ts';
import { isAllowed } from '../../../api/rights.ts';
import { paidMsatOf } from '../../../common/paid-amount.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import { readRow, unlessDamaged } from '../../../common/storage/damaged-rows.ts';
import { isBolt12 } from '../../../lightning/payments/in-turn-payments.ts';
import type { InvoiceDetails, InvoiceRecord } from '../../../lightning/payments/records.ts';
import type { ArchivedInvoice } from '../../../lightning/payments/storage/archived.ts';
import { featuresOf } from '../feature-bits.ts';
import { listedIdOf } from '../graph-view.ts';
import { lndHintsOf } from '../hints.ts';
import type { Call } from '../method.ts';
import { lndRecordsOf, secondsOf } from '../values.ts';

export type LndInvoice = Exclude<MessageInitShape<typeof InvoiceSchema>, { $typeName: string }>;
export type KnownInvoice = InvoiceDetails | ArchivedInvoice;
type AmpSet = InvoiceRecord | ArchivedInvoice;

/** An AMP invoice shows at most this many of its payments, since payers can make any number. */
const MAX_AMP_SETS = 1_000;
const NONE = new Uint8Array();
const NO_SECRET = new Uint8Array(32);
const HTLC_STATES = { accepted: HtlcState.ACCEPTED, settled: HtlcState.SETTLED, lost: HtlcState.CANCELED } as const;

const isArchived = (invoice: AmpSet): invoice is ArchivedInvoice => 'isArchived' in invoice;
const paidOf = (invoice: AmpSet): Msat => (isArchived(invoice) ? invoice.paidMsat : paidMsatOf(invoice)) ?? 0n;
const amountPaid = (msat: Msat): LndInvoice => ({ amtPaid: msat, amtPaidMsat: msat, amtPaidSat: toSatFloor(msat) });

/** As in lnd, an expired invoice is canceled, and one that has only some parts of its payment is open. */
export function stateOf(invoice: AmpSet): State {
  if (isArchived(invoice)) return invoice.paidMsat === 0n ? State.CANCELED : State.SETTLED;
  if (invoice.status === 'paid') return State.SETTLED;
  if (invoice.status === 'expired' || invoice.status === 'canceled') return State.CANCELED;
  return invoice.held === undefined ? State.OPEN : State.ACCEPTED;
}

function progressOf(invoice: AmpSet): LndInvoice {
  const state = stateOf(invoice);
  return {
    state,
    settled: state === State.SETTLED,
    settleIndex: BigInt(invoice.settleIndex ?? 0),
    settleDate: secondsOf(invoice.paidAtMs),
    ...amountPaid((isArchived(invoice) ? undefined : invoice.held?.amountMsat) ?? paidOf(invoice)),
  };
}

/** Reads what only the text of our own invoice has. Its signature needs no check. */
function encodedTerms(text: string): LndInvoice {
  const tagged = [...taggedFields(splitInvoice(text).fields)];
  const hints = tagged.filter(({ letter }) => letter === 'r').map(({ words }) => fields.routeHint.read(words));
  const bits = tagged.flatMap(({ letter, words }) => (letter === '9' ? featureBits(fields.features.read(words)) : []));
  return { routeHints: lndHintsOf(hints), private: hints.length > 0, features: featuresOf(bits) };
}

/** Make one for each response or batch, since it remembers the ids of channels and the sums of AMP invoices. */
export class InvoiceViewer {
  readonly #call: Call;
  readonly #channelAt: ReturnType<typeof channelReader>;
  /** Summing again for each payment of an AMP invoice would make a replay quadratic. */
  readonly #ampPaid = new BoundedMap<string, Msat>(1_000);

  constructor(call: Call) {
    this.#call = call;
    this.#channelAt = channelReader(call.node);
  }

  /** Returns undefined if no invoice has this hash. An archived invoice that was paid is always found. */
  find(paymentHash: Uint8Array): LndInvoice | undefined {
    const { payments } = this.#call.node;
    const invoice = payments.invoiceDetails(paymentHash) ?? payments.archived.settledInvoice(paymentHash);
    if (invoice !== undefined) return this.show(invoice);
    // An AMP invoice is archived as expired, whatever it has received.
    return payments.ampPaidMsat(paymentHash) === 0n ? undefined : this.ampInvoice(paymentHash);
  }

  /** A payment of an AMP invoice is shown as that invoice, with no other payment. */
  show(invoice: KnownInvoice): LndInvoice {
    const { amp } = invoice;
    if (amp?.kind === 'invoice') return this.ampInvoice(invoice.paymentHash);
    if (amp?.invoiceHash !== undefined) return this.ampInvoice(amp.invoiceHash, [invoice]);
    return { ...this.asAdded(invoice), ...progressOf(invoice), ...this.#receiptsOf([invoice]) };
  }

  /** Shows an invoice as it was before any HTLC arrived. */
  asAdded(invoice: KnownInvoice): LndInvoice {
    const isAmp = invoice.amp !== undefined;
    const known = { rHash: invoice.paymentHash, addIndex: BigInt(invoice.addIndex ?? 0), isAmp };
    // lnd calls each invoice without a text a keysend, and ln-service throws on any other.
    if (isArchived(invoice)) return { isKeysend: !isAmp, ...known };
    const { invoice: text, createdAtMs, expiresAtMs = createdAtMs } = invoice;
    const { database } = this.#call.node.options;
    const valueMsat = invoice.amountMsat ?? (text === undefined ? (invoice.totalMsat ?? 0n) : 0n);
    return {
      memo: invoice.description ?? '',
      descriptionHash: invoice.descriptionHash ?? NONE,
      rPreimage: this.#preimageOf(invoice) ?? NONE,
      value: toSatFloor(valueMsat),
      valueMsat,
      creationDate: secondsOf(createdAtMs),
      expiry: secondsOf(expiresAtMs) - secondsOf(createdAtMs),
      cltvExpiry: BigInt(invoice.finalCltvDelta),
      paymentRequest: text ?? '',
      paymentAddr: invoice.paymentSecret ?? NO_SECRET,
      isKeysend: !text && !isAmp,
      isBlinded: invoice.isHidden !== undefined,
      ...known,
      // A damaged text must not end a list or a subscription.
      ...(text &&
        !isBolt12(text) &&
        unlessDamaged(() => readRow(database, ['invoices', invoice.paymentHash], () => encodedTerms(text)))),
    };
  }

  /** Shows an AMP invoice with these payments, or else with its latest. It is settled once any of them is. */
  ampInvoice(paymentHash: Uint8Array, sets: readonly AmpSet[] = this.#setsOf(paymentHash)): LndInvoice {
    const { payments } = this.#call.node;
    const invoice = unlessDamaged(() => payments.invoiceDetails(paymentHash));
    const paidMsat = this.#ampPaid.get(hexOf(paymentHash)) ?? payments.ampPaidMsat(paymentHash);
    this.#ampPaid.set(hexOf(paymentHash), paidMsat);
    const latest = sets.findLast((set) => stateOf(set) === State.SETTLED) ?? invoice;
    return {
      ...(invoice ? this.asAdded(invoice) : { rHash: paymentHash, isAmp: true }),
      ...(latest && progressOf(latest)),
      ...amountPaid(paidMsat),
      ...this.#receiptsOf(sets),
    };
  }

  #setsOf(ampInvoice: Uint8Array): AmpSet[] {
    const { payments } = this.#call.node;
    const { invoices } = payments.listInvoices({ ampInvoice, status: 'paid', limit: MAX_AMP_SETS });
    const sets = [...invoices, ...payments.archived.ampSetsOf(ampInvoice, MAX_AMP_SETS - invoices.length)];
    return sets.toSorted((a, b) => (a.settleIndex ?? 0) - (b.settleIndex ?? 0));
  }

  /**
   * Whoever knows the preimage of an unpaid invoice can take its payment on the way, or claim to have paid. Only the
   * owner and the invoice's maker see it, and nobody sees that of a hold invoice before it is settled.
   */
  #preimageOf({ preimage, secretPreimage, isHold, tokenId }: InvoiceDetails): Uint8Array | undefined {
    const { caller, permissions } = this.#call;
    const maySee = caller === undefined ? permissions.has('invoices:write') : caller.id === tokenId;
    return preimage ?? (!isHold && maySee ? secretPreimage : undefined);
  }

  #receiptsOf(receipts: readonly AmpSet[]): LndInvoice {
    const ampInvoiceState: NonNullable<LndInvoice['ampInvoiceState']> = {};
    for (const set of receipts) {
      if (set.amp?.kind !== 'set' || set.settleIndex === undefined) continue;
      ampInvoiceState[hexOf(set.amp.setId)] = {
        state: stateOf(set) === State.SETTLED ? HtlcState.SETTLED : HtlcState.CANCELED,
        settleIndex: BigInt(set.settleIndex),
        settleTime: secondsOf(set.paidAtMs),
        amtPaidMsat: paidOf(set),
      };
    }
    return { ampInvoiceState, htlcs: receipts.flatMap((each) => (isArchived(each) ? [] : this.#htlcsOf(each))) };
  }

  #htlcsOf(invoice: InvoiceRecord & Partial<InvoiceDetails>): MessageInitShape<typeof InvoiceHTLCSchema>[] {
    const { amp: terms, preimage } = invoice;
    // As in Runnel's own API, only a caller who may read learns about the node's channels.
    const seesChannels = isAllowed(this.#call.caller, ['read']);
    const isKeysend = invoice.invoice === undefined && terms === undefined;
    const isPlainKeysend = isKeysend && invoice.htlcs.length === 1 && preimage !== undefined;
    return invoice.htlcs.map(({ channelIndex, id, accepted, amp, ...htlc }) => ({
      chanId: seesChannels ? listedIdOf(this.#channelAt(channelIndex)) : 0n,
      htlcIndex: seesChannels ? id : 0n,
      amtMsat: htlc.amountMsat,
      acceptHeight: accepted?.blockHeight ?? 0,
      acceptTime: secondsOf(accepted?.atMs),
      resolveTime: secondsOf(htlc.resolvedAtMs),
      expiryHeight: htlc.cltvExpiry,
      state: HTLC_STATES[htlc.status],
      customRecords: lndRecordsOf(htlc.customRecords ?? invoice.customRecords, isKeysend ? preimage : undefined),
      mppTotalAmtMsat: isPlainKeysend ? 0n : (invoice.totalMsat ?? paidOf(invoice)),
      ...(amp &&
        terms?.kind === 'set' && {
          amp: {
            setId: terms.setId,
            childIndex: amp.childIndex,
            hash: amp.paymentHash,
            preimage: amp.preimage ?? NONE,
          },
        }),
    }));
  }
}
