/** Requests whose price is known when the answer begins, or when the handler has charged all. */
import type { Msat } from '../../../../protocols/units.ts';
import { PaywallError } from '../errors.ts';
import { amountOf } from '../prices.ts';
import type { Bill } from './bill.ts';
import type { Meter, Visit } from './visit.ts';

/** A request that costs nothing now. Its handler may charge, to no effect. */
export class FreeVisit implements Visit, Meter {
  readonly isMetered = false;
  readonly chargedMsat: Msat;
  readonly leftMsat: Msat;

  /** `paidMsat` is what the request has cost before, if it is repeated. */
  constructor(leftMsat: Msat, paidMsat: Msat) {
    this.leftMsat = leftMsat;
    this.chargedMsat = paidMsat;
  }

  get meter(): Meter {
    return this;
  }

  charge(): void {}
  async begin(): Promise<void> {}
  async finish(): Promise<void> {}
  cancel(): void {}
}

/** The whole price is charged when the answer begins. */
export class FixedPriceVisit implements Visit, Meter {
  readonly isMetered = false;
  readonly chargedMsat: Msat;
  readonly #bill: Bill;

  /** The bill must have reserved the price. */
  constructor(bill: Bill, priceMsat: Msat) {
    this.#bill = bill;
    this.chargedMsat = priceMsat;
  }

  get meter(): Meter {
    return this;
  }

  get leftMsat(): Msat {
    return this.#bill.account.leftMsat;
  }

  charge(): void {
    throw notOpen();
  }

  begin(): Promise<void> {
    if (this.#bill.isOpen) this.#bill.charge(this.chargedMsat);
    this.#bill.close();
    return this.#bill.debit();
  }

  async finish(): Promise<void> {}

  cancel(): void {
    this.#bill.close();
  }
}

/** The handler charges, up to a maximum. */
export class OpenPriceVisit implements Visit, Meter {
  readonly isMetered = true;
  readonly #bill: Bill;
  readonly #maxMsat: Msat;

  /** The maximum must be chargeable. */
  constructor(bill: Bill, maxMsat: Msat) {
    this.#bill = bill;
    this.#maxMsat = maxMsat;
  }

  get meter(): Meter {
    return this;
  }

  get chargedMsat(): Msat {
    return this.#bill.chargedMsat;
  }

  get leftMsat(): Msat {
    return this.#bill.account.leftMsat;
  }

  charge(amountMsat: Msat): void {
    expectChargeable(amountMsat, this.#bill.chargedMsat, this.#maxMsat);
    // A client that has gone pays for nothing more.
    if (this.#bill.isOpen) this.#bill.charge(amountMsat);
  }

  begin(): Promise<void> {
    return this.#bill.debit();
  }

  pass(bytes: number): number {
    return this.#bill.isOpen ? bytes : 0;
  }

  async finish(): Promise<void> {
    if (!this.#bill.isOpen) return;
    this.#bill.close();
    if (this.#bill.isDue) await this.#bill.debit();
  }

  cancel(): void {
    this.#bill.forgive();
    this.#bill.close();
  }
}

/** Throws `PaywallError` unless a handler that has charged `chargedMsat` may charge this amount too. */
export function expectChargeable(amountMsat: Msat, chargedMsat: Msat, maxMsat: Msat): void {
  const totalMsat = chargedMsat + amountOf('charge', amountMsat);
  if (totalMsat <= maxMsat) return;
  throw new PaywallError(
    'paywall_charge',
    `the handler charged ${totalMsat} msat in all, but maxMsat is ${maxMsat}: charge less, or raise maxMsat`,
  );
}

/** The error for a handler that charges although the price does not leave that to it. */
export const notOpen = (): PaywallError =>
  new PaywallError(
    'paywall_charge',
    'the price of this route is fixed: only a price with maxMsat lets handlers charge',
  );
