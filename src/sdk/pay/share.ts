import type { Msat } from '../../../protocols/units.ts';
import type { Credit, Purchase } from './credit.ts';
import type { PaidInvoice } from './errors.ts';
import type { Offer } from './offer.ts';

/** What one request may take of a credit. */
export class Share {
  readonly credit: Credit;
  /** The payment whose credential the request shows. */
  readonly shown: Purchase;
  /** Present if the server stated a price for this very request. */
  readonly offer: Offer | undefined;
  /** The payment that this request caused, if it caused one. */
  readonly paid: PaidInvoice | undefined;
  /** Resolves when the server has answered, or never will. */
  readonly released: Promise<void>;
  #reservedMsat: Msat = 0n;
  #resolve = (): void => undefined;

  constructor(credit: Credit, reservedMsat: Msat, offer?: Offer, paid?: PaidInvoice) {
    this.credit = credit;
    this.shown = credit.nextPurchase();
    this.offer = offer;
    this.paid = paid;
    this.released = new Promise((resolve) => (this.#resolve = resolve));
    this.reserve(reservedMsat);
  }

  get reservedMsat(): Msat {
    return this.#reservedMsat;
  }

  /** Sets what the request may take in all. */
  reserve(totalMsat: Msat): void {
    this.credit.reservedMsat += totalMsat - this.#reservedMsat;
    this.#reservedMsat = totalMsat;
  }

  release(): void {
    this.reserve(0n);
    this.#resolve();
  }
}
