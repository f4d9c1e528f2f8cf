import type { Transaction } from 'bitcoinjs-lib';
import type { Claim, CommitmentBump, Outpoint, Stake } from '../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';

/** Pairs a claim on an on-chain output with the channel whose keys sign the claim. */
export interface ChannelClaim {
  readonly channelIndex: number;
  readonly claim: Claim;
  /**
   * The script that receives the swept funds, in place of the wallet's payout script. It is set for penalty claims and
   * for claims that go to cold storage. If several claims are batched, the transaction pays to the script of the first
   * claim.
   */
  readonly payoutScript?: Uint8Array;
  /**
   * True if the claim must not be batched. An attacker could spend the claimed output at any time, and that would
   * invalidate the whole batch.
   */
  readonly isApart?: boolean;
  /** A further limit on the claim's fee budget. A batch is limited only if all its claims are. */
  readonly maxFeeSat?: Sat | undefined;
}

export interface ChannelBump {
  readonly channelIndex: number;
  readonly bump: CommitmentBump;
  /**
   * In light mode we alternate between fee-bumping two conflicting commitments. We are fee-bumping `bump` now, and will
   * fee-bump `other` next.
   */
  readonly other?: CommitmentBump;
  /**
   * Our own commitment, as an alternative to `bump`. It spends the current funding output, not the output of a pending
   * splice. Choosing `bump` helps the transactions that are already in the mempool to confirm. Choosing `replacement`
   * evicts those transactions.
   */
  readonly replacement?: CommitmentBump;
  /** A further limit on the fee budget of the CPFP transaction. */
  readonly maxFeeSat?: Sat | undefined;
}

/**
 * Describes a funding transaction of ours that may need a fee bump. The transaction is still unconfirmed, but its
 * channel already has HTLCs at stake.
 */
export interface FundingBump extends Stake {
  readonly channelIndex: number;
  readonly txid: DisplayTxid;
}

/**
 * Everything that the sweeper should get confirmed at a given height. Each request replaces the previous request, so
 * the sweeper stops working on any claim or commitment that is no longer listed.
 */
export interface SweepRequest {
  /** The height of the last block. */
  readonly height: number;
  readonly claims: readonly ChannelClaim[];
  /** The unconfirmed commitments, which may need a fee bump. */
  readonly bumps: readonly ChannelBump[];
  readonly fundingBumps?: readonly FundingBump[];
}

/** The stored record of a transaction that the sweeper has built. */
export interface Sweep {
  readonly txid: DisplayTxid;
  /** The signed transaction. */
  readonly transaction: Transaction;
  /**
   * The channel outputs that the transaction spends. `key` is the output's `outpointKey`. All other inputs of the
   * transaction belong to the wallet.
   */
  readonly claimed: readonly { readonly key: string; readonly channelIndex: number }[];
  readonly feeSat: Sat;
  /** The transaction's feerate. For a commitment's CPFP transaction, this is the package feerate. */
  readonly feeratePerKw: number;
  /**
   * `firstHeight` is the height at which we first broadcast a sweep of these claims. `madeHeight` is the height at
   * which we built this particular transaction, which may be a later RBF attempt.
   */
  readonly firstHeight: number;
  readonly madeHeight: number;
  /** The height at which all of the sweep's claims were resolved, by this transaction or by another confirmed spend. */
  readonly endedHeight: number | undefined;
}

/** The result of a fee bump: the new sweep, and the sweep that it replaced, if any. */
export interface RaisedFee {
  readonly sweep: Sweep;
  readonly replaced: Sweep | undefined;
}

/**
 * Returns the wallet UTXOs that a sweep spends. The sweep's first inputs spend the claimed outputs, one input per
 * claim. All remaining inputs belong to the wallet.
 */
export function walletInputsOf({
  transaction,
  claimed,
}: Pick<Sweep, 'transaction'> & { readonly claimed: readonly unknown[] }): {
  txid: DisplayTxid;
  outputIndex: number;
}[] {
  return transaction.ins
    .slice(claimed.length)
    .map(({ hash, index }) => ({ txid: displayTxid(hash), outputIndex: index }));
}

/** Formats an outpoint as `txid:index`, for use as a map key. The txid is in display order. */
export function outpointKey({ txid, outputIndex }: Outpoint): string {
  return `${displayTxid(txid)}:${outputIndex}`;
}
