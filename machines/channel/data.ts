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
 * The values that one side declares in open_channel or accept_channel: its public keys, and the limits that it imposes
 * on the other side (BOLT 2, "Channel Establishment v1").
 */
export interface SideParameters {
  readonly dustLimitSatoshis: Sat;
  readonly maxHtlcValueInFlightMsat: Msat;
  /** The channel reserve that this side requires the other side to keep. */
  readonly channelReserveSatoshis: Sat;
  readonly htlcMinimumMsat: Msat;
  /** The CSV delay, in blocks, that this side imposes on the other side's `to_local` outputs. */
  readonly toSelfDelay: number;
  readonly maxAcceptedHtlcs: number;
  /** If set, only so many of those HTLCs may have an output in this side's commitment (`option_htlc_output_limit`). */
  readonly maxHtlcOutputs?: number;
  readonly fundingPubkey: Uint8Array;
  readonly revocationBasepoint: Uint8Array;
  readonly paymentBasepoint: Uint8Array;
  readonly delayedPaymentBasepoint: Uint8Array;
  readonly htlcBasepoint: Uint8Array;
  /** Empty if this side has no upfront shutdown script. */
  readonly upfrontShutdownScript: Uint8Array;
}

/**
 * A pending update_fee. A fee update passes through the same states as the addition of an HTLC. If a commitment
 * includes several fee updates, the last update sets the feerate.
 */
export interface FeeUpdate {
  readonly feeratePerKw: number;
  readonly state: HtlcState;
  /** The peer answered our update_fee with a warning. */
  readonly isRefused?: true;
}

/**
 * Records that we signed two versions of the peer's commitment, at different feerates, because the peer rejected our
 * update_fee. `feeratePerKw` is the rejected feerate, which we used for the first version.
 */
export interface ReplacedCommitment {
  readonly commitmentNumber: number;
  readonly feeratePerKw: number;
}

/**
 * A deferred fulfillment or failure of a received HTLC. The update must wait because the channel is quiescent or is
 * becoming quiescent.
 */
export interface HeldRemoval {
  readonly id: bigint;
  readonly removal: HtlcRemoval;
}

export interface Funding {
  /** 32 bytes, in the byte order used on the wire. */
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

/**
 * A transaction that spends the funding output and looks like a splice. We have no record of this splice because we
 * lost data.
 */
export interface FoundSplice extends FundingSpend {
  /** The outputs that could be the new funding output. */
  readonly outputIndexes: readonly number[];
}

/** The confirmed commitment that closed the channel, with the key material needed to spend its outputs. */
export interface ConfirmedCommitment {
  /** 32 bytes, in Bitcoin's internal byte order. */
  readonly txid: Txid;
  readonly owner: Side;
  readonly commitmentNumber: number;
  /**
   * The per-commitment point of this commitment. Undefined if this is the peer's commitment and we cannot rebuild it
   * from our stored state.
   */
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

/** Our contribution to the funding transaction of a dual-funded channel, and our share of that transaction's fee. */
export interface DualFunding {
  readonly localContributionSat: Sat;
  readonly localFeeSat: Sat;
}

/**
 * Why a channel failed, as shown to users and in audits. Do not reword any `reason` that the statechart produces. The
 * text is part of the journal's state hash, so changing it would make existing journals fail to replay.
 */
export interface ChannelFailure {
  readonly code: string;
  readonly reason: string;
  readonly by: 'local' | 'remote';
}

/**
 * Everything that we store about a channel, except for the chart's active states and the HTLCs. This is immutable plain
 * data, stored as one database row. "Local" is this node, and "remote" is the peer.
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
  /**
   * Present only if a validating signer holds the channel's keys. The node and the signer then each run the channel's
   * statechart. The node's channel is `remote`: it signs nothing, and its journal has no signatures of ours. The
   * signer's channel is `validating`: it receives updates only together with the commitment that covers them.
   */
  readonly signing?: 'remote' | 'validating';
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
  /** Set if an LSP opened this as a just-in-time channel. The LSP may deduct its fee from HTLCs (bLIP 52). */
  readonly isJit?: true;
  /** Present only for a dual-funded channel (BOLT 2, "Channel Establishment v2"). */
  readonly dualFunding?: DualFunding | undefined;
  /**
   * The RBF attempts of a dual-funded channel's funding transaction, oldest first. Any of them may confirm. This field
   * is cleared when an attempt is locked in.
   */
  readonly openingAttempts?: readonly Splice[] | undefined;
  /**
   * The signed RBF attempts that were not locked in. A deep reorg could still confirm one of them. Absent if there are
   * none.
   */
  readonly otherOpenings?: readonly OtherOpening[] | undefined;
  /**
   * Set if we must search the chain for the funding output. This happens when a dual-funded channel loses its state,
   * and we have no record of which RBF attempt confirmed.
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
  /** Whether we have sent channel_ready, or will send it as soon as the peer reconnects. */
  readonly localReady: boolean;
  readonly shortChannelId: bigint | undefined;
  /**
   * The SCID alias that we send in channel_ready. A channel stored by an older version of Runnel has no alias until a
   * `giveAlias` event assigns one.
   */
  readonly localAlias?: bigint;
  /** The latest alias that the peer sent. */
  readonly remoteAlias: bigint | undefined;
  /**
   * The two sides' settled balances. Pending HTLCs are not deducted. A fulfilled HTLC changes the balances only once
   * its removal is irrevocably committed.
   */
  readonly toLocalMsat: Msat;
  readonly toRemoteMsat: Msat;
  readonly feeratePerKw: number;
  readonly feeUpdates: readonly FeeUpdate[];
  /**
   * Our own fee estimate, from which we derive the limits on the commitment feerate. Absent if the estimate is too low
   * to affect those limits (see `MIN_ESTIMATE_PER_KW`).
   */
  readonly feeEstimatePerKw?: number | undefined;
  /** The feerate of our latest update_fee, if the peer rejected that update. */
  readonly refusedFeeratePerKw?: number;
  /**
   * The peer's commitments for which we signed two versions, at different feerates. The peer can broadcast either
   * version of such a commitment until it revokes that commitment number.
   */
  readonly replacedCommitments?: readonly ReplacedCommitment[];
  /** HTLC removals that are deferred until quiescence ends. Absent if there are none. */
  readonly heldRemovals?: readonly HeldRemoval[] | undefined;
  readonly nextLocalHtlcId: bigint;
  readonly nextRemoteHtlcId: bigint;
  /**
   * `localCommitmentNumber` is the number of our latest valid commitment. `remoteCommitmentNumber` is the number of the
   * latest commitment that we signed for the peer.
   */
  readonly localCommitmentNumber: number;
  readonly remoteCommitmentNumber: number;
  /**
   * The number of commitments that the peer has revoked. Commitment numbers start at 0, so this count also identifies
   * the commitment that the peer will revoke next.
   */
  readonly remoteRevocations: number;
  /**
   * `remoteCurrentPoint` is the per-commitment point of the peer's oldest unrevoked commitment. `remoteNextPoint` is
   * the point of the following commitment.
   */
  readonly remoteCurrentPoint: Uint8Array | undefined;
  readonly remoteNextPoint: Uint8Array | undefined;
  readonly remoteSecrets: SecretStore;
  readonly localSignatures: CommitmentSignatures | undefined;
  readonly remoteAnnouncement: AnnouncementSignatures | undefined;
  /** We have sent announcement_signatures on the current connection. */
  readonly saidAnnouncement: boolean;
  /**
   * Our shutdown script, chosen at channel creation. A close command may replace the script before we send shutdown.
   */
  readonly localShutdownScript: Uint8Array;
  readonly remoteShutdownScript: Uint8Array | undefined;
  readonly closing: ClosingNegotiation;
  /** The agreed closing fee and the peer's signature. We keep them to rebroadcast the mutual close after a restart. */
  readonly agreedClosing: AgreedClosing | undefined;
  /** The progress of a close that uses `option_simple_close`. Absent if no such close has begun. */
  readonly simpleClose?: SimpleClose | undefined;
  /**
   * The unknown splices that we discovered on chain after data loss. The first splice spends `funding`, and each later
   * splice spends an output of the previous splice. Absent if there are none.
   */
  readonly foundSplices?: readonly FoundSplice[] | undefined;
  readonly fundingSpend: FundingSpend | undefined;
  /**
   * The confirmed commitment that closed the channel. This field stays set if a reorg removes the commitment from the
   * chain, since the commitment may confirm again.
   */
  readonly ending: ConfirmedCommitment | undefined;
  /**
   * The outputs that we watch on chain after a force close. They belong to the confirmed commitment and to its HTLC
   * transactions.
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
  /** Set if we propose our own closing transaction and pay its fee. The feerate is in `ChannelData.closing`. */
  readonly pays?: true | undefined;
  /** The terms that we proposed in closing_complete. The peer's closing_sig must repeat them. */
  readonly proposal?: CloseTerms | undefined;
  /** The fully signed closing transactions, oldest first. Any of them may confirm. */
  readonly signed?: readonly SignedClose[] | undefined;
  /** The peer's earlier shutdown scripts. A transaction that we signed may pay to one of them. */
  readonly formerScripts?: readonly Uint8Array[] | undefined;
  /** Set once we have resent closing_sig in response to a duplicate closing_complete on the current connection. */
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
  /**
   * The feerate of our closing proposal, if the peer rejected that proposal with a warning. While this field is set, we
   * do not propose the same feerate again.
   */
  readonly refusedFeeratePerKw?: number;
  readonly localFeeSatoshis: Sat | undefined;
  readonly remoteFeeSatoshis: Sat | undefined;
}

/** A channel for which both sides' parameters are known. */
export interface NegotiatedChannel extends ChannelData {
  readonly remote: SideParameters;
}
