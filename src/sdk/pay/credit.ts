import { maxOf, minOf, sumOf, type Msat } from '../../../protocols/units.ts';
import type { Place } from './credentials.ts';
import { keepsCredit, type Keys } from './offer.ts';

/** One payment to a server, and what is left of it. */
export interface Purchase extends Place {
  readonly keys: Keys;
  readonly paymentHash: string;
  readonly preimage: string;
  readonly amountMsat: Msat;
  /** When this program made the payment. Undefined if another one did. */
  readonly paidAtMs?: number;
  requests: number;
  spentMsat: Msat;
  /** True once the server has paid back the rest. */
  isClosed?: boolean;
}

/** Returns what is left of a purchase, as this payer counts. */
export const leftOf = ({ amountMsat, spentMsat, isClosed }: Purchase): Msat =>
  isClosed === true ? 0n : amountMsat - spentMsat;

/**
 * What a payment gives access to:
 *
 * - `counted`: the server counts what is left, and takes payments into the same credit
 * - `token`: any number of requests, until the server refuses
 * - `once`: a single request
 */
export type CreditKind = 'counted' | 'token' | 'once';

const kindOf = (keys: Keys): CreditKind => (keepsCredit(keys) ? 'counted' : keys.l402 === undefined ? 'once' : 'token');

/** What one server holds for this payer. What is left is this payer's own count, not what the server says. */
export class Credit {
  readonly id: string;
  readonly kind: CreditKind;
  /** The oldest comes first, and is spent first. */
  #purchases: readonly Purchase[];
  #latest: Purchase;
  /** What the requests take that are under way. */
  reservedMsat: Msat = 0n;
  /** A token may be good for some routes only. */
  readonly #routes = new Map<string, 'served' | 'refused'>();

  constructor(id: string, first: Purchase) {
    this.id = id;
    this.kind = kindOf(first.keys);
    this.#purchases = [first];
    this.#latest = first;
  }

  get purchases(): readonly Purchase[] {
    return this.#purchases;
  }

  add(purchase: Purchase): void {
    this.#purchases = [...this.#purchases.filter((other) => leftOf(other) > 0n), purchase];
    this.#latest = purchase;
  }

  get leftMsat(): Msat {
    return sumOf(this.purchases.map(leftOf));
  }

  /** Tells whether the credit should be enough for one more request. */
  affords(route: string, priceMsat: Msat): boolean {
    const freeMsat = this.leftMsat - this.reservedMsat;
    if (this.kind === 'counted') return freeMsat >= maxOf(priceMsat, 1n);
    return freeMsat > 0n && this.#routes.get(route) !== 'refused';
  }

  /**
   * Chooses the payment whose credential is sent. A server adds a payment to the credit when it first sees the
   * credential for it, so those come first. A top-up for an answer that flowed was most likely shown at once.
   */
  nextPurchase(): Purchase {
    const unused = this.#purchases.filter(({ requests }) => requests === 0);
    return unused.find(({ keys }) => keys.topUp === undefined) ?? unused[0] ?? this.#latest;
  }

  /** Counts a request that was served, and returns the purchases that it changed. */
  served(route: string, shown: Purchase, amountMsat: Msat): readonly Purchase[] {
    this.#routes.set(route, 'served');
    shown.requests++;
    return [...new Set([shown, ...this.take(this.kind === 'once' ? shown.amountMsat : amountMsat)])];
  }

  /** The server takes the credit for this route no more. Returns the purchases that this changes. */
  refused(route: string, isShort: boolean): readonly Purchase[] {
    // A server that counts keeps the rest that was too small, and adds the next payment to it.
    const isUsedUp = isShort || (this.kind !== 'counted' && this.#routes.get(route) === 'served');
    this.#routes.set(route, 'refused');
    return isUsedUp ? this.take(this.leftMsat) : [];
  }

  /** Counts an amount as spent, and returns the purchases that this changes. */
  take(amountMsat: Msat): readonly Purchase[] {
    return this.setLeft(maxOf(this.leftMsat - amountMsat, 0n));
  }

  /** Notes what is left. The newest payments have it, since the oldest are spent first. */
  setLeft(leftMsat: Msat): readonly Purchase[] {
    let restMsat = leftMsat;
    return this.#purchases.toReversed().filter((purchase) => {
      const { amountMsat, spentMsat } = purchase;
      const partMsat = minOf(restMsat, amountMsat);
      restMsat -= partMsat;
      purchase.spentMsat = amountMsat - partMsat;
      return purchase.spentMsat !== spentMsat;
    });
  }
}
