import type { Msat } from '../../protocols/units.ts';

/**
 * A channel's commitment transactions have one of these formats, which `FORMATS` describes:
 * - `zero_fee`: zero_fee_commitments (no fee at all, and one anchor that both sides share);
 * - `anchors`: option_static_remotekey and option_anchors (HTLC transactions without a fee);
 * - `static_remotekey`: option_static_remotekey alone;
 * - `legacy`: neither, so that `remotepubkey` changes with every commitment.
 */
export type CommitmentFormat = 'zero_fee' | 'anchors' | 'static_remotekey' | 'legacy';

export interface CommitmentHtlc {
  /** Whether the commitment's owner offered or received the HTLC. */
  readonly direction: 'offered' | 'received';
  readonly id: bigint;
  readonly amountMsat: Msat;
  readonly paymentHash: Uint8Array;
  readonly cltvExpiry: number;
}

/**
 * A commitment transaction pays these amounts, seen from its owner. HTLC amounts are already deducted from the
 * balances. The opener's fee and anchors are not: `buildCommitment` deducts them. Balances and HTLCs add up to the
 * channel's capacity.
 */
export interface CommitmentSpec {
  readonly feeratePerKw: number;
  readonly toLocalMsat: Msat;
  readonly toRemoteMsat: Msat;
  readonly htlcs: readonly CommitmentHtlc[];
}
