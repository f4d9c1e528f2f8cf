/**
 * Runs this node's withdraw links (LUD-03).
 *
 * Invariant: a link's payments that have succeeded or are in flight never outnumber its uses. Its chart counts a payment
 * in the turn that begins it, and frees the use only in the turn in which the payment fails for good.
 */
import { fromString } from 'uint8arrays/from-string';
import {
  MAX_IN_FLIGHT,
  stepWithdrawLink,
  type WithdrawLinkEffect,
  type WithdrawLinkEvent,
} from '../../../../machines/lnurl/withdraw-link.machine.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { CodeActors } from '../../../lightning/offers/code-actors.ts';
import { CodeStore } from '../../../lightning/offers/code-store.ts';
import { PaymentError } from '../../../lightning/payments/errors.ts';
import { reasonOfRefusal } from '../../../lightning/payments/in-turn-payments.ts';
import { MAX_PARTS } from '../../../lightning/routing/route-request.ts';
import type { Node } from '../../../node/node.ts';
import { readInvoiceFor, refusal, refusalIn, unknownLink } from './refusals.ts';
import {
  LinkPayments,
  WITHDRAW_LINK_TABLE,
  type LinkPayment,
  type WithdrawLink,
  type WithdrawLinkRow,
} from './store.ts';

const SECRET_BYTES = 16;
/** A payee can force a payment into many parts, and hold them. One link must not take all HTLC slots of a channel. */
const MAX_HTLCS = 100;

export interface LinkTerms extends Pick<
  WithdrawLink,
  'amountMsat' | 'maxFeeMsat' | 'uses' | 'description' | 'refundOf' | 'label' | 'tokenId'
> {
  /** The link's URL is this, a slash, and the secret. */
  readonly baseUrl: string;
  readonly expirySeconds: number;
}

export const idOfSecret = (secret: string): string => hexOf(sha256(fromString(secret)));

const hashUsed = (): PaymentError =>
  new PaymentError('payment_hash_used', 'the invoice has the payment hash of another payment');

export class WithdrawLinks {
  readonly store: CodeStore<WithdrawLink, WithdrawLinkRow>;
  readonly #node: Node;
  readonly #actors: CodeActors<WithdrawLink, WithdrawLinkEvent, WithdrawLinkEffect>;
  readonly #payments: LinkPayments;
  /**
   * Only the links up to this row existed at the start, and can come from an old copy of the database. Their times do not
   * tell, since the clock of another machine may be behind.
   */
  readonly #lastRowAtStart: number;

  constructor(node: Node) {
    const { database, clock } = node.options;
    const { inTurnApi } = node.payments;
    this.#node = node;
    this.#lastRowAtStart =
      database.get<{ last: number | null }>('SELECT MAX(rowid) AS last FROM withdraw_links')?.last ?? 0;
    this.store = new CodeStore(database, WITHDRAW_LINK_TABLE);
    this.#payments = new LinkPayments(database);
    this.#actors = new CodeActors<WithdrawLink, WithdrawLinkEvent, WithdrawLinkEffect>({
      store: this.store,
      inTurnApi,
      clock,
      step: (link, event) => stepWithdrawLink(link.state, link, event),
    });
    inTurnApi.listen({ ended: (paymentHash, problem) => this.#ended(paymentHash, problem) });
  }

  /** Rejects with `PaymentError` or `TokenError` if the token's budget does not cover every use with its fee limit. */
  async create({ baseUrl, expirySeconds, ...terms }: LinkTerms): Promise<WithdrawLink> {
    const { payments, options } = this.#node;
    const { amountMsat, maxFeeMsat, uses, tokenId, refundOf } = terms;
    const secret = hexOf(options.randomBytes(SECRET_BYTES));
    const createdAtMs = options.clock.now();
    const link: WithdrawLink = {
      ...terms,
      id: idOfSecret(secret),
      text: `${baseUrl}/${secret}`,
      createdAtMs,
      expiresAtMs: createdAtMs + expirySeconds * 1_000,
      state: 'open',
      paid: 0,
      inFlight: 0,
      failures: 0,
      problem: undefined,
    };
    await payments.inTurnApi.command(() => {
      const costMsat = BigInt(uses) * (amountMsat + maxFeeMsat);
      if (tokenId !== undefined && refundOf === undefined)
        payments.inTurnApi.payments.budgets.checkPayout(tokenId, costMsat, 'the withdraw link');
      this.#actors.set(link);
    });
    return link;
  }

  /** Payments in flight go on. A link that has ended stays as it is. */
  revoke(link: WithdrawLink): Promise<WithdrawLink> {
    return this.#node.payments.inTurnApi.command(() => {
      this.#actors.send(link.id, { type: 'revoke' });
      return this.#actors.get(link.id) ?? link;
    });
  }

  /** Returns the link of a secret if it would pay an invoice now. Throws `ApiError`, with a message for the holder. */
  payable(secret: string): WithdrawLink {
    const link = this.#ofSecret(secret);
    this.#checkMaker(link);
    const isOver = link.state === 'open' && (link.expiresAtMs ?? Infinity) <= this.#node.options.clock.now();
    if (isOver || link.state !== 'open') throw refusalIn(isOver ? 'expired' : link.state);
    return link;
  }

  /**
   * Begins to pay a wallet's invoice, and resolves with its payment hash once that is on disk. An invoice that the link
   * is paying or has paid is not paid again. Rejects as `payable` throws.
   */
  async pay(secret: string, invoice: string): Promise<Uint8Array> {
    const { id, ...terms } = this.#ofSecret(secret);
    const paymentHash = readInvoiceFor(terms, invoice, this.#node.payments);
    await this.#node.payments.inTurnApi.begin(() => {
      const link = this.#ofSecret(secret);
      const earlier = this.#payments.get(paymentHash);
      if (earlier?.linkId === id && earlier.status !== 'failed') return;
      this.#checkMaker(link);
      const [effect] = this.#actors.send(id, { type: 'invoiced' });
      if (effect === undefined) throw refusalIn(this.#ofSecret(secret).state);
      this.#payments.set(paymentHash, { linkId: id, status: 'inFlight' });
      try {
        this.#begin(link, invoice, paymentHash, earlier?.linkId === id);
      } catch (error) {
        this.#actors.send(id, { type: 'notBegun', problem: reasonOfRefusal(error) });
        this.#payments.set(paymentHash, earlier);
        throw refusal(error instanceof PaymentError && error.code === 'refund_exceeds' ? 'refunded' : 'notPaid');
      }
    });
    return paymentHash;
  }

  statusOf(paymentHash: Uint8Array): LinkPayment['status'] {
    return this.#payments.get(paymentHash)?.status ?? 'failed';
  }

  /**
   * Stops the links from before this start, since the database is an old copy that may lack their payments. The proof may
   * come only once, so this must run in the transaction that records it.
   */
  stopOlder(): void {
    for (const link of this.store.where("state IN ('open', 'paying') AND rowid <= ?", this.#lastRowAtStart)) {
      const { state, data } = stepWithdrawLink(link.state, link, { type: 'dataLoss' });
      this.store.save({ ...link, ...data, state });
    }
  }

  persist(): void {
    this.#actors.persist();
    this.#payments.persist();
    if (this.#lastRowAtStart > 0 && this.#node.unverifiedChannels.isBeingProvedStale) this.stopOlder();
  }

  reset(): void {
    this.#actors.reset();
    this.#payments.reset();
  }

  stop(): void {
    this.#actors.stop();
  }

  #ofSecret(secret: string): WithdrawLink {
    const link = this.#actors.get(idOfSecret(secret));
    if (link === undefined) throw unknownLink();
    return link;
  }

  /** A link ends with its token. It waits while a standby may have taken over with a log that lacks its payments. */
  #checkMaker({ id, tokenId }: WithdrawLink): void {
    const { tokens, unverifiedChannels } = this.#node;
    if (tokenId !== undefined && !tokens.isValid({ id: tokenId })) throw refusalIn('revoked');
    if (unverifiedChannels.isSuspect && this.store.where('id = ? AND rowid <= ?', id, this.#lastRowAtStart).length > 0)
      throw refusal('unverified');
  }

  #begin(link: WithdrawLink, invoice: string, paymentHash: Uint8Array, wasTried: boolean): void {
    const { inTurnApi } = this.#node.payments;
    const { id, amountMsat, maxFeeMsat, refundOf, tokenId, label = `withdraw link ${id.slice(0, 16)}` } = link;
    // The payee chooses the payment hash. That of another payment would tie the link to it, or replace its record.
    const known = inTurnApi.payments.stateOf(paymentHash);
    if (known !== undefined && !(known === 'failed' && wasTried)) throw hashUsed();
    const maxParts = Math.min(MAX_PARTS, Math.floor(MAX_HTLCS / Math.min(link.uses, MAX_IN_FLIGHT)));
    const plan =
      refundOf === undefined
        ? inTurnApi.plan({ invoice, maxFeeMsat, maxParts })
        : inTurnApi.planRefund(
            { invoice, maxFeeMsat, paymentHash: refundOf, amountMsat: amountMsat + maxFeeMsat },
            tokenId,
          );
    if (plan === undefined) throw hashUsed();
    inTurnApi.payments.pay({ ...plan, tokenId });
    inTurnApi.labels.set('payment', paymentHash, label);
  }

  /** Takes the end of any payment, in the turn of that end. */
  #ended(paymentHash: Uint8Array, problem: string | undefined): void {
    const payment = this.#payments.get(paymentHash);
    if (payment === undefined) return;
    const { linkId, status } = payment;
    if (status === 'succeeded' || (status === 'failed' && problem !== undefined)) return;
    this.#payments.set(paymentHash, { linkId, status: problem === undefined ? 'succeeded' : 'failed' });
    if (problem !== undefined) this.#actors.send(linkId, { type: 'failed', problem });
    else this.#actors.send(linkId, { type: status === 'failed' ? 'paidLate' : 'paid' });
  }
}
