import { concat } from 'uint8arrays';
import type { Route } from '../../../../machines/payment/route.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import { PaymentError } from '../errors.ts';
import { isBolt12 } from '../in-turn-payments.ts';
import type { Labels } from '../storage/labels.ts';
import type { PaymentStore } from '../storage/payment-store.ts';
import type { HtlcSwitch } from '../switch/htlc-switch.ts';
import type { Alternatives } from './alternatives.ts';
import { planCircle, steeringOfRebalance, type RebalanceRequest } from './circles.ts';
import { defaultMaxFeeMsat } from './fee-limit.ts';
import { checkPartAmount, routeOfHops, type GivenHop } from './given-routes.ts';
import type { IdempotencyKey } from './idempotency-keys.ts';
import { paymentHashOf } from './payable.ts';
import {
  planHash,
  planInvoice,
  planKeysend,
  type HashRequest,
  type KeysendRequest,
  type Payer,
  type PaymentPlan,
  type PayRequest,
} from './payment-request.ts';
import { planProbe, type ProbeRequest } from './probe.ts';
import { noRouteFailure, type RouteSources } from './search-routes.ts';

/** What every call that pays may give beside the terms of the payment. */
export interface PayOnce {
  /** A name that the node's owner gives to the payment. */
  readonly label?: string;
  readonly key?: IdempotencyKey;
}

export interface InvoiceCall extends PayRequest, PayOnce, Pick<PaymentPlan, 'purchase'> {
  /**
   * True if we have just requested this invoice from the payee, and so expect it to be unpaid. If we turn out to have
   * paid it already, `pay` throws instead of returning the earlier payment.
   */
  readonly isNew?: boolean;
  /** Pays an AMP invoice although the same token has paid it before. */
  readonly again?: boolean;
}

export interface GivenPart {
  /** The whole payment. Its limits apply to this part alone. */
  readonly payment: PayRequest | HashRequest;
  /** The HTLCs of the part, or its amount. With an amount, the route follows the payment's `steering.via`. */
  readonly part: readonly GivenHop[] | Msat | undefined;
}

export interface GivenRouteCall extends PayOnce {
  readonly paymentHash: Uint8Array;
  /** Finds the hops that the caller has named. A repeated call does not need them, and they may be gone by then. */
  readonly read: () => GivenPart;
}

/** A part of a payment, by its number. */
export interface StartedPart {
  readonly paymentHash: Uint8Array;
  readonly number: number;
}

export interface PaymentStarterOptions extends Pick<RouteSources, 'router' | 'directory'> {
  readonly payer: Payer;
  readonly actors: HtlcSwitch;
  readonly alternatives: Alternatives;
  readonly labels: Labels;
  readonly store: PaymentStore;
  readonly randomBytes: RandomBytes;
}

/**
 * Starts the payments that callers ask for, each at most once. Every method must run in a turn. It returns the hash of
 * the new payment, or that of an earlier payment which makes the new one unnecessary. If it throws, nothing is sent.
 */
export class PaymentStarter {
  readonly #options: PaymentStarterOptions;

  constructor(options: PaymentStarterOptions) {
    this.#options = options;
  }

  pay({ label, purchase, key, isNew = false, again, ...request }: InvoiceCall, tokenId?: number): Uint8Array {
    const { actors, alternatives } = this.#options;
    // Each AMP payment has a new hash, so a key takes the place of the hash in preventing a second payment.
    const ampKey =
      request.amp === true && !isBolt12(request.invoice) ? keyOfAmpInvoice(request.invoice, tokenId) : undefined;
    const firstAmp = this.standingOf(ampKey);
    const earlier = this.standingOf(key) ?? (again === true ? undefined : firstAmp);
    if (earlier !== undefined) return earlier;
    // The key must keep naming a successful payment, so a further one waits for the outcome of the first.
    if (firstAmp !== undefined) alternatives.paidAmong([firstAmp]);
    let plan: PaymentPlan;
    try {
      plan = this.planInvoice(request);
    } catch (error) {
      if (isNew) throw error;
      return this.#paidBefore(request.invoice, error);
    }
    if (isNew && actors.payments.stateOf(plan.paymentHash) === 'succeeded')
      throw new PaymentError('payment_hash_used', 'the payee has sent an invoice that this node has paid before');
    alternatives.check(request.invoice);
    const paymentHash = this.#start({ purchase, ...plan }, tokenId, { label, key });
    if (ampKey !== undefined && firstAmp === undefined) actors.keys.set(ampKey, paymentHash);
    return paymentHash;
  }

  /** Plans the payment of an invoice, and sends nothing. */
  planInvoice(request: PayRequest): PaymentPlan {
    const { payer, actors } = this.#options;
    return this.#maybeCircle(planInvoice(request, payer, actors.moment()), request.circular);
  }

  keysend({ label, key, ...request }: KeysendRequest & PayOnce, tokenId?: number): Uint8Array {
    const { actors, randomBytes } = this.#options;
    const earlier = this.standingOf(key);
    if (earlier !== undefined) return earlier;
    const plan = planKeysend(request, randomBytes, actors.moment());
    if (request.preimage !== undefined && actors.payments.stateOf(plan.paymentHash) === 'succeeded')
      throw new PaymentError('preimage_used', 'a payment with this preimage has succeeded before', {
        hasSucceeded: true,
      });
    // The payee would learn the preimage, and could keep the invoice's payment if that passes through its node.
    const status = request.preimage === undefined ? undefined : actors.invoices.get(plan.paymentHash)?.status;
    if (status === 'open' || status === 'accepted')
      throw new PaymentError('preimage_used', 'an invoice of this node has this preimage: choose a new, random one');
    return this.#start(plan, tokenId, { label, key });
  }

  payHash({ label, key, ...request }: HashRequest & PayOnce, tokenId?: number): Uint8Array {
    const earlier = this.standingOf(key) ?? this.#options.alternatives.paidAmong([request.paymentHash]);
    if (earlier !== undefined) return earlier;
    const plan = this.#maybeCircle(planHash(request, this.#options.actors.moment()), request.circular);
    return this.#start(plan, tokenId, { label, key });
  }

  probe(request: ProbeRequest, tokenId?: number): Uint8Array {
    const { payer, randomBytes, actors } = this.#options;
    return this.#start(planProbe(request, payer, randomBytes, actors.moment()), tokenId, {});
  }

  /** Creates the invoice and starts the payment in one turn, so that both are stored atomically. */
  rebalance({ label, key, ...request }: RebalanceRequest & PayOnce, tokenId?: number): Uint8Array {
    const { actors, payer, directory } = this.#options;
    const earlier = this.standingOf(key);
    if (earlier !== undefined) return earlier;
    const steering = steeringOfRebalance(request);
    const made = actors.invoices.create({ amountMsat: request.amountMsat, description: 'rebalance' });
    try {
      const plan = planInvoice(
        { ...request, invoice: made.invoice ?? '', maxParts: 1, steering },
        payer,
        actors.moment(),
      );
      return this.#start(planCircle(plan, directory), tokenId, { label, key });
    } catch (error) {
      actors.invoices.discard(made.paymentHash);
      throw error;
    }
  }

  /** Sends one part over the caller's route. */
  sendRoute({ paymentHash, read, label, key }: GivenRouteCall, tokenId?: number): StartedPart {
    const { actors, alternatives, payer, labels } = this.#options;
    // This call throws if the key was used with other terms.
    this.standingOf(key);
    const earlier = actors.payments.earlierPart(paymentHash, key);
    if (earlier !== undefined) return { paymentHash, number: earlier };
    const { payment, part } = read();
    if ('invoice' in payment) alternatives.check(payment.invoice);
    const whole =
      'invoice' in payment ? planInvoice(payment, payer, actors.moment()) : planHash(payment, actors.moment());
    if (whole.search.request.blindedPaths !== undefined)
      throw new PaymentError('route_invalid', 'a given route cannot end in a blinded path: use `runnel pay`');
    const partMsat = typeof part === 'object' ? (part.at(-1)?.amountMsat ?? 0n) : (part ?? whole.amountMsat);
    checkPartAmount(whole, partMsat);
    const limits = { amountMsat: partMsat, maxFeeMsat: payment.maxFeeMsat ?? defaultMaxFeeMsat(partMsat) };
    const ofPart = {
      ...whole,
      search: { ...whole.search, maxParts: 1, request: { ...whole.search.request, ...limits } },
    };
    const isCircle = whole.payee === payer.nodeId;
    if (isCircle && ('invoice' in payment || this.#isInvoiced(paymentHash))) this.#checkOwnInvoice(whole);
    const route = this.#routeOf(ofPart, part, isCircle);
    const { routeHints: _hints, steering: _steering, ...request } = whole.search.request;
    const search = { ...whole.search, request: { ...request, ...(isCircle && { circular: true }) } };
    const plan = { ...whole, tokenId, search: { ...search, ...(isCircle && { paysCallersInvoice: true }) } };
    const number = actors.payments.sendOver(plan, route, key?.key);
    if (label !== undefined) labels.set('payment', paymentHash, label);
    if (key !== undefined) actors.keys.set(key, paymentHash);
    return { paymentHash, number };
  }

  /** Returns the hash of the payment made with this idempotency key, if that payment is in flight or has succeeded. */
  standingOf(key: IdempotencyKey | undefined): Uint8Array | undefined {
    const { keys, payments } = this.#options.actors;
    const paymentHash = key && keys.paymentOf(key);
    const state = paymentHash && payments.stateOf(paymentHash);
    return state === undefined || state === 'failed' ? undefined : paymentHash;
  }

  #routeOf(plan: PaymentPlan, part: GivenPart['part'], isCircle: boolean): Route {
    const { router, directory, payer } = this.#options;
    if (typeof part === 'object') return routeOfHops(part, plan.search.request, directory, payer.nodeId);
    const { request } = (isCircle ? planCircle(plan, directory) : plan).search;
    const current = { ...request, blockHeight: directory.currentHeight() };
    const result = router.findParts(current, 1);
    if (result.found) return result.parts[0]?.route as Route;
    const { code, cause, advice } = noRouteFailure(router, current, 1, result);
    throw new PaymentError(code, `no route over these hops: ${cause}${advice === undefined ? '' : `. ${advice}`}`);
  }

  #maybeCircle(plan: PaymentPlan, isCircular = false): PaymentPlan {
    if (!isCircular || plan.payee !== this.#options.payer.nodeId) return plan;
    this.#checkOwnInvoice(plan);
    const circle = planCircle(plan, this.#options.directory);
    return { ...circle, search: { ...circle.search, paysCallersInvoice: true } };
  }

  /** A circle with any other hash is a probe, which this node fails when it returns. */
  #isInvoiced(paymentHash: Uint8Array): boolean {
    const { actors, store } = this.#options;
    return (actors.invoices.get(paymentHash) ?? store.archived.invoice(paymentHash)) !== undefined;
  }

  /** The preimage of an invoice that was paid is public, so any node on the route could keep the money. */
  #checkOwnInvoice({ paymentHash, search }: PaymentPlan): void {
    const { actors } = this.#options;
    if (search.amp !== undefined) throw new PaymentError('circle_invalid', 'an AMP invoice cannot be paid in a circle');
    const status = actors.invoices.get(paymentHash)?.status;
    const hasParts = status === 'accepted' && actors.payments.stateOf(paymentHash) === 'guided';
    if (status === 'open' || hasParts) return;
    const got = status === undefined ? 'no invoice has its hash' : `the invoice is ${status}`;
    throw new PaymentError('circle_invalid', `a circular payment needs an open invoice of this node, but ${got}`);
  }

  #start(
    plan: PaymentPlan,
    tokenId: number | undefined,
    { label, key }: { [Field in keyof PayOnce]?: PayOnce[Field] | undefined },
  ): Uint8Array {
    const { actors, labels } = this.#options;
    const { paymentHash } = plan;
    actors.payments.pay({ tokenId, ...plan });
    if (label !== undefined && !this.#isPaidByOther(paymentHash, tokenId)) labels.set('payment', paymentHash, label);
    if (key !== undefined) actors.keys.set(key, paymentHash);
    return paymentHash;
  }

  /**
   * Looks for an earlier payment of an invoice that we cannot pay now. `refusal` is the error that prevents us from
   * paying.
   * - If we have already paid the invoice, returns the payment hash.
   * - If a payment is still pending, throws `payment_in_flight`.
   * - Otherwise, throws `refusal`.
   *
   * In the first two cases, throwing `refusal` could mislead the caller into paying a second time. For an invoice from
   * another network, however, we always throw `refusal`.
   */
  #paidBefore(invoice: string, refusal: unknown): Uint8Array {
    if (refusal instanceof PaymentError && refusal.code === 'invoice_wrong_network') throw refusal;
    const paymentHash = paymentHashOf(invoice);
    if (this.#options.alternatives.paidAmong([paymentHash]) !== undefined) return paymentHash;
    this.#options.alternatives.check(invoice);
    throw refusal;
  }

  /**
   * Returns true if `tokenId` is a restricted API token, and a different token has already paid this hash. A restricted
   * token must not change the label of another token's payment.
   */
  #isPaidByOther(paymentHash: Uint8Array, tokenId: number | undefined): boolean {
    if (tokenId === undefined) return false;
    const paid = this.#options.store.get(paymentHash);
    return paid?.state === 'succeeded' && paid.tokenId !== tokenId;
  }
}

/** No caller can choose this key, because the keys of callers have no control characters. */
function keyOfAmpInvoice(invoice: string, tokenId: number | undefined): IdempotencyKey {
  // The payee may issue the same invoice again, for example with new route hints.
  const { payeeNodeId, paymentHash } = decodeInvoice(invoice);
  const terms = sha256(concat([payeeNodeId, paymentHash]));
  return { key: `\n${hexOf(terms)}`, tokenId, terms };
}
