import type { Msat } from '../../../protocols/units.ts';
import type { Payment } from './payment.ts';

/** What an answer costs while it flows. */
export interface Costs {
  /** The price of a second, or of the least part that the server sends. */
  readonly unitMsat: Msat;
  /** What the last second has cost. */
  readonly secondMsat: Msat;
  /** What will be missing at its end if nothing more is paid. Undefined if the server does not say how long it is. */
  readonly missingMsat: Msat | undefined;
}

/** What pays for one answer while it flows. */
export interface Flow extends Pick<Payment, 'paymentHash' | 'channel'> {
  /** What was paid for the request. */
  readonly paidMsat: Msat;
  /** What the answer may take before more is paid. */
  readonly leftMsat: Msat;
  /** What is left of the credit or channel. */
  readonly restMsat: Msat;
  /** Counts what the answer has cost. */
  spend(amountMsat: Msat): void;
  /** Says below which rest more is to be paid, and how much. */
  step(costs: Costs): { readonly leastMsat: Msat; readonly amountMsat: Msat };
  /** Pays more, and resolves with the amount. Rejects with `PayError` if no more can be paid. */
  pay(amountMsat: Msat): Promise<Msat>;
  /**
   * Ends the answer, and resolves with what the server took beside `spentMsat`, which may be negative. `unseenMsat` is the
   * most that the server may have sent which the payer did not stay for.
   */
  end(spentMsat: Msat, unseenMsat: Msat): Promise<Msat>;
}
