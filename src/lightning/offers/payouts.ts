import { equals } from 'uint8arrays';
import { payoutMachine, type PayoutState } from '../../../machines/offer/payout.machine.ts';
import { stepPayout, type PayoutData, type PayoutEffect, type PayoutEvent } from '../../../machines/offer/payout.ts';
import { hexOf } from '../../../protocols/hex.ts';
import {
  makeRefund,
  readInvoiceRequest,
  requestId,
  writeInvoiceRequest,
} from '../../../protocols/offer/invoice-request.ts';
import {
  checkAnswer,
  checkInvoice,
  decodeBolt12Invoice,
  writeBolt12Invoice,
  type Bolt12Invoice,
} from '../../../protocols/offer/invoice.ts';
import type { Msat } from '../../../protocols/units.ts';
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import type { Received } from '../onion-messages/types.ts';
import { PaymentError } from '../payments/errors.ts';
import { reasonOfRefusal } from '../payments/in-turn-payments.ts';
import { checkAmount } from '../payments/receiving/invoice-maker.ts';
import { defaultMaxFeeMsat } from '../payments/sending/fee-limit.ts';
import { storedText } from '../payments/storage/schema.ts';
import { cameAsNamed, expiryOf, METADATA_BYTES, newAddress, type CodeTerms } from './address.ts';
import { CodeActors } from './code-actors.ts';
import { CodeStore, type Code, type CodeTable } from './code-store.ts';
import { OffersError } from './errors.ts';
import { contextOf, type Surroundings } from './options.ts';
import { readOrRefuse, refusal, reply } from './replies.ts';

export type Payout = Code<PayoutState> & PayoutData & { readonly maxFeeMsat: Msat };

export interface PayoutTerms extends CodeTerms {
  readonly amountMsat: Msat;
  readonly description: string;
  readonly maxFeeMsat?: Msat | undefined;
  /** BOLT 12 forbids a signature here, and LDK reads no code that has one. Core Lightning reads none that lacks it. */
  readonly isSigned?: boolean | undefined;
}

/** Whoever finds the code can take the money, so a payout that is forgotten must not stay open. */
const DEFAULT_EXPIRY_SECONDS = 86_400;

interface PayoutRow {
  readonly max_fee_msat: Msat;
  readonly payment_hash: Uint8Array | null;
  readonly tries: number;
  readonly problem: string | null;
}

export const PAYOUT_TABLE: CodeTable<Payout, PayoutRow> = {
  name: 'payouts',
  chart: payoutMachine,
  read: readInvoiceRequest,
  expiring: 'open',
  toColumns: ({ maxFeeMsat, paymentHash, tries, problem }) => ({
    max_fee_msat: maxFeeMsat,
    payment_hash: paymentHash,
    tries,
    problem: storedText(problem),
  }),
  fromColumns: (row) => ({
    maxFeeMsat: row.max_fee_msat,
    paymentHash: row.payment_hash ?? undefined,
    tries: row.tries,
    problem: row.problem ?? undefined,
  }),
};

const purposeOf = (metadata: Uint8Array) => ({ kind: 'refund', data: metadata }) as const;
const wasTried = (payout: Payout, paymentHash: Uint8Array): boolean =>
  payout.paymentHash !== undefined && equals(payout.paymentHash, paymentHash);

/** The payouts of this node: invoice requests without an offer, for each of which it pays one invoice. */
export class Payouts {
  readonly store: CodeStore<Payout, PayoutRow>;
  readonly actors: CodeActors<Payout, PayoutEvent, PayoutEffect>;
  readonly #node: Surroundings;
  /** The messages whose invoices are being paid, by payout. After a restart their senders hear of no failure. */
  readonly #senders = new Map<string, Received>();

  constructor(node: Surroundings, publish: (payout: Payout) => void) {
    this.#node = node;
    this.store = new CodeStore(node.database, PAYOUT_TABLE);
    this.actors = new CodeActors<Payout, PayoutEvent, PayoutEffect>({
      ...node,
      store: this.store,
      step: (payout, event) => stepPayout(payout.state, payout, event),
      publish,
    });
  }

  /** Makes a payout. Rejects with `OffersError`, `PaymentError` or `TokenError`. */
  async create(terms: PayoutTerms): Promise<Payout> {
    const { inTurnApi, signer, clock, randomBytes, chainHash } = this.#node;
    const { amountMsat, description, issuer, label, tokenId, maxFeeMsat = defaultMaxFeeMsat(amountMsat) } = terms;
    checkAmount(amountMsat);
    const metadata = randomBytes(METADATA_BYTES);
    const { key, paths } = newAddress(this.#node, purposeOf(metadata), terms.isBlinded);
    const createdAtMs = clock.now();
    const { absoluteExpiry, expiresAtMs } = expiryOf(createdAtMs, terms.expirySeconds ?? DEFAULT_EXPIRY_SECONDS);
    const request = makeRefund(
      { metadata, payerId: signer.publicKey(key), amountMsat, description, issuer, chainHash, absoluteExpiry, paths },
      terms.isSigned === true ? (hash) => signer.sign(hash, key) : undefined,
    );
    const code = { id: hexOf(requestId(request)), text: writeInvoiceRequest(request), createdAtMs, expiresAtMs };
    const untried = { state: 'open', paymentHash: undefined, tries: 0, problem: undefined } as const;
    const payout: Payout = { ...code, ...untried, label, tokenId, maxFeeMsat };
    await inTurnApi.command(() => {
      if (tokenId !== undefined) inTurnApi.payments.budgets.checkPayout(tokenId, amountMsat + maxFeeMsat);
      this.actors.set(payout);
    });
    return payout;
  }

  /** Withdraws a payout. A payment that is in flight goes on. Rejects with `OffersError` if the payout is paid. */
  cancel(payout: Payout): Promise<Payout> {
    return this.#node.inTurnApi.command(() => {
      if (this.actors.get(payout.id)?.state === 'paid')
        throw new OffersError('payout_paid', 'the payout is already paid, so it cannot be canceled');
      this.#send(payout.id, { type: 'cancel' });
      return this.actors.get(payout.id) ?? payout;
    });
  }

  /** Takes the end of a payment. It runs in the turn of that end. */
  ended(paymentHash: Uint8Array, problem: string | undefined): void {
    const ids = [...this.actors.changed(), ...this.store.where('payment_hash = ?', paymentHash)].map(({ id }) => id);
    for (const id of new Set(ids)) {
      const payout = this.actors.get(id);
      if (payout === undefined || !wasTried(payout, paymentHash)) continue;
      this.#send(id, problem === undefined ? { type: 'paid' } : { type: 'failed', problem });
      this.#senders.delete(id);
    }
  }

  /** Takes an invoice that answers no request in flight, and pays it if it is for a payout (BOLT 12, "Invoices"). */
  async invoiced(message: Received): Promise<void> {
    const node = this.#node;
    const invoice = readOrRefuse(node, message, () => decodeBolt12Invoice(message.content.value));
    if (invoice === undefined || !cameAsNamed(message, purposeOf(invoice.invreqMetadata), invoice.invreqPaths)) return;
    const payout = this.store.get(hexOf(requestId(invoice)));
    if (payout === undefined) return reply(node, message, refusal(peerText`this node has no such invoice request`));
    const isValid = readOrRefuse(node, message, () => {
      checkAnswer(invoice, readInvoiceRequest(payout.text));
      checkInvoice(invoice, contextOf(node));
      return true;
    });
    if (isValid) await node.inTurnApi.begin(() => this.#take(payout.id, invoice, message));
  }

  #take(id: string, invoice: Bolt12Invoice, message: Received): void {
    const { invoicePaymentHash: paymentHash } = invoice;
    const payout = this.actors.get(id);
    if (payout === undefined) return;
    for (const effect of this.#send(id, { type: 'invoiced', paymentHash })) {
      if (effect.type === 'refuse') this.#refuse(message, effect.reason);
      if (effect.type === 'pay') this.#pay(payout, invoice, message);
    }
  }

  /** Begins the payment. `payout` is as it was before this invoice came. */
  #pay(payout: Payout, invoice: Bolt12Invoice, message: Received): void {
    const { id, maxFeeMsat, tokenId } = payout;
    const { inTurnApi } = this.#node;
    this.#senders.set(id, message);
    try {
      // The payee chooses the payment hash. That of another payment would tie the payout to it, or replace its record.
      // It fails like any other payment, since an answer of its own would tell a stranger what this node has paid.
      const known = inTurnApi.payments.stateOf(invoice.invoicePaymentHash);
      if (known !== undefined && !(known === 'failed' && wasTried(payout, invoice.invoicePaymentHash)))
        throw new PaymentError('payment_hash_used', 'the invoice has the payment hash of another payment');
      inTurnApi.payments.pay({ tokenId, ...inTurnApi.plan({ invoice: writeBolt12Invoice(invoice), maxFeeMsat }) });
    } catch (error) {
      this.#send(id, { type: 'notBegun', problem: reasonOfRefusal(error) });
      this.#senders.delete(id);
    }
  }

  /** Gives an event to a payout's chart. The caller performs the effects that answer an invoice. */
  #send(id: string, event: PayoutEvent): readonly PayoutEffect[] {
    const effects = this.actors.send(id, event);
    for (const effect of effects) {
      const sender = this.#senders.get(id);
      // The cause may tell a stranger about this node's channels and budgets.
      if (effect.type === 'reportFailure' && sender !== undefined)
        this.#refuse(sender, peerText`the payment has failed`);
      if (effect.type === 'unexpected')
        this.#node.onUnexpected({
          actor: 'payout',
          key: id,
          state: this.actors.get(id)?.state ?? '',
          event: effect.event,
        });
    }
    return effects;
  }

  #refuse(message: Received, reason: PeerText): void {
    this.#node.inTurnApi.afterCommit(() => reply(this.#node, message, refusal(reason)));
  }
}
