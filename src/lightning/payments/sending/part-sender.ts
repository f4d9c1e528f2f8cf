import { equals } from 'uint8arrays';
import type { ReturnCode } from '../../../../machines/channel/effects.ts';
import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { HtlcDetails, HtlcRemoval } from '../../../../machines/htlc/htlc.machine.ts';
import { outstanding } from '../../../../machines/payment/payment.machine.ts';
import type { PaymentEvent, PaymentFailure, PaymentPart } from '../../../../machines/payment/payment.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { withAdvice, type AttemptOutcome, type RetryAdvice } from '../../routing/liquidity/interpret-outcome.ts';
import type { RouteRequest } from '../../routing/route-request.ts';
import { hashKey } from '../storage/invoice-store.ts';
import type { PartSecrets } from '../storage/payment-store.ts';
import { htlcKey } from '../switch/htlc-key.ts';
import { withShare } from './amp-shares.ts';
import type { BusyHops } from './busy-hops.ts';
import { exclusionsAfterWrongReturn, isWrongReturn, mayReturnOver, wrongReturnFailure } from './circles.ts';
import { livePayment, referenceOf, sharedSecretsOf, type LivePart, type LivePayment } from './live-payment.ts';
import type { LivePayments } from './live-payments.ts';
import { makePartOnion } from './part-onion.ts';
import {
  isUnknownToPayee,
  notSent,
  notTaken,
  readPartFailure,
  readPartSuccess,
  withWire,
  type PartReport,
} from './part-outcome.ts';
import type { PaymentSenderOptions } from './sender-options.ts';

/** Sends the parts of payments as HTLCs, and tells each payment what becomes of its parts. */
export class PartSender {
  readonly #options: PaymentSenderOptions;
  readonly #live: LivePayments;
  readonly #busy: BusyHops;
  readonly #send: (payment: LivePayment, event: PaymentEvent) => void;
  /** The overrides that each part was planned with. Another part's failure may add more while it is in flight. */
  readonly #overrides = new WeakMap<PaymentPart['route'], RouteRequest['policyOverrides']>();

  constructor(
    options: PaymentSenderOptions,
    live: LivePayments,
    busy: BusyHops,
    send: (payment: LivePayment, event: PaymentEvent) => void,
  ) {
    this.#options = options;
    this.#live = live;
    this.#busy = busy;
    this.#send = send;
  }

  /**
   * Called for each HTLC whose onion ends at this node. Returns false if the HTLC must not pay the invoice of our circular
   * payment. Only a part in flight may do that, over a channel that the payment allows. Any other HTLC, even one with the
   * onion of a failed part, would reveal the preimage to a node that holds one of our parts.
   */
  admitsReturn(channelIndex: number, paymentHash: Uint8Array, sharedSecret: Uint8Array): boolean {
    const payment = this.#live.size === 0 ? undefined : this.#live.get(hashKey(paymentHash));
    if (payment?.search.request.circular !== true) return true;
    const isThis = (part: PaymentPart): boolean =>
      sharedSecretsOf({ payment, part })
        .slice(-1)
        .some((secret) => equals(secret, sharedSecret));
    const part = outstanding(payment.actor.data).find(isThis);
    if (part === undefined) return false;
    const { directory } = this.#options;
    const isAllowed = mayReturnOver({ payment, part }, channelIndex, directory);
    const shortChannelId = directory.byIndex(channelIndex)?.shortChannelId;
    if (shortChannelId !== undefined && shortChannelId !== part.route.hops.at(-1)?.shortChannelId)
      this.#send(payment, { type: 'partReturned', part: part.number, shortChannelId });
    return isAllowed;
  }

  /**
   * Called when a channel has offered an HTLC. `reference` identifies the request for that HTLC. Returns false if the
   * request did not come from one of our payments.
   */
  offered(reference: string, htlc: HtlcLocation): boolean {
    const found = this.#live.byReference(reference);
    if (found === undefined) return false;
    this.#offered(found, htlc);
    return true;
  }

  refused(reference: string, code: string, reason: string): boolean {
    const found = this.#live.byReference(reference);
    if (found === undefined) return false;
    const report = notSent(found.part.route, code, reason);
    // Another part has taken the last slot. If we keep the channel, the next search makes the payment wait for it.
    const isFull = (): boolean =>
      this.#options.directory.fullChannels('output').includes(found.part.route.hops[0]?.shortChannelId ?? 0n);
    if (code === 'htlc_too_many' && !found.payment.search.guided && isFull()) {
      this.#busy.ended(found, report.outcome);
      this.#partFailed(found, { failure: report.failure, mayRetry: true, isUnknownToPayee: false });
    }
    // A validating signer's limit and its absence apply to every route.
    else if (code !== 'signer_limit' && code !== 'signer_unreachable') this.#failed(found, report);
    else {
      this.#busy.ended(found, report.outcome);
      this.#notSent(found, { code, message: reason });
    }
    return true;
  }

  has(htlc: HtlcLocation): boolean {
    return this.#live.byHtlc(htlc) !== undefined;
  }

  fulfilled(
    htlc: HtlcLocation,
    paymentPreimage: Uint8Array,
    attribution?: Uint8Array,
    fulfillmentPayload?: Uint8Array,
  ): boolean {
    const found = this.#live.byHtlc(htlc) ?? this.#failedBefore(htlc, sha256(paymentPreimage));
    if (found === undefined) return false;
    const outcome = readPartSuccess(found.part.route, sharedSecretsOf(found), attribution, fulfillmentPayload);
    this.#busy.ended(found, outcome);
    this.#learn(found, outcome);
    this.#send(found.payment, { type: 'htlcFulfilled', part: found.part.number, paymentPreimage });
    return true;
  }

  failed(htlc: HtlcLocation, removal: Exclude<HtlcRemoval, { kind: 'fulfilled' }>): boolean {
    const found = this.#live.byHtlc(htlc);
    if (found === undefined) return false;
    const { payment, part } = found;
    const { search } = payment;
    const overrides = this.#overrides.get(part.route) ?? search.request.policyOverrides ?? [];
    const report = readPartFailure(part.route, sharedSecretsOf(found), removal, overrides);
    if (!isWrongReturn(search, report.outcome)) this.#failed(found, search.guided ? withWire(report) : report);
    else {
      const exclude = exclusionsAfterWrongReturn(found, this.#options.directory);
      payment.search = { ...search, request: withAdvice(search.request, { retry: true, exclude }) };
      this.#partFailed(found, { failure: wrongReturnFailure(part), mayRetry: true, isUnknownToPayee: false });
    }
    return true;
  }

  returned(htlc: HtlcLocation, code: ReturnCode): boolean {
    const found = this.#live.byHtlc(htlc);
    if (found === undefined) return false;
    const report = notTaken(found.part.route, code);
    // The channel may be only briefly unavailable, for example if the peer disconnected during a splice. In that case,
    // do not report the failure to the router, so that the next attempt can use the same channel.
    if (this.#options.directory.isPaused(htlc.channelIndex))
      this.#partFailed(found, { failure: report.failure, mayRetry: true, isUnknownToPayee: false });
    else this.#failed(found, report);
    return true;
  }

  /** Builds the part's onion, and asks its first channel to offer the HTLC. */
  send(payment: LivePayment, part: PaymentPart): void {
    if (payment.actor.state !== 'sending' && payment.actor.state !== 'guided') {
      this.#notSent({ payment, part }, { code: 'not_sent', message: 'another part of the payment failed permanently' });
      return;
    }
    const { currentTurn, directory, randomBytes } = this.#options;
    const { data } = payment.actor;
    const { hops, totalAmountMsat: amountMsat, cltvExpiry } = part.route;
    const channel = directory.byShortChannelId(hops[0]?.shortChannelId ?? 0n);
    if (channel === undefined) {
      this.#failed(
        { payment, part },
        notSent(part.route, 'channel_unknown', 'the route begins with a channel that no longer exists'),
      );
      return;
    }
    try {
      const { channelIndex } = channel;
      const { amp } = payment.search;
      if (amp !== undefined) payment.search = { ...payment.search, amp: withShare(amp, data, part, randomBytes) };
      const { packet, pathKey, paymentHash, ...secrets } = makePartOnion(part, payment.search, data, randomBytes);
      payment.partSecrets.set(part.number, { channelIndex, ...secrets });
      this.#overrides.set(part.route, payment.search.request.policyOverrides ?? []);
      this.#busy.sent(payment, part);
      const reference = referenceOf(payment, part);
      currentTurn.offerHtlc(channelIndex, {
        reference,
        amountMsat,
        paymentHash,
        cltvExpiry,
        onionRoutingPacket: packet,
        ...(pathKey && { pathKey }),
      });
    } catch (error) {
      if (!(error instanceof RunnelError)) throw error;
      this.#notSent({ payment, part }, error);
    }
  }

  #offered({ payment, part }: LivePart, { channelIndex, id }: HtlcLocation): void {
    this.#send(payment, { type: 'htlcOffered', part: part.number, htlc: { channelIndex, id } });
  }

  #failed(found: LivePart, { outcome, failure }: PartReport): void {
    // The caller may have got a fee, an expiry or a node wrong. The router would blame a sound channel for that.
    if (found.payment.search.guided !== undefined && !isUnknownToPayee(outcome))
      return this.#partFailed(found, { failure, mayRetry: false, isUnknownToPayee: false });
    const busyHop = this.#busy.ended(found, outcome);
    const advice = this.#learn(found, { isBusy: busyHop !== undefined, ...outcome });
    const { search } = found.payment;
    if (busyHop === undefined) found.payment.search = { ...search, request: withAdvice(search.request, advice) };
    else this.#busy.avoid(found, busyHop, advice.exclude);
    this.#partFailed(found, { failure, mayRetry: advice.retry, isUnknownToPayee: isUnknownToPayee(outcome) });
  }

  /** Fails a part for which we have not yet asked any channel to add an HTLC. */
  #notSent(found: LivePart, { code, message }: Pick<PaymentFailure, 'code' | 'message'>): void {
    this.#partFailed(found, { failure: { code, message, isLocal: true }, mayRetry: false, isUnknownToPayee: false });
  }

  /**
   * Reports the part's outcome to the router, and records what the router learned. This can happen twice for one part:
   * a part may seem to have failed permanently, and later be settled after all. In that case, we keep what the router
   * learned from both outcomes.
   */
  #learn({ payment, part }: LivePart, outcome: AttemptOutcome): RetryAdvice {
    const advice = this.#options.router.reportOutcome(outcome);
    payment.learnt.set(part.number, [...(payment.learnt.get(part.number) ?? []), ...advice.findings]);
    return advice;
  }

  #partFailed(
    { payment, part }: LivePart,
    how: Pick<Extract<PaymentEvent, { type: 'partFailed' }>, 'failure' | 'mayRetry' | 'isUnknownToPayee'>,
  ): void {
    this.#busy.ended({ payment, part });
    this.#send(payment, { type: 'partFailed', part: part.number, ...how, nowMs: this.#options.clock.now() });
  }

  /** Finds out what became of the parts whose channel has not responded. */
  reconcile(payment: LivePayment): void {
    for (const part of payment.actor.data.parts) {
      if (part.outcome !== undefined || part.htlc !== undefined) continue;
      const secrets = payment.partSecrets.get(part.number);
      const htlc = secrets && this.#findOffered(secrets);
      if (htlc !== undefined) this.#offered({ payment, part }, htlc);
      else this.#failed({ payment, part }, notSent(part.route, 'htlc_lost', 'the channel did not respond'));
    }
  }

  #findOffered({ channelIndex, onionHash }: PartSecrets): HtlcLocation | undefined {
    const isOurs = ({ onionRoutingPacket }: HtlcDetails): boolean => equals(sha256(onionRoutingPacket), onionHash);
    const found = this.#options.directory.offeredHtlcs(channelIndex).find(isOurs);
    return found && { channelIndex, id: found.id };
  }

  /** Finds the part for an HTLC that was fulfilled after we had already marked its payment as failed. */
  #failedBefore(htlc: HtlcLocation, paymentHash: Uint8Array): LivePart | undefined {
    const row = this.#options.store.getIfReadable(paymentHash);
    if (row?.state !== 'failed') return undefined;
    const part = row.data.parts.find((candidate) => candidate.htlc && htlcKey(candidate.htlc) === htlcKey(htlc));
    if (part === undefined) return undefined;
    const payment = livePayment(row);
    this.#options.purchases.resume(payment);
    return { payment, part };
  }
}
