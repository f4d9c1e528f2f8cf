import type { Sat, Txid } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import type { Addition, Construction, Output, SpentOutput } from '../../interactive/construction.ts';
import type { InteractiveState } from '../../interactive/interactive.machine.ts';
import type { AnnouncementSignatures, CommitmentSignatures, Confirmation, Funding } from '../data.ts';

/** A wallet UTXO that we contribute. The signer derives its key from `path` (BIP 84, or BIP 86 for Taproot). */
export interface OwnInput extends SpentOutput {
  readonly path: { readonly chain: 0 | 1; readonly index: number; readonly isTaproot?: true | undefined };
}

/**
 * Our contribution to a splice. Our share of the fee is implicit: it equals the total of `inputs`, minus the total of
 * `outputs`, minus `amountSat`.
 */
export interface Contribution {
  /** The change in our channel balance: positive for a splice-in, and negative for a splice-out. */
  readonly amountSat: Sat;
  readonly inputs: readonly OwnInput[];
  readonly outputs: readonly Output[];
  /**
   * Set if the user splices out the maximum amount. No spare balance then remains for a fee bump, so an RBF attempt
   * deducts its extra fee from the splice-out output.
   */
  readonly isAll?: true | undefined;
}

/**
 * Our contribution, plus the `prevtx` of each input. `previousTransactions` has the same order as
 * `contribution.inputs`.
 */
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
  /**
   * The outpoint of the input that the peer added most recently. It is cleared once our node has looked up the outpoint
   * on chain.
   */
  readonly coin?: Funding | undefined;
  /**
   * Our delayed reply to the peer's tx_add_input. We send the reply once our node has looked up the input (`coin`) on
   * chain. If this field is absent, the reply is tx_complete.
   */
  readonly answer?: Addition | undefined;
}

/**
 * The values that our node checks against the chain when the peer proposes a splice. The first check covers the feerate
 * and locktime. We check again each time the peer adds an input, and `coin` is then the outpoint of that input.
 */
export interface SpliceCheck extends Pick<SpliceRequest, 'feeratePerKw' | 'locktime'> {
  readonly coin?: Funding | undefined;
}

/**
 * The contents of the peer's tx_signatures: a witness for each of the peer's inputs, and the peer's signature for the
 * shared input.
 */
export interface SpliceSignatures {
  readonly witnesses: readonly Uint8Array[];
  readonly sharedInput: Uint8Array;
}

/**
 * A splice transaction that is not locked yet. It spends the current funding output and creates a new one.
 *
 * This type also represents a candidate funding transaction of a dual-funded channel. In that case no funding output is
 * spent, and `confirmation` and the `isLock…` fields stay unset.
 */
export interface Splice {
  readonly funding: Funding;
  /** The transaction without witnesses. */
  readonly transaction: Uint8Array;
  /**
   * The output that each input spends, including the peer's and the shared one. Present only if we contribute a Taproot
   * input, whose signature covers them all (BIP 341, "Common signature message").
   */
  readonly spentOutputs?: readonly Output[] | undefined;
  readonly isInitiator: boolean;
  readonly feeratePerKw: number;
  /** The total fee, paid by both sides together. */
  readonly feeSat: Sat;
  readonly contribution: Contribution;
  readonly remoteContributionSat: Sat;
  readonly remoteFundingPubkey: Uint8Array;
  /** True if we send tx_signatures before the peer does. */
  readonly signsFirst: boolean;
  /** The peer's signatures for our latest commitment on this funding output. */
  readonly localSignatures: CommitmentSignatures | undefined;
  readonly remoteSignatures: SpliceSignatures | undefined;
  readonly confirmation: Confirmation | undefined;
  /**
   * `isLockedLocally` is set if our latest splice_locked refers to this splice. `isLockedRemotely` is set if the peer's
   * latest splice_locked refers to this splice.
   */
  readonly isLockedLocally?: true | undefined;
  readonly isLockedRemotely?: true | undefined;
  /**
   * Set while we defer the peer's splice_locked. This happens if we locked the splice, and a reorg then undid its
   * confirmations before the peer's message arrived. We apply the peer's lock once the splice has enough confirmations
   * again.
   */
  readonly isLockDeferred?: true | undefined;
  /** Set if an input of the splice was double-spent, in the block at `blockHeight`. */
  readonly rival?: { readonly blockHeight: number; readonly isDeep: boolean } | undefined;
  /** The peer's announcement_signatures, if they arrived before we locked the splice. */
  readonly remoteAnnouncement?: AnnouncementSignatures;
}

/**
 * A splice attempt that was aborted after we had sent commitment_signed. The peer still has our signature, and could
 * misuse it if a later splice had the same txid. We remember the attempt so that `repetitionFault` can detect such a
 * splice.
 */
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
  /**
   * The channel reserves for this funding output. We required `localReserveSatoshis` of the peer, and the peer required
   * `remoteReserveSatoshis` of us.
   */
  readonly localReserveSatoshis: Sat;
  readonly remoteReserveSatoshis: Sat;
  /**
   * These three fields describe the splice that replaced this output: both sides' contributions, and our share of the
   * splice's fee.
   */
  readonly localContributionSat: Sat;
  readonly remoteContributionSat: Sat;
  readonly localFeeSat: Sat;
}

/**
 * A closing channel switches to a confirmed splice without waiting for splice_locked. This record saves the state from
 * before the switch, so that the channel can switch back if a reorg removes the splice.
 */
export interface UnlockedSplice {
  readonly splices: readonly Splice[];
  readonly localSignatures: CommitmentSignatures | undefined;
  readonly confirmation: Confirmation | undefined;
}

/**
 * A batch of commitment_signed messages that we are still receiving. The complete batch will have `size` messages, one
 * per funding output.
 */
export interface CommitmentBatch {
  readonly size: number;
  readonly received: readonly MessageOf<'commitment_signed'>[];
}

/**
 * The fields of `ChannelData` that concern splicing. Each field is present only while in use. The rest of `ChannelData`
 * describes the current funding output, and ignores pending splices.
 */
export interface SpliceData {
  readonly spliceRequest?: SpliceRequest | undefined;
  readonly spliceConstruction?: SpliceConstruction | undefined;
  /**
   * The pending splice and its RBF attempts, oldest first. Any one of these transactions may confirm. Only the last
   * entry can still be missing signatures.
   */
  readonly splices?: readonly Splice[] | undefined;
  /**
   * The splice or dual-funding attempts that were aborted after we had signed a commitment for them. We clear the list
   * when a splice is locked, because the aborted attempts conflict with the locked splice and can no longer confirm.
   */
  readonly abortedSplices?: readonly AbortedSplice[] | undefined;
  /** The funding outputs that splices have replaced, oldest first. */
  readonly formerFundings?: readonly FormerFunding[] | undefined;
  readonly unlockedSplice?: UnlockedSplice | undefined;
  /**
   * Set once we have echoed a tx_abort although there was nothing to abort. While the flag is set, we ignore any
   * further stray tx_abort. The flag is cleared when the peer reconnects, or when a new splice or RBF attempt starts.
   */
  readonly hasEchoedAbort?: true | undefined;
  readonly commitmentBatch?: CommitmentBatch | undefined;
}
