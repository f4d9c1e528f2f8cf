import type { Sat, Txid } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import type { Addition, Construction, Output, SpentOutput } from '../../interactive/construction.ts';
import type { InteractiveState } from '../../interactive/interactive.machine.ts';
import type { AnnouncementSignatures, CommitmentSignatures, Confirmation, Funding } from '../data.ts';

/** A wallet UTXO that we contribute. The signer derives its key from `path` (BIP 84). */
export interface OwnInput extends SpentOutput {
  readonly path: { readonly chain: 0 | 1; readonly index: number };
}

/**
 * Our contribution to a splice. Our share of the fee is what remains of the inputs after subtracting both `amountSat`
 * and the outputs.
 */
export interface Contribution {
  /** Our balance grows by this amount, or shrinks if it is negative. */
  readonly amountSat: Sat;
  readonly inputs: readonly OwnInput[];
  readonly outputs: readonly Output[];
  /** The user splices out the maximum amount, so the extra fee of an RBF attempt is deducted from the output. */
  readonly isAll?: true | undefined;
}

/** Our contribution, with the previous transaction (`prevtx`) of each input in the same order. */
export interface OwnPart {
  readonly contribution: Contribution;
  readonly previousTransactions: readonly Uint8Array[];
}

/** Our contribution, feerate and locktime for a splice, a dual funding or an RBF attempt. */
export interface SpliceRequest extends OwnPart {
  readonly feeratePerKw: number;
  readonly locktime: number;
}

/** A splice whose terms are agreed and whose transaction is under construction. */
export interface SpliceConstruction {
  readonly remoteFundingPubkey: Uint8Array;
  readonly state: InteractiveState;
  readonly data: Construction;
  /** The input that the peer has just added, which the node must still look up on chain. */
  readonly coin?: Funding | undefined;
  /** Our response to that input, delayed until the lookup is done. If absent, we respond with tx_complete. */
  readonly answer?: Addition | undefined;
}

/** The node checks the terms of the peer's splice first, and then each input as it is added. */
export interface SpliceCheck extends Pick<SpliceRequest, 'feeratePerKw' | 'locktime'> {
  readonly coin?: Funding | undefined;
}

/**
 * The contents of the peer's tx_signatures: a witness for each of its inputs, and its signature for the shared input.
 */
export interface SpliceSignatures {
  readonly witnesses: readonly Uint8Array[];
  readonly sharedInput: Uint8Array;
}

/**
 * A splice transaction that is not locked yet. It spends the current funding output and creates a new one. Dual-funding
 * attempts use this type too, but spend no funding output and leave the confirmation and lock fields unset.
 */
export interface Splice {
  readonly funding: Funding;
  /** The transaction without witnesses. */
  readonly transaction: Uint8Array;
  readonly isInitiator: boolean;
  readonly feeratePerKw: number;
  /** The total fee, paid by both sides together. */
  readonly feeSat: Sat;
  readonly contribution: Contribution;
  readonly remoteContributionSat: Sat;
  readonly remoteFundingPubkey: Uint8Array;
  /** This node sends tx_signatures before the peer does. */
  readonly signsFirst: boolean;
  /** The peer's signatures for our latest commitment on this funding output. */
  readonly localSignatures: CommitmentSignatures | undefined;
  readonly remoteSignatures: SpliceSignatures | undefined;
  readonly confirmation: Confirmation | undefined;
  /** Whether our latest splice_locked, and the peer's, refer to this splice. */
  readonly isLockedLocally?: true | undefined;
  readonly isLockedRemotely?: true | undefined;
  /** The peer has locked the splice, but a reorg has undone the confirmations on which our own lock was based. */
  readonly isLockDeferred?: true | undefined;
  /** Set if an input of the splice was double-spent, in the block at `blockHeight`. */
  readonly rival?: { readonly blockHeight: number; readonly isDeep: boolean } | undefined;
  /** The peer's announcement_signatures, if they arrived before we locked the splice. */
  readonly remoteAnnouncement?: AnnouncementSignatures;
}

/** This node signed the peer's commitment on a splice, and then the attempt was aborted. The peer has that signature. */
export interface AbortedSplice {
  readonly txid: Txid;
  readonly commitmentNumber: number;
  readonly localContributionSat: Sat;
}

/** A funding output that a splice has replaced. */
export interface FormerFunding {
  readonly funding: Funding;
  readonly fundingSatoshis: Sat;
  readonly remoteFundingPubkey: Uint8Array;
  readonly shortChannelId: bigint | undefined;
  /**
   * The number of the peer's last commitment on this funding output. Watchtowers need a penalty transaction for that
   * commitment once it is revoked.
   */
  readonly lastRemoteCommitmentNumber: number;
  /** The reserve that each side required of the other. */
  readonly localReserveSatoshis: Sat;
  readonly remoteReserveSatoshis: Sat;
  /** Each side's contribution to the splice that replaced this output, and our share of its fee. */
  readonly localContributionSat: Sat;
  readonly remoteContributionSat: Sat;
  readonly localFeeSat: Sat;
}

/**
 * The state saved when a closing channel switches to a splice that is not locked, so that it can switch back after a
 * reorg.
 */
export interface UnlockedSplice {
  readonly splices: readonly Splice[];
  readonly localSignatures: CommitmentSignatures | undefined;
  readonly confirmation: Confirmation | undefined;
}

/** An incomplete batch of commitment_signed messages. The peer has announced `size` of them, one per funding output. */
export interface CommitmentBatch {
  readonly size: number;
  readonly received: readonly MessageOf<'commitment_signed'>[];
}

/**
 * The splice fields of `ChannelData`, each present only while in use. All other fields describe the locked funding
 * output.
 */
export interface SpliceData {
  readonly spliceRequest?: SpliceRequest | undefined;
  readonly spliceConstruction?: SpliceConstruction | undefined;
  /**
   * The pending splice and its RBF attempts, oldest first. Any of them may confirm, and only the last can lack
   * signatures.
   */
  readonly splices?: readonly Splice[] | undefined;
  /** Aborted attempts all spend the current funding output, so they can be forgotten when the next splice is locked. */
  readonly abortedSplices?: readonly AbortedSplice[] | undefined;
  /** The funding outputs that splices have replaced, oldest first. */
  readonly formerFundings?: readonly FormerFunding[] | undefined;
  readonly unlockedSplice?: UnlockedSplice | undefined;
  /** We have echoed a tx_abort when there was nothing to abort. Reset by each new attempt or connection. */
  readonly hasEchoedAbort?: true | undefined;
  readonly commitmentBatch?: CommitmentBatch | undefined;
}
