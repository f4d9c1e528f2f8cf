import { minOf, type Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { PaymentError } from '../errors.ts';
import type { AllowanceRecord } from '../http-records/allowances.ts';
import { placeOf } from '../http-records/place.ts';
import type { Buyer, Purchases, PurchaseTerms } from '../http-records/purchases.ts';
import { isRebalance } from '../sending/circles.ts';
import type { LivePayment } from '../sending/live-payment.ts';
import type { PaymentStore, StoredPayment } from '../storage/payment-store.ts';
import { periodsMs, type Spenders, type Spender } from './budget.ts';

/**
 * Returns how much of its API token's budget a payment uses up. Refunds use no budget, since a refund can never exceed
 * what we received for the original invoice.
 */
export const chargeOf = (payment: Pick<StoredPayment, 'state' | 'data' | 'search' | 'refundOf'>): Msat =>
  payment.refundOf === undefined ? costOf(payment) : 0n;

/**
 * Returns the cost of a payment: the maximum possible cost while in flight, the amount paid after success, and 0 after
 * failure. A rebalance costs only its fees. Any other circular payment counts in full, because a node on its route
 * could keep the amount if the caller told it the preimage.
 *
 * The cost is stored in the payment's row. It is therefore updated atomically with the payment, even if the payment
 * completes after a restart.
 */
export function costOf({ state, data, search }: Pick<StoredPayment, 'state' | 'data' | 'search'>): Msat {
  if (data.purpose === 'probe' || state === 'failed') return 0n;
  const isFeeOnly = isRebalance(search);
  if (state !== 'succeeded' && search.guided === undefined)
    return search.request.maxFeeMsat + (isFeeOnly ? 0n : data.amountMsat);
  return data.parts
    .filter(({ outcome }) => outcome?.kind === 'succeeded' || (outcome === undefined && state !== 'succeeded'))
    .reduce((sum, { route }) => sum + (isFeeOnly ? route.totalFeeMsat : route.totalAmountMsat), 0n);
}

/** Daily spending limits that the paying client sets for itself. */
export type DayLimits = Pick<PurchaseTerms, 'perDayMsat' | 'perHostDayMsat'>;

export interface BudgetsOptions {
  readonly tokens: Spenders;
  readonly purchases: Pick<Purchases, 'buyerOf' | 'chargedSince' | 'allowances'>;
  readonly store: Pick<PaymentStore, 'charges' | 'damagedMsat'>;
  /** The payments in flight, and those that have ended in the current turn. */
  readonly live: () => Iterable<LivePayment>;
  readonly clock: Pick<Clock, 'now'>;
  /**
   * Returns how much of an API token's budget its stream channels use. This is the amount locked in those channels,
   * plus what the channels have cost since `sinceMs`.
   */
  readonly lockedSince: (tokenId: number, sinceMs: number) => Msat;
}

/** Enforces the spending budgets of restricted API tokens. */
export class Budgets {
  readonly #options: BudgetsOptions;

  constructor(options: BudgetsOptions) {
    this.#options = options;
  }

  /**
   * Checks a payment against the budget of its API token. The full-access token has no budget. Throws one of:
   * - `PaymentError` with the code `budget_exceeded`, if the payment could cost more than the remaining budget
   * - `TokenError`, if the token is no longer valid
   */
  check(payment: LivePayment): void {
    if (payment.tokenId === undefined) return;
    this.#require(payment.tokenId, liveCharge(payment), 'the payment', payment.search.request.maxFeeMsat);
  }

  /**
   * Checks that the API token has enough budget left to lock `neededMsat` in a stream channel. Throws the same errors
   * as `check`.
   */
  checkLock(tokenId: number, neededMsat: Msat): void {
    this.#require(tokenId, neededMsat, 'the stream channel');
  }

  /** Like `check`, for one part over a route that the caller gives. */
  checkPart(tokenId: number | undefined, neededMsat: Msat): void {
    if (tokenId !== undefined) this.#require(tokenId, neededMsat, 'the part');
  }

  /** Like `check`, for a payout or a withdraw link. The budget is checked again when each payment begins. */
  checkPayout(tokenId: number, neededMsat: Msat, what = 'the payout'): void {
    this.#require(tokenId, neededMsat, what);
  }

  /**
   * Throws `PaymentError` with the code `budget_exceeded` if the purchase could exceed the payer's daily limits. Like
   * the budgets of API tokens, these limits use a sliding window. The window is 24 hours long.
   */
  checkPurchase(payment: LivePayment, terms: PurchaseTerms): void {
    const neededMsat = liveCharge(payment);
    this.#take({ tokenId: payment.tokenId, ...placeOf(terms.url) }, terms, 'the purchase', neededMsat, neededMsat);
  }

  /**
   * Sets an allowance: a part of the payer's daily limits that is reserved for stream channels. Grants as much of
   * `wanted.amountMsat` as the limits still permit, and returns the granted amount. Throws `PaymentError`
   * `budget_exceeded` if less than `minMsat` is available.
   */
  allow(wanted: AllowanceRecord, minMsat: Msat, limits: DayLimits): Msat {
    const { purchases, clock } = this.#options;
    purchases.allowances.forget(clock.now() - periodsMs.day);
    const hadMsat = purchases.allowances.amountOf(wanted.tokenId, wanted.id);
    const what = 'the use of the stream channel';
    const amountMsat = hadMsat + this.#take(wanted, limits, what, minMsat - hadMsat, wanted.amountMsat - hadMsat);
    purchases.allowances.set({ ...wanted, amountMsat }, clock.now());
    return amountMsat;
  }

  /** Returns `wantedMsat`, capped by the remaining daily limits. Throws if less than `neededMsat` remains. */
  #take({ tokenId, host }: Buyer, limits: DayLimits, what: string, neededMsat: Msat, wantedMsat: Msat): Msat {
    let takenMsat = wantedMsat;
    for (const [limitMsat, only] of [
      [limits.perDayMsat, undefined],
      [limits.perHostDayMsat, host],
    ] as const) {
      if (limitMsat === undefined) continue;
      const leftMsat = limitMsat - this.#boughtMsat(tokenId, only);
      takenMsat = minOf(takenMsat, atLeast0(leftMsat));
      if (neededMsat <= atLeast0(leftMsat)) continue;
      throw new PaymentError(
        'budget_exceeded',
        `${what} may cost up to ${formatMsat(neededMsat)} including fees, but only ${formatMsat(atLeast0(leftMsat))} is left of the payer's ` +
          `daily limit of ${formatMsat(limitMsat)} for ${only ?? 'all hosts'}`,
        { ...(only !== undefined && { host: only }), neededMsat, leftMsat },
      );
    }
    return takenMsat;
  }

  /** Returns the amount that currently counts against the budget. */
  spentMsat({ id, budget }: Omit<Spender, 'name'>): Msat {
    const { store, live, clock, lockedSince } = this.#options;
    const sinceMs = budget === undefined ? 0 : Math.max(0, clock.now() - periodsMs[budget.per]);
    let spentMsat = store.charges.since(id, sinceMs) + store.damagedMsat({ tokenId: id }) + lockedSince(id, sinceMs);
    for (const payment of live()) {
      if (payment.tokenId === id) spentMsat += liveCharge(payment);
    }
    return spentMsat;
  }

  /** `maxFeeMsat` is the share of `neededMsat` that is only a limit. */
  #require(tokenId: number, neededMsat: Msat, what: string, maxFeeMsat?: Msat): void {
    const { id, name, budget } = this.#options.tokens.valid(tokenId);
    const leftMsat = budget === undefined ? 0n : budget.amountMsat - this.spentMsat({ id, budget });
    if (neededMsat <= leftMsat) return;
    const left = formatMsat(atLeast0(leftMsat));
    throw new PaymentError(
      'budget_exceeded',
      `${what} may cost up to ${formatMsat(neededMsat)} including fees, but the budget of the token ${name} ` +
        `has ${left} left${maxFeeMsat === undefined ? '' : whatFits(leftMsat, neededMsat, maxFeeMsat)}`,
      { token: name, neededMsat, leftMsat },
    );
  }

  /**
   * Returns how much of an API token's daily limit was used in the last 24 hours. This includes purchases of HTTP
   * resources, and amounts reserved for stream channels. Pass `host` to restrict the total to one host.
   */
  #boughtMsat(tokenId: number | undefined, host: string | undefined): Msat {
    const { purchases, live, clock } = this.#options;
    const sinceMs = clock.now() - periodsMs.day;
    let boughtMsat =
      purchases.chargedSince(tokenId, sinceMs, host) + purchases.allowances.since(tokenId, sinceMs, host);
    for (const payment of live()) {
      const buyer = purchases.buyerOf(payment);
      if (buyer === undefined || buyer.tokenId !== tokenId) continue;
      if (host === undefined || buyer.host === host) boughtMsat += liveCharge(payment);
    }
    return boughtMsat;
  }
}

function whatFits(leftMsat: Msat, neededMsat: Msat, maxFeeMsat: Msat): string {
  const forFeesMsat = leftMsat - (neededMsat - maxFeeMsat);
  if (forFeesMsat >= 0n) return `. Lower the fee limit (--max-fee) to ${formatMsat(forFeesMsat)}`;
  return `. The amount alone exceeds that by ${formatMsat(-forFeesMsat)}`;
}

const liveCharge = ({ actor: { state, data }, search, refundOf }: LivePayment): Msat =>
  chargeOf({ state, data, search, refundOf });

const atLeast0 = (amountMsat: Msat): Msat => (amountMsat > 0n ? amountMsat : 0n);
