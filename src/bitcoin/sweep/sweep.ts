import type { Transaction } from 'bitcoinjs-lib';
import type { Claim, CommitmentBump, Outpoint, Stake } from '../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';

/** A claim, and the channel whose keys sign for it. */
export interface ChannelClaim {
  readonly channelIndex: number;
  readonly claim: Claim;
  /**
   * Overrides the wallet's payout script. It is set for penalties and for claims that go to cold storage. A batch pays
   * to the script of its first claim.
   */
  readonly payoutScript?: Uint8Array;
  /** True if the claim must not be batched, since an attacker could spend its output at any time. */
  readonly isApart?: boolean;
}

export interface ChannelBump {
  readonly channelIndex: number;
  readonly bump: CommitmentBump;
  /**
   * A light node alternates between fee-bumping two conflicting commitments. This is the commitment not being bumped
   * now.
   */
  readonly other?: CommitmentBump;
  /**
   * Our own commitment on the locked funding output. It is an alternative to `bump`: while `bump` builds on the
   * transactions in the mempool, this commitment would replace them.
   */
  readonly replacement?: CommitmentBump;
}

/** An unconfirmed funding transaction of ours on which a channel's HTLCs depend. */
export interface FundingBump extends Stake {
  readonly channelIndex: number;
  readonly txid: DisplayTxid;
}

/** All claims and commitments at a height. The sweeper stops work on whatever a newer request leaves out. */
export interface SweepRequest {
  /** The height of the last block. */
  readonly height: number;
  readonly claims: readonly ChannelClaim[];
  /** The unconfirmed commitments. */
  readonly bumps: readonly ChannelBump[];
  readonly fundingBumps?: readonly FundingBump[];
}

/** A transaction of the sweeper, as it is stored. */
export interface Sweep {
  readonly txid: DisplayTxid;
  /** The signed transaction. */
  readonly transaction: Transaction;
  /** The claims that the transaction spends, by `outpointKey`. Its other inputs are the wallet's. */
  readonly claimed: readonly { readonly key: string; readonly channelIndex: number }[];
  readonly feeSat: Sat;
  /** The transaction's feerate. For a commitment's CPFP transaction, this is the package feerate. */
  readonly feeratePerKw: number;
  /** The height at which the claims were first broadcast, and the height at which this RBF attempt was created. */
  readonly firstHeight: number;
  readonly madeHeight: number;
  /** The height at which all of the sweep's claims were resolved, by this transaction or by another confirmed spend. */
  readonly endedHeight: number | undefined;
}

/** The transaction that pays the higher fee, and the one that it replaced, if any. */
export interface RaisedFee {
  readonly sweep: Sweep;
  readonly replaced: Sweep | undefined;
}

/** Returns the wallet UTXOs that a sweep spends, which are the inputs after the claims. */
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

/** Returns an outpoint as the key of a map: the txid in display order, and the index. */
export function outpointKey({ txid, outputIndex }: Outpoint): string {
  return `${displayTxid(txid)}:${outputIndex}`;
}
