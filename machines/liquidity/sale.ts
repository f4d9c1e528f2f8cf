import type { Msat, Sat } from '../../protocols/units.ts';
import type { Unexpected } from '../payment/stepping.ts';

/** The charts of an order and of a just-in-time sale keep this data beside their state. */
export interface SaleData {
  /** The buyer pays this price for the channel. */
  readonly feeMsat: Msat;
  /** The payment with this hash pays the price, or is meant to. */
  readonly paymentHash: Uint8Array;
  /** The chart gets `timedOut` at this time. */
  readonly deadlineMs: number;
  /** The number of attempts to open the channel. */
  readonly attempts: number;
  /** The channel's share of the funding fee, and the estimated fee of a cooperative close. */
  readonly costSat: Sat;
  /** The on-chain fees if the buyer never pays and the channel must be force closed. */
  readonly riskSat: Sat;
  /** This part of `costSat` is the share of the funding fee. Sales of earlier versions lack it. */
  readonly fundingFeeSat?: Sat | undefined;
  /** The later costs, after each change. The budget needs those of a day ago too. */
  readonly costs?: readonly SaleCosts[];
  readonly channelIndex?: number | undefined;
  readonly funding?: SaleFunding;
  /** Counts the parts that pay the price: those in flight, and those not fulfilled. */
  readonly parts?: { readonly inFlight: number; readonly unpaid: number };
  readonly paidAtMs?: number;
  readonly endedAtMs?: number;
  /** Why the sale failed. */
  readonly problem?: string;
}

/** A channel had cost this much beyond its funding by `atMs`. */
export interface SaleCosts {
  readonly atMs: number;
  /** The fee of the CPFP transaction that fee-bumped the funding transaction. */
  readonly childFeeSat: Sat;
  /** The fees of the close and its claims. Undefined until the close is confirmed. */
  readonly closeFeesSat?: Sat | undefined;
  /** The close gave this much of our money to the miners as dust, or to the buyer. */
  readonly lostSat: Sat;
}

export interface SaleFunding {
  readonly channelId: string;
  readonly outpoint: string;
  readonly atMs: number;
}

export type SaleInput =
  /** The hold invoice of an order holds the whole price. */
  | { readonly type: 'paymentHeld' }
  | { readonly type: 'paymentSettled' }
  | { readonly type: 'paymentCanceled' }
  /** The turn of this event creates the channel. */
  | { readonly type: 'open'; readonly channelIndex: number }
  /** The buyer has accepted the channel, and the wallet has chosen the UTXOs. */
  | { readonly type: 'accepted'; readonly costSat: Sat; readonly fundingFeeSat: Sat; readonly riskSat: Sat }
  | { readonly type: 'funded'; readonly funding: SaleFunding }
  /** A restart, a lost connection or another buyer of the batch has ended the opening. */
  | { readonly type: 'interrupted' }
  | { readonly type: 'refused'; readonly problem: string }
  | {
      readonly type: 'forward';
      readonly paymentHash: Uint8Array;
      readonly feeMsat: Msat;
      readonly numParts: number;
      readonly riskSat: Sat;
    }
  | { readonly type: 'partEnded'; readonly isPaid: boolean }
  | ({ readonly type: 'costsChanged' } & Omit<SaleCosts, 'atMs'>)
  | { readonly type: 'timedOut' }
  | { readonly type: 'leaseEnded' }
  | { readonly type: 'channelClosed' };

export type SaleEvent = SaleInput & { readonly nowMs: number };

export type SaleEffect = { readonly type: 'refund' | 'close' | 'forceClose' } | Unexpected;

/** A loss counts against the LSP's budget for this long. */
export const BUDGET_PERIOD_MS = 24 * 60 * 60_000;
/** A paid order is refunded if its opening has not begun within this time. */
export const ORDER_PATIENCE_MS = 10 * 60_000;
/** The buyer of an unpaid channel has this long to agree to a cooperative close. */
export const CLOSE_PATIENCE_MS = 24 * 60 * 60_000;
