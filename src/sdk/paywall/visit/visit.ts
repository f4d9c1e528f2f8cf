import type { Msat } from '../../../../protocols/units.ts';

/** What a handler sees of the payment for its request. */
export interface Meter {
  /** What the request has cost so far. */
  readonly chargedMsat: Msat;
  /** What the payer has left. */
  readonly leftMsat: Msat;
  /**
   * Charges for work that was done. Only a price with `maxMsat` allows this, up to that amount in all. Throws
   * `PaywallError` `paywall_charge` otherwise.
   */
  charge(amountMsat: Msat): void;
}

/** How one request is charged. Whoever sends its answer calls these functions, in this order. */
export interface Visit {
  readonly meter: Meter;
  /** True if the body costs something too. Otherwise all is paid for when the answer begins. */
  readonly isMetered: boolean;
  /** The answer is good and about to leave. Resolves once what it costs so far is on disk. */
  begin(): Promise<void>;
  /**
   * So many bytes of the body are about to leave. Returns how many of them are paid for, or 0 if the answer must end
   * here. Calls `onPause` with the amount that is missing if the body has to wait for a payment. Without this function,
   * all may leave.
   */
  pass?(bytes: number, onPause: (missingMsat: Msat) => void): number | Promise<number>;
  /** The whole body is there, or the client has gone. Resolves once all that the answer cost is on disk. */
  finish(): Promise<void>;
  /** Instead of the others: the handler failed, and nothing is charged. */
  cancel(): void;
}
