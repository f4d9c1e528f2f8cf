import type { Transaction } from 'bitcoinjs-lib';
import type { Claim, CommitmentBump, Outpoint, Stake } from '../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';

/** A claim on an on-chain output, and the channel that has the keys to sign the claim. */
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
   * In light mode we fee-bump two conflicting commitments in turn. `bump` is the current commitment, and `other` is
   * waiting for its turn.
   */
  readonly other?: CommitmentBump;
  /**
   * An alternative to `bump`: our own commitment that spends the locked funding output. `bump` builds on the
   * transactions in the mempool, whereas this commitment would evict them.
   */
  readonly replacement?: CommitmentBump;
}

/** One of our funding transactions that is still unconfirmed, although its channel already has HTLCs at stake. */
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

/** The result of a fee bump: the new sweep, and the sweep that it replaced, if any. */
export interface RaisedFee {
  readonly sweep: Sweep;
  readonly replaced: Sweep | undefined;
}

/** Returns the wallet UTXOs that a sweep spends. In a sweep, the wallet inputs follow the inputs for the claims. */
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
