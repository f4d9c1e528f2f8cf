import type { Msat } from '../../protocols/units.ts';

/**
 * The formats of commitment transactions, with the features that select each format. `FORMATS` has the details.
 * - `zero_fee`: zero_fee_commitments. The commitment pays no fee, and has one anchor that both sides share.
 * - `anchors`: option_static_remotekey and option_anchors. HTLC transactions pay no fee.
 * - `static_remotekey`: only option_static_remotekey.
 * - `legacy`: none of these features. `remotepubkey` changes with every commitment.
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
 * The feerate, balances and HTLCs of a commitment transaction. "Local" means the commitment's owner. The balances
 * exclude the HTLC amounts, so balances and HTLCs add up to the channel's capacity. The fee and anchors have not been
 * deducted from the opener's balance yet; `buildCommitment` deducts them.
 */
export interface CommitmentSpec {
  readonly feeratePerKw: number;
  readonly toLocalMsat: Msat;
  readonly toRemoteMsat: Msat;
  readonly htlcs: readonly CommitmentHtlc[];
}
