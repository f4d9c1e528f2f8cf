import { minOf, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { periodsMs, type Spenders, type Spender } from './budget.ts';
import { PaymentError } from './errors.ts';
import type { AllowanceRecord } from './http-records/allowances.ts';
import { placeOf } from './http-records/place.ts';
import type { Buyer, Purchases, PurchaseTerms } from './http-records/purchases.ts';
import type { LivePayment } from './live-payment.ts';
import type { PaymentStore, StoredPayment } from './payment-store.ts';

/**
 * Returns what a payment takes from the budget of the token that made it. A refund takes nothing, since its limit is
 * what the invoice received.
 */
export const chargeOf = (payment: Pick<StoredPayment, 'state' | 'data' | 'search' | 'refundOf'>): Msat =>
  payment.refundOf === undefined ? costOf(payment) : 0n;

/**
 * Returns what a payment costs this node. In flight that is the most that it may cost. At its end it is what was paid,
 * or nothing if it failed. Money that goes round comes back but for the fees.
 *
 * The cost follows from the payment and is saved in its row. So it is written in the payment's own transaction, and a
 * payment that ends after a restart corrects it like any other.
 */
export function costOf({ state, data, search }: Pick<StoredPayment, 'state' | 'data' | 'search'>): Msat {
  const { circular = false, maxFeeMsat } = search.request;
  if (data.purpose === 'probe' || state === 'failed') return 0n;
  if (state !== 'succeeded') return maxFeeMsat + (circular ? 0n : data.amountMsat);
  return data.parts
    .filter(({ outcome }) => outcome?.kind === 'succeeded')
    .reduce((sum, { route }) => sum + (circular ? route.totalFeeMsat : route.totalAmountMsat), 0n);
}

/** A payer sets these limits for itself. */
export type DayLimits = Pick<PurchaseTerms, 'perDayMsat' | 'perHostDayMsat'>;

export interface BudgetsOptions {
  readonly tokens: Spenders;
  readonly purchases: Pick<Purchases, 'buyerOf' | 'chargedSince' | 'allowances'>;
  readonly store: Pick<PaymentStore, 'charges'>;
  /** The payments in flight, and those that have ended in the present turn. */
  readonly live: () => Iterable<LivePayment>;
  readonly clock: Pick<Clock, 'now'>;
  /** Returns what a token has locked in stream channels now, and what they have cost since then. */
  readonly lockedSince: (tokenId: number, sinceMs: number) => Msat;
}

/** Keeps tokens with limits to their budgets. */
export class Budgets {
  readonly #options: BudgetsOptions;

  constructor(options: BudgetsOptions) {
    this.#options = options;
  }

  /**
   * Throws `PaymentError` `budget_exceeded` if the payment may cost more than its token may spend now, and `TokenError`
   * if the token is no longer valid. The token that may do all has no budget.
   */
  check(payment: LivePayment): void {
    if (payment.tokenId !== undefined) this.#require(payment.tokenId, liveCharge(payment), 'the payment');
  }

  /** Throws as `check` does if a stream channel would lock more than its token may spend now. */
  checkLock(tokenId: number, neededMsat: Msat): void {
    this.#require(tokenId, neededMsat, 'the stream channel');
  }

  /** Throws as `check` does if a payout could not be paid now. Its payment is checked again when it begins. */
  checkPayout(tokenId: number, neededMsat: Msat): void {
    this.#require(tokenId, neededMsat, 'the payout');
  }

  /**
   * Throws `PaymentError` `budget_exceeded` if the purchase may cost more than its payer allows for a day. A purchase
   * counts as a payment does against the budget of a token, so no 24 hours have more purchases than allowed.
   */
  checkPurchase(payment: LivePayment, terms: PurchaseTerms): void {
    const neededMsat = liveCharge(payment);
    this.#take({ tokenId: payment.tokenId, ...placeOf(terms.url) }, terms, 'the purchase', neededMsat, neededMsat);
  }

  /**
   * Sets an allowance to its amount, or to as much as the payer's limits of a day leave, and returns what it has then.
   * Throws `PaymentError` `budget_exceeded` if that would be less than `leastMsat`.
   */
  allow(wanted: AllowanceRecord, leastMsat: Msat, limits: DayLimits): Msat {
    const { purchases, clock } = this.#options;
    purchases.allowances.forget(clock.now() - periodsMs.day);
    const hadMsat = purchases.allowances.amountOf(wanted.tokenId, wanted.id);
    const what = 'the use of the stream channel';
    const amountMsat = hadMsat + this.#take(wanted, limits, what, leastMsat - hadMsat, wanted.amountMsat - hadMsat);
    purchases.allowances.set({ ...wanted, amountMsat }, clock.now());
    return amountMsat;
  }

  /** Returns as much of `wantedMsat` as the limits of a day leave. Throws if they leave less than `neededMsat`. */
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
        `${what} may cost up to ${formatMsat(neededMsat)} with its fee, and of the payer's ` +
          `${formatMsat(limitMsat)} a day for ${only ?? 'all hosts'}, ${formatMsat(atLeast0(leftMsat))} are left`,
        { ...(only !== undefined && { host: only }), neededMsat, leftMsat },
      );
    }
    return takenMsat;
  }

  /** Returns what counts against the budget now. */
  spentMsat({ id, budget }: Omit<Spender, 'name'>): Msat {
    const { store, live, clock, lockedSince } = this.#options;
    const sinceMs = budget === undefined ? 0 : Math.max(0, clock.now() - periodsMs[budget.per]);
    let spentMsat = store.charges.since(id, sinceMs) + lockedSince(id, sinceMs);
    for (const payment of live()) {
      if (payment.tokenId === id) spentMsat += liveCharge(payment);
    }
    return spentMsat;
  }

  #require(tokenId: number, neededMsat: Msat, what: string): void {
    const { id, name, budget } = this.#options.tokens.valid(tokenId);
    const leftMsat = budget === undefined ? 0n : budget.amountMsat - this.spentMsat({ id, budget });
    if (neededMsat <= leftMsat) return;
    const left = formatMsat(atLeast0(leftMsat));
    throw new PaymentError(
      'budget_exceeded',
      `${what} may cost up to ${formatMsat(neededMsat)} with its fee, and the budget of the token ${name} ` +
        `has ${left} sat left`,
      { token: name, neededMsat, leftMsat },
    );
  }

  /** Returns what the purchases and allowances of a token have cost within the last day, at one host only if it is given. */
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

const liveCharge = ({ actor: { state, data }, search, refundOf }: LivePayment): Msat =>
  chargeOf({ state, data, search, refundOf });

const atLeast0 = (amountMsat: Msat): Msat => (amountMsat > 0n ? amountMsat : 0n);
