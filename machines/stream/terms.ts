import { toMsat, type Msat, type Sat } from '../../protocols/units.ts';
import type { Outpoint } from '../onchain/claim.ts';

/**
 * The fixed terms of a stream channel, which is a unidirectional (Spilman) channel with one funding output. The payee
 * can claim the total that the payer has signed. After the expiry, the payer can reclaim the whole output.
 */
export interface StreamTerms {
  readonly outpoint: Outpoint;
  readonly capacitySat: Sat;
  /** From this height on, the payer can reclaim the funds unless the payee has closed the channel. */
  readonly expiryHeight: number;
  /**
   * `payeeKey` and `payerKey` are the 33-byte public keys that sign the closing transaction. The private key for
   * `payerKey` can only make payments to this payee. It cannot claim the refund.
   */
  readonly payeeKey: Uint8Array;
  readonly payerKey: Uint8Array;
  /** The public key that controls the payer's refund and the payer's change output. */
  readonly refundKey: Uint8Array;
}

/**
 * A payment: the payer's signature over the cumulative total that the payee may claim. Each voucher supersedes the
 * previous one.
 */
export interface Voucher {
  readonly totalMsat: Msat;
  /** The payer's 64-byte signature. */
  readonly signature: Uint8Array;
}

/**
 * The part of the capacity that the payer cannot spend. This reserve guarantees that every closing transaction has a
 * change output for the payer. The amount meets the dust limit of every segwit output type (BOLT 3, "Dust Limits").
 */
export const MIN_RETURN_SAT: Sat = 354n;

/** Returns the maximum total that can be paid through a stream channel. */
export const spendableMsat = ({ capacitySat }: Pick<StreamTerms, 'capacitySat'>): Msat =>
  toMsat(capacitySat - MIN_RETURN_SAT);

/**
 * Chooses the lifetime of a new stream channel, in blocks. We stay slightly below the payee's maximum, so that the
 * channel is accepted even if the payee's block height is behind ours.
 */
export const channelLifetimeBlocks = (minBlocks: number, maxBlocks: number): number =>
  Math.max(minBlocks, maxBlocks - Math.ceil(maxBlocks / 25));
