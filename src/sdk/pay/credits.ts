import type { Msat } from '../../../protocols/units.ts';
import { Credit, type Purchase } from './credit.ts';
import type { Price } from './offer.ts';
import { isAffordable } from './quote.ts';
import type { Order } from './settle.ts';
import type { Limits } from './terms.ts';

/** The credit that one server keeps for this payer, and what its routes cost. */
export class Credits {
  readonly #credits = new Map<string, Credit>();
  /** The last price that the server stated for a route. */
  readonly #prices = new Map<string, Price | undefined>();

  /** The credit with the latest payment comes last, and is used first. */
  get all(): readonly Credit[] {
    return [...this.#credits.values()];
  }

  priceOf(route: string): Price | undefined {
    return this.#prices.get(route);
  }

  notePrice(route: string, price: Price | undefined): void {
    this.#prices.set(route, price);
  }

  /** Tells whether the server has said what a route costs, even if in a unit that is not known here. */
  hasPrice(route: string): boolean {
    return this.#prices.has(route);
  }

  /** Returns what must be left for a request to begin, as far as that is known. */
  entryMsat(route: string): Msat {
    return this.#prices.get(route)?.entryMsat ?? 0n;
  }

  affording(route: string, priceMsat: Msat): Credit | undefined {
    return this.all.findLast((credit) => credit.affords(route, priceMsat));
  }

  /** Tells whether the limits allow the known price of a route, or the credit has no more than a request may cost. */
  isLimited(route: string, { kind, leftMsat }: Credit, limits: Limits): boolean {
    const price = this.priceOf(route);
    if (price !== undefined) return isAffordable(price, limits);
    return kind !== 'counted' || this.hasPrice(route) || leftMsat <= limits.perRequestMsat;
  }

  /** Adds what an order has bought. */
  add({ creditId, keys, url, request, paymentHash, amountMsat }: Order, preimage: string): Credit {
    const unused = { paidAtMs: Date.now(), requests: 0, spentMsat: 0n };
    return this.keep(creditId, { keys, url, request, paymentHash, preimage, amountMsat, ...unused });
  }

  keep(creditId: string, purchase: Purchase): Credit {
    const known = this.#credits.get(creditId);
    known?.add(purchase);
    const credit = known ?? new Credit(creditId, purchase);
    this.#credits.delete(creditId);
    this.#credits.set(creditId, credit);
    return credit;
  }

  /** Lets no request begin with a credit while `run` is under way, nor later if nothing is left. */
  async without<Result>(credit: Credit, run: () => Promise<Result>): Promise<Result> {
    this.#credits.delete(credit.id);
    try {
      return await run();
    } finally {
      if (credit.leftMsat > 0n) this.#credits.set(credit.id, credit);
    }
  }
}
