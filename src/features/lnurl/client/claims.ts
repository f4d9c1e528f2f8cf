/**
 * Claims withdraw links (LUD-03).
 *
 * - An invoice is stored before a server gets it.
 * - Once a server may have an invoice, only its refusal cancels the invoice, and only if the invoice was sent once.
 * - While a link's invoice is open, the node makes no other for that link, so a repeated call uses the link once. This
 *   is kept in memory: a second invoice after a restart can only bring more money.
 */
import { RunnelError } from '../../../../protocols/errors.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { inboundNotes } from '../../../api/answers/inbound-warning.ts';
import { defined, newInvoiceView } from '../../../api/answers/payments/payment-views.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Token } from '../../../api/tokens/token.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { Hangup } from '../../../common/hangup.ts';
import { readLnurl, requireLnurlKind, type Lnurl } from '../../../common/input/lnurl.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import type { InvoiceRecord } from '../../../lightning/payments/records.ts';
import type { Node } from '../../../node/node.ts';
import type { Input, Output } from '../../all/contract.ts';
import { amountToClaim, unreceivable, type ClaimWish } from './claim-amount.ts';
import { isOk, type Fields, type LnurlWeb } from './web.ts';
import { withdrawTermsOf } from './withdraw-terms.ts';

const DEFAULT_WAIT_SECONDS = 60;
const MAX_REMEMBERED = 1_000;

/** With these codes a request has reached no server, unless an earlier server has redirected it. */
const NOT_SENT = /^address_(?:forbidden|unusable|no_resolver)$/;

interface Claim {
  readonly paymentHash: Uint8Array;
  readonly offeredMsat: Msat;
  /** Sends the invoice to the server, and resolves with the server's response. */
  send(): Promise<Fields>;
  sendings: number;
}

export class Claims {
  readonly #node: Node;
  readonly #web: LnurlWeb;
  /** The latest claim of each link, by the link's URL. */
  readonly #latest = new BoundedMap<string, Claim>(MAX_REMEMBERED);
  /** The links for which a call is making an invoice. */
  readonly #beginning = new Set<string>();

  constructor(node: Node, web: LnurlWeb) {
    this.#node = node;
    this.#web = web;
  }

  async claim(input: Input<'claim'>, caller: Token | undefined, hangup?: Hangup): Promise<Output<'claim'>> {
    const link = readLnurl(input.link);
    requireLnurlKind(link.kind, 'withdrawLink');
    const { host } = link.url;
    const wish = { host, amountMsat: input.amountMsat, caller };
    const claim = this.#openClaimOf(link, wish) ?? (await this.#begin(link, wish, hangup));

    let problem: string | undefined = `${host} has not responded yet`;
    const sent = this.#send(claim, host).then((found) => void (problem = found));
    await this.#untilEnded(claim.paymentHash, sent, input.waitSeconds ?? DEFAULT_WAIT_SECONDS, hangup);
    const view = newInvoiceView(this.#node.payments.getInvoice(claim.paymentHash));
    const { jit, ...warnings } = inboundNotes(this.#node, view, caller);
    const ofUnpaid = view.status === 'open' && { ...warnings, ...defined({ problem }) };
    return { ...view, host, offeredMsat: claim.offeredMsat, ...defined({ jit }), ...ofUnpaid };
  }

  #openClaimOf(link: Lnurl, { amountMsat }: ClaimWish): Claim | undefined {
    const claim = this.#latest.get(link.url.href);
    const invoice = claim && this.#invoiceOf(claim);
    if (invoice === undefined || !isAwaited(invoice)) return undefined;
    if (amountMsat === undefined || amountMsat === invoice.amountMsat) return claim;
    const message = `the server already has an invoice of ${formatMsat(invoice.amountMsat ?? 0n)} for this link`;
    const hint = `wait for its payment, or first run \`runnel cancelinvoice ${shortHash(invoice)}\``;
    throw new ApiError('conflict', 'claim_under_way', message, { hint });
  }

  /** Asks the server for its terms, and makes the invoice. LUD-08's fast form is fetched too, as that LUD allows. */
  async #begin(link: Lnurl, wish: ClaimWish, hangup: Hangup | undefined): Promise<Claim> {
    const { href } = link.url;
    if (this.#beginning.has(href))
      throw new ApiError('conflict', 'claim_under_way', 'another call is claiming this link');
    this.#beginning.add(href);
    try {
      const { inbound } = this.#node.slots;
      const response = await this.#web.open(link);
      const terms = withdrawTermsOf(link.url, response.fields);
      const amountMsat = await amountToClaim(inbound, terms, wish);
      const call = response.callback(terms.callback);
      if (hangup?.hasHappened === true) throw new RunnelError('request_abandoned', 'the caller has disconnected');
      const request = { amountMsat, description: terms.description, ...defined({ tokenId: wish.caller?.id }) };
      const made = await inbound.createInvoice(request);
      const { paymentHash } = made;
      // The LSP may have refused to sell the channel that the amount needs.
      const obstacle = inbound.obstacleOfNew(paymentHash, amountMsat);
      if (obstacle !== undefined && obstacle.kind !== 'possible') {
        await this.#node.payments.cancelInvoice(paymentHash);
        throw unreceivable(amountMsat, obstacle, wish.caller);
      }
      const pr = newInvoiceView(made).invoice;
      const claim: Claim = {
        paymentHash,
        offeredMsat: terms.maxMsat,
        sendings: 0,
        send: () => (claim.sendings === 1 ? call({ k1: terms.k1, pr }) : this.#sendAgain(link, pr)),
      };
      this.#latest.set(href, claim);
      return claim;
    } catch (error) {
      throw this.#withEarlierPayment(error, href);
    } finally {
      this.#beginning.delete(href);
    }
  }

  /** A server may accept each k1 only once. */
  async #sendAgain(link: Lnurl, pr: string): Promise<Fields> {
    const response = await this.#web.open(link);
    const { callback, k1 } = withdrawTermsOf(link.url, response.fields);
    return response.callback(callback)({ k1, pr });
  }

  /** Resolves with the reason to doubt that the server will pay, if there is one. Rejects if the claim has failed. */
  async #send(claim: Claim, host: string): Promise<string | undefined> {
    claim.sendings++;
    try {
      const fields = await this.#node.gate.through(() => claim.send());
      return isOk(fields) ? undefined : `${host} has neither accepted nor refused the invoice`;
    } catch (error) {
      if (!(error instanceof RunnelError) || NOT_SENT.test(error.code)) throw error;
      // A server that is still paying an invoice may refuse to take it a second time.
      if (error.code !== 'address_refused' || claim.sendings > 1) return error.message;
      const { payments } = this.#node;
      // Some servers pay before they respond, and report an error although the payment has arrived.
      await payments.cancelInvoice(claim.paymentHash).catch((cause: unknown) => {
        if (payments.getInvoice(claim.paymentHash).status !== 'paid') throw cause;
      });
      if (payments.getInvoice(claim.paymentHash).status === 'paid') return undefined;
      throw error;
    }
  }

  /** Waits until the invoice is paid, the time is over, or the caller has gone. Rejects if `sent` does so before. */
  async #untilEnded(paymentHash: Uint8Array, sent: Promise<void>, seconds: number, hangup?: Hangup): Promise<void> {
    const { payments, options } = this.#node;
    const { promise: ended, resolve: end, reject: fail } = Promise.withResolvers<void>();
    const look = (): void => {
      // The cancellation after a refusal must not hide that refusal.
      const { status } = payments.getInvoice(paymentHash);
      if (status === 'paid') end();
      else if (status === 'canceled' || status === 'expired') sent.then(end, fail);
    };
    const hash = hexOf(paymentHash);
    const unsubscribe = options.events.subscribe((event) => {
      if (event.type === 'invoice' && event.paymentHash === hash) look();
    });
    sent.then(look).catch(fail);
    if (hangup?.hasHappened === true) end();
    hangup?.listeners.add(end);
    try {
      await answerWithin(options.clock, seconds * 1_000, ended);
    } finally {
      unsubscribe();
      hangup?.listeners.delete(end);
    }
  }

  /** A server's "already used" must not look like theft if this node has got the money. */
  #withEarlierPayment(error: unknown, href: string): unknown {
    const claim = this.#latest.get(href);
    const invoice = claim && this.#invoiceOf(claim);
    const isUsedUp = error instanceof RunnelError && /^(?:address_(?:refused|unknown)|claim_empty)$/.test(error.code);
    if (!isUsedUp || invoice?.status !== 'paid') return error;
    const hint = `this node has already claimed the link: see \`runnel invoices ${shortHash(invoice)}\``;
    const details = { paymentHash: hexOf(invoice.paymentHash) };
    return new ApiError('refused', error.code, error.message, { details, hint, cause: error });
  }

  /** An old invoice may have been archived. */
  #invoiceOf({ paymentHash }: Claim): InvoiceRecord | undefined {
    return this.#node.payments.findInvoice(paymentHash);
  }
}

const isAwaited = ({ status }: InvoiceRecord): boolean => status === 'open' || status === 'accepted';
const shortHash = ({ paymentHash }: InvoiceRecord): string => hexOf(paymentHash).slice(0, 16);
