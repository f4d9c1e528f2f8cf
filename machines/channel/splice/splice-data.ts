import type { Sat, Txid } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import type { Addition, Construction, Output, SpentOutput } from '../../interactive/construction.ts';
import type { InteractiveState } from '../../interactive/interactive.machine.ts';
import type { AnnouncementSignatures, CommitmentSignatures, Confirmation, Funding } from '../data.ts';

/** This node brings a coin of its wallet. The signer finds the coin's key by `path` (BIP 84). */
export interface OwnInput extends SpentOutput {
  readonly path: { readonly chain: 0 | 1; readonly index: number };
}

/** This is our part of a splice. What is left of the inputs after `amountSat` and the outputs is our fee. */
export interface Contribution {
  /** Our balance grows by this amount, or shrinks if it is negative. */
  readonly amountSat: Sat;
  readonly inputs: readonly OwnInput[];
  readonly outputs: readonly Output[];
  /** The owner takes out all that the channel can spare, so the output pays for a replacement. */
  readonly isAll?: true | undefined;
}

/** This node brings a contribution together with the transactions that made its inputs, in their order. */
export interface OwnPart {
  readonly contribution: Contribution;
  readonly previousTransactions: readonly Uint8Array[];
}

/** The owner asks for a splice or for the replacement of an attempt, or this node takes part in a dual funding. */
export interface SpliceRequest extends OwnPart {
  readonly feeratePerKw: number;
  readonly locktime: number;
}

/** Both sides have agreed on the terms of a splice, and build its transaction. */
export interface SpliceConstruction {
  readonly remoteFundingPubkey: Uint8Array;
  readonly state: InteractiveState;
  readonly data: Construction;
  /** The peer has just added this input, and the node has still to look it up. */
  readonly coin?: Funding | undefined;
  /** Our answer to that input waits too. It is tx_complete unless this node has something to add. */
  readonly answer?: Addition | undefined;
}

/** The node checks the terms of the peer's splice first, and then each coin as it is added. */
export interface SpliceCheck extends Pick<SpliceRequest, 'feeratePerKw' | 'locktime'> {
  readonly coin?: Funding | undefined;
}

/** The peer has sent these in tx_signatures: one witness for each of its inputs, and its signature for the shared one. */
export interface SpliceSignatures {
  readonly witnesses: readonly Uint8Array[];
  readonly sharedInput: Uint8Array;
}

/**
 * This transaction spends the channel's funding output and makes a new one. It is not locked yet. An attempt to open a
 * dual-funded channel has the same form, but spends no funding, and has neither a confirmation nor locks of its own.
 */
export interface Splice {
  readonly funding: Funding;
  /** The transaction has no witnesses. */
  readonly transaction: Uint8Array;
  readonly isInitiator: boolean;
  readonly feeratePerKw: number;
  /** Both sides together pay this. */
  readonly feeSat: Sat;
  readonly contribution: Contribution;
  readonly remoteContributionSat: Sat;
  readonly remoteFundingPubkey: Uint8Array;
  /** This node sends tx_signatures before the peer does. */
  readonly signsFirst: boolean;
  /** The peer signed our latest commitment on this funding with these. */
  readonly localSignatures: CommitmentSignatures | undefined;
  readonly remoteSignatures: SpliceSignatures | undefined;
  readonly confirmation: Confirmation | undefined;
  /** The last splice_locked of this node, or of the peer, names this splice. */
  readonly isLockedLocally?: true | undefined;
  readonly isLockedRemotely?: true | undefined;
  /** The peer has locked the splice, but a reorg has taken the depth for which this node had locked it. */
  readonly isLockDeferred?: true | undefined;
  /** The block of this height spends one of the splice's coins otherwise. */
  readonly rival?: { readonly blockHeight: number; readonly isDeep: boolean } | undefined;
  /** The peer sent these before this node had locked the splice. */
  readonly remoteAnnouncement?: AnnouncementSignatures;
}

/** This node signed the peer's commitment on a splice, and then the attempt was aborted. The peer has that signature. */
export interface AbortedSplice {
  readonly txid: Txid;
  readonly commitmentNumber: number;
  readonly localContributionSat: Sat;
}

/** A splice has replaced this funding. */
export interface FormerFunding {
  readonly funding: Funding;
  readonly fundingSatoshis: Sat;
  readonly remoteFundingPubkey: Uint8Array;
  readonly shortChannelId: bigint | undefined;
  /** The peer has no later commitment than this one on the funding. Towers need a penalty for it once it is revoked. */
  readonly lastRemoteCommitmentNumber: number;
  /** Each side demanded this reserve of the other. */
  readonly localReserveSatoshis: Sat;
  readonly remoteReserveSatoshis: Sat;
  /** The splice changed the balances by these amounts, and this node paid this part of its fee. */
  readonly localContributionSat: Sat;
  readonly remoteContributionSat: Sat;
  readonly localFeeSat: Sat;
}

/** A row has this after it took up a splice that was not locked, so that it can go back after a reorg. */
export interface UnlockedSplice {
  readonly splices: readonly Splice[];
  readonly localSignatures: CommitmentSignatures | undefined;
  readonly confirmation: Confirmation | undefined;
}

/** The peer has announced `size` signatures for our next commitment, one for each funding, and has sent these. */
export interface CommitmentBatch {
  readonly size: number;
  readonly received: readonly MessageOf<'commitment_signed'>[];
}

/** A channel's row has these fields only while they are in use. Its other fields describe the locked funding. */
export interface SpliceData {
  readonly spliceRequest?: SpliceRequest | undefined;
  readonly spliceConstruction?: SpliceConstruction | undefined;
  /** Any one of these may confirm. Each replaces those before it, and only the last can lack signatures. */
  readonly splices?: readonly Splice[] | undefined;
  /** These spend the locked funding, so the next lock makes them harmless. */
  readonly abortedSplices?: readonly AbortedSplice[] | undefined;
  /** The funding that opened the channel comes first. */
  readonly formerFundings?: readonly FormerFunding[] | undefined;
  readonly unlockedSplice?: UnlockedSplice | undefined;
  /** This node has echoed a tx_abort that ended nothing, since the last attempt or connection began. */
  readonly hasEchoedAbort?: true | undefined;
  readonly commitmentBatch?: CommitmentBatch | undefined;
}
