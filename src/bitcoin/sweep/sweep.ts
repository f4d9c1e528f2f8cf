import type { Transaction } from 'bitcoinjs-lib';
import type { Claim, CommitmentBump, Outpoint, Stake } from '../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';

/** A claim, and the channel whose keys sign for it. */
export interface ChannelClaim {
  readonly channelIndex: number;
  readonly claim: Claim;
  /**
   * The claim is paid to this script instead of the wallet's usual one. Penalties have one, and claims that go to
   * cold storage. A transaction of several claims pays to the script of its first.
   */
  readonly payoutScript?: Uint8Array;
  /** True if the claim must share no transaction, since a stranger could spend its output at a time of its choice. */
  readonly isApart?: boolean;
}

export interface ChannelBump {
  readonly channelIndex: number;
  readonly bump: CommitmentBump;
  /** A light node pays for two rival commitments in turns. This is the one whose turn it is not. */
  readonly other?: CommitmentBump;
  /** `bump` follows the mempool. This is our own commitment on the locked funding, which could replace what is there. */
  readonly replacement?: CommitmentBump;
}

/** HTLCs of a channel depend on our own funding, which waits for a block. */
export interface FundingBump extends Stake {
  readonly channelIndex: number;
  readonly txid: DisplayTxid;
}

/** All claims and commitments at a height. The sweeper stops work on whatever a newer request leaves out. */
export interface SweepRequest {
  /** The height of the last block. */
  readonly height: number;
  readonly claims: readonly ChannelClaim[];
  /** The commitments that wait for a block. */
  readonly bumps: readonly ChannelBump[];
  readonly fundings?: readonly FundingBump[];
}

/** A transaction of the sweeper, as it is stored. */
export interface Sweep {
  readonly txid: DisplayTxid;
  /** The signed transaction. */
  readonly transaction: Transaction;
  /** The claims that the transaction takes, by `outpointKey`. Its other inputs are the wallet's. */
  readonly claimed: readonly { readonly key: string; readonly channelIndex: number }[];
  readonly feeSat: Sat;
  /** The transaction's feerate. For the child of a commitment it is the common one of both. */
  readonly feeratePerKw: number;
  /** The chain's height when the claims were first broadcast, in whatever transaction, and when this one was made. */
  readonly firstHeight: number;
  readonly madeHeight: number;
  /** The height at which all its claims were gone: a block holds this transaction or another spend. */
  readonly endedHeight: number | undefined;
}

/** The transaction that pays the higher fee, and the one that it replaced, if any. */
export interface RaisedFee {
  readonly sweep: Sweep;
  readonly replaced: Sweep | undefined;
}

/** Returns the wallet's coins in a transaction. They are the inputs after the claims. */
export function coinsOf({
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
