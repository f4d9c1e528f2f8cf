import type { Msat, Sat, Txid } from '../../protocols/units.ts';
import type { SecretStore } from '../commitment/secrets.ts';
import type { CloseTerms, ClosingVariant } from '../commitment/simple-closing-transaction.ts';
import type { Side } from '../htlc/htlc-states.ts';
import type { HtlcRemoval, HtlcState } from '../htlc/htlc.machine.ts';
import type { OutputRow } from '../onchain/output.ts';
import type { OtherOpening } from './dual-funding/other-openings.ts';
import type { ChannelFeature } from './features.ts';
import type { Splice, SpliceData } from './splice/splice-data.ts';

/**
 * A side declares these values in open_channel or accept_channel: limits for the other side, and its own public keys
 * (BOLT 2, "Channel Establishment v1").
 */
export interface SideParameters {
  readonly dustLimitSatoshis: Sat;
  readonly maxHtlcValueInFlightMsat: Msat;
  /** The reserve that this side requires the other side to keep. */
  readonly channelReserveSatoshis: Sat;
  readonly htlcMinimumMsat: Msat;
  /** The CSV delay, in blocks, that this side imposes on the other side's `to_local` outputs. */
  readonly toSelfDelay: number;
  readonly maxAcceptedHtlcs: number;
  readonly fundingPubkey: Uint8Array;
  readonly revocationBasepoint: Uint8Array;
  readonly paymentBasepoint: Uint8Array;
  readonly delayedPaymentBasepoint: Uint8Array;
  readonly htlcBasepoint: Uint8Array;
  /** Empty if this side has no upfront shutdown script. */
  readonly upfrontShutdownScript: Uint8Array;
}

/**
 * A feerate update goes through the same states as an added HTLC. The last one in a commitment decides that
 * commitment's feerate.
 */
export interface FeeUpdate {
  readonly feeratePerKw: number;
  readonly state: HtlcState;
  /** The peer answered our update_fee with a warning. */
  readonly isRefused?: true;
}

/** A commitment of the peer that we signed at two feerates. `feeratePerKw` is the feerate of the first version. */
export interface ReplacedCommitment {
  readonly commitmentNumber: number;
  readonly feeratePerKw: number;
}

/** A fulfill or fail of a received HTLC, deferred because quiescence forbids updates. */
export interface HeldRemoval {
  readonly id: bigint;
  readonly removal: HtlcRemoval;
}

export interface Funding {
  /** 32 bytes as on the wire. */
  readonly txid: Txid;
  readonly outputIndex: number;
}

export interface Confirmation {
  readonly depth: number;
  readonly blockHeight: number;
  readonly transactionIndex: number;
  readonly amountSat: Sat;
  readonly script: Uint8Array;
}

/** A confirmed transaction that spends the funding output. */
export interface FundingSpend {
  readonly transaction: Uint8Array;
  readonly blockHeight: number;
}

/** A spend of the funding output that looks like a splice, but is unknown to us because of data loss. */
export interface FoundSplice extends FundingSpend {
  /** The outputs that could be the new funding output. */
  readonly outputIndexes: readonly number[];
}

/** The confirmed commitment that closed the channel, with the key material needed to spend its outputs. */
export interface ConfirmedCommitment {
  /** 32 bytes in internal order. */
  readonly txid: Txid;
  readonly owner: Side;
  readonly commitmentNumber: number;
  /** The point of the commitment's owner. Undefined for a commitment of the peer that we cannot rebuild. */
  readonly perCommitmentPoint: Uint8Array | undefined;
  /** The secret with which the peer revoked the commitment. Undefined if the commitment is not revoked. */
  readonly perCommitmentSecret: Uint8Array | undefined;
}

/** The peer's signatures for our latest commitment, which we need in order to force close. */
export interface CommitmentSignatures {
  readonly signature: Uint8Array;
  readonly htlcSignatures: readonly Uint8Array[];
}

export interface AnnouncementSignatures {
  readonly shortChannelId: bigint;
  readonly nodeSignature: Uint8Array;
  readonly bitcoinSignature: Uint8Array;
}

/** Our contribution to the funding transaction of a dual-funded channel, and our share of its fee. */
export interface DualFunding {
  readonly localContributionSat: Sat;
  readonly localFeeSat: Sat;
}

/**
 * Why a channel failed, as shown to users and in audits. It is part of the state hash in the journal. So if you reword
 * a `reason` that the chart produces, existing journals no longer replay.
 */
export interface ChannelFailure {
  readonly code: string;
  readonly reason: string;
  readonly by: 'local' | 'remote';
}

/**
 * All state of a channel other than its chart's state and its HTLCs. It is immutable plain data, stored as one database
 * row. "Local" is this node, and "remote" is the peer.
 */
export interface ChannelData extends SpliceData {
  /**
   * Our own number for the channel, assigned before any channel id exists. The channel's keys are derived from this
   * number.
   */
  readonly channelIndex: number;
  readonly isOpener: boolean;
  /**
   * The channel was rebuilt from a backup. Its balances, commitments and HTLCs are unknown, and its commitment numbers
   * mean nothing.
   */
  readonly isRecovered: boolean;
  /** The height of the best block when the channel was created. */
  readonly openedAtHeight: number;
  readonly localNodeId: Uint8Array;
  readonly remoteNodeId: Uint8Array;
  readonly chainHash: Uint8Array;
  readonly temporaryChannelId: Uint8Array;
  readonly channelId: Uint8Array | undefined;
  /** The features negotiated on the current or most recent connection. Absent if none were negotiated. */
  readonly features?: readonly ChannelFeature[] | undefined;
  readonly announce: boolean;
  /** The negotiated `channel_type`. Absent for a plain anchor channel, which is the default. */
  readonly channelType?: Uint8Array | undefined;
  /** We agreed to use the channel before its funding transaction is confirmed. */
  readonly isZeroConf?: true;
  /** An LSP opened the channel for a just-in-time invoice, so it may deduct its fee from HTLCs (bLIP 52). */
  readonly isJit?: true;
  /** Present only for a dual-funded channel (BOLT 2, "Channel Establishment v2"). */
  readonly dualFunding?: DualFunding | undefined;
  /**
   * The RBF attempts of a dual-funded channel's funding transaction, oldest first. Any of them may confirm. Absent once
   * one is locked in.
   */
  readonly openingAttempts?: readonly Splice[] | undefined;
  /**
   * The signed RBF attempts that were not locked in. A deep reorg could still confirm one of them. Absent if there are
   * none.
   */
  readonly otherOpenings?: readonly OtherOpening[] | undefined;
  /**
   * Set for a dual-funded channel whose state was lost before we recorded which RBF attempt confirmed. Its funding
   * output must be searched for on chain.
   */
  readonly seeksFunding?: true;
  readonly fundingSatoshis: Sat;
  readonly openingFeeratePerKw: number;
  readonly local: SideParameters;
  readonly remote: SideParameters | undefined;
  readonly minimumDepth: number;
  readonly funding: Funding | undefined;
  /**
   * The original funding transaction, which only the opener stores. It is rebroadcast after each restart until it
   * confirms.
   */
  readonly fundingTransaction: Uint8Array | undefined;
  readonly confirmation: Confirmation | undefined;
  /** Our channel_ready was sent, or will be when the peer is connected. */
  readonly localReady: boolean;
  readonly shortChannelId: bigint | undefined;
  /**
   * The alias that we send in channel_ready. A channel stored by an older version has none until the `giveAlias` event.
   */
  readonly localAlias?: bigint;
  /** The latest alias that the peer sent. */
  readonly remoteAlias: bigint | undefined;
  /**
   * The balances ignore pending HTLCs. A fulfilled HTLC changes them only once its removal is irrevocably committed.
   */
  readonly toLocalMsat: Msat;
  readonly toRemoteMsat: Msat;
  readonly feeratePerKw: number;
  readonly feeUpdates: readonly FeeUpdate[];
  /** Our own fee estimate, which limits the commitment feerate. Absent while it is too low to affect any limit. */
  readonly feeEstimatePerKw?: number | undefined;
  /** The peer refused our latest update_fee, which had proposed this feerate. */
  readonly refusedFeeratePerKw?: number;
  /**
   * We signed these commitments of the peer again at another feerate. Until the peer revokes them, it may also
   * broadcast the first version.
   */
  readonly replacedCommitments?: readonly ReplacedCommitment[];
  /** HTLC removals that are deferred until quiescence ends. Absent if there are none. */
  readonly heldRemovals?: readonly HeldRemoval[] | undefined;
  readonly nextLocalHtlcId: bigint;
  readonly nextRemoteHtlcId: bigint;
  /** The numbers of our latest valid commitment and of the latest commitment that we signed for the peer. */
  readonly localCommitmentNumber: number;
  readonly remoteCommitmentNumber: number;
  /** The peer has revoked this many commitments. It is also the number of the next one that it will revoke. */
  readonly remoteRevocations: number;
  /** These are the peer's points for its lowest unrevoked commitment and for the one after it. */
  readonly remoteCurrentPoint: Uint8Array | undefined;
  readonly remoteNextPoint: Uint8Array | undefined;
  readonly remoteSecrets: SecretStore;
  readonly localSignatures: CommitmentSignatures | undefined;
  readonly remoteAnnouncement: AnnouncementSignatures | undefined;
  /** We have sent announcement_signatures on the current connection. */
  readonly saidAnnouncement: boolean;
  /** Chosen when the channel is created. A close command may replace it until we send shutdown. */
  readonly localShutdownScript: Uint8Array;
  readonly remoteShutdownScript: Uint8Array | undefined;
  readonly closing: ClosingNegotiation;
  /** Both sides agreed on this fee, and the peer signed it. After a restart the mutual close is broadcast again. */
  readonly agreedClosing: AgreedClosing | undefined;
  /** Absent unless the channel began to close by `option_simple_close`. */
  readonly simpleClose?: SimpleClose | undefined;
  /**
   * The chain of unknown splices found after data loss. The first spends `funding`, and each later one spends an output
   * of its predecessor. Absent if there are none.
   */
  readonly foundSplices?: readonly FoundSplice[] | undefined;
  readonly fundingSpend: FundingSpend | undefined;
  /** The commitment that closed the channel. It is kept after a reorg removes it, since it may confirm again. */
  readonly ending: ConfirmedCommitment | undefined;
  /**
   * The outputs that we watch on chain: those of the commitment that closed the channel, and of its HTLC transactions.
   */
  readonly outputs: readonly OutputRow[];
  readonly failure: ChannelFailure | undefined;
}

export interface AgreedClosing {
  readonly feeSatoshis: Sat;
  readonly remoteSignature: Uint8Array;
}

/** A closing transaction that both sides have signed. Our signature is not stored, since it can be recreated. */
export interface SignedClose {
  readonly terms: CloseTerms;
  readonly variant: ClosingVariant;
  readonly remoteSignature: Uint8Array;
}

/**
 * The progress of a close with `option_simple_close` (BOLT 2, "Closing Negotiation: closing_complete and closing_sig").
 */
export interface SimpleClose {
  /** This node pays for a closing transaction of its own, at the feerate of `ChannelData.closing`. */
  readonly pays?: true | undefined;
  /** The peer's closing_sig must repeat these terms of our closing_complete. */
  readonly proposal?: CloseTerms | undefined;
  /** The fully signed closing transactions, oldest first. Any of them may confirm. */
  readonly signed?: readonly SignedClose[] | undefined;
  /** The peer's earlier shutdown scripts. A transaction that we signed may pay to one of them. */
  readonly formerScripts?: readonly Uint8Array[] | undefined;
  /** We have already repeated a closing_sig on the current connection. */
  readonly hasRepeated?: true | undefined;
}

/**
 * Our target closing feerate, and the last fee that each side proposed on the current connection (BOLT 2, "Legacy
 * Closing Negotiation: closing_signed").
 */
export interface ClosingNegotiation {
  readonly feeratePerKw: number;
  /** The user chose the feerate, so fee estimates do not change it. */
  readonly isChosen?: boolean;
  /** A feerate whose fee the peer rejected with a warning. We do not propose it again. */
  readonly refusedFeeratePerKw?: number;
  readonly localFeeSatoshis: Sat | undefined;
  readonly remoteFeeSatoshis: Sat | undefined;
}

/** A negotiated channel knows the parameters of both sides. */
export interface NegotiatedChannel extends ChannelData {
  readonly remote: SideParameters;
}
