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
  /** This side demands that the other keeps this reserve. */
  readonly channelReserveSatoshis: Sat;
  readonly htlcMinimumMsat: Msat;
  /** This side demands this delay for the other's own outputs, in blocks. */
  readonly toSelfDelay: number;
  readonly maxAcceptedHtlcs: number;
  readonly fundingPubkey: Uint8Array;
  readonly revocationBasepoint: Uint8Array;
  readonly paymentBasepoint: Uint8Array;
  readonly delayedPaymentBasepoint: Uint8Array;
  readonly htlcBasepoint: Uint8Array;
  /** Empty where the side committed to no script. */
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

/** We signed this commitment of the peer twice. This is the feerate of the first signature. */
export interface ReplacedCommitment {
  readonly commitmentNumber: number;
  readonly feeratePerKw: number;
}

/** This node decided how a received HTLC ends while it could send no update. */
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

/** A block holds this transaction, which spends the funding output. */
export interface FundingSpend {
  readonly transaction: Uint8Array;
  readonly blockHeight: number;
}

/** This spend of the funding looks like a splice, and the node does not know it, since it lost state. */
export interface FoundSplice extends FundingSpend {
  /** Any one of these outputs may be the new funding. */
  readonly outputIndexes: readonly number[];
}

/** A block holds this commitment, which ended the channel. Its outputs are spent with these keys. */
export interface EndingCommitment {
  /** 32 bytes in internal order. */
  readonly txid: Txid;
  readonly owner: Side;
  readonly commitmentNumber: number;
  /** The point belongs to the owner. It is undefined for a commitment of the peer that this node cannot rebuild. */
  readonly perCommitmentPoint: Uint8Array | undefined;
  /** The peer revealed this secret when it revoked the commitment. Undefined for one that it did not revoke. */
  readonly perCommitmentSecret: Uint8Array | undefined;
}

/** The peer signed our latest commitment with these. A forced close by this node needs them. */
export interface CommitmentSignatures {
  readonly signature: Uint8Array;
  readonly htlcSignatures: readonly Uint8Array[];
}

export interface AnnouncementSignatures {
  readonly shortChannelId: bigint;
  readonly nodeSignature: Uint8Array;
  readonly bitcoinSignature: Uint8Array;
}

/** This node has put this amount into the transaction that opened a dual-funded channel, and paid this part of its fee. */
export interface DualFunding {
  readonly localContributionSat: Sat;
  readonly localFeeSat: Sat;
}

/** The user and the audit read here why a channel failed. */
export interface ChannelFailure {
  readonly code: string;
  readonly reason: string;
  readonly by: 'local' | 'remote';
}

/**
 * A channel remembers this beside its chart's state and its HTLCs. It is immutable plain data and is kept on disk as
 * one row. "Local" is this node, "remote" the peer.
 */
export interface ChannelData extends SpliceData {
  /** This node numbers its channels and derives their keys from the number. It exists before any channel id does. */
  readonly channelIndex: number;
  readonly isOpener: boolean;
  /**
   * The channel was rebuilt from a backup. Its balances, commitments and HTLCs are unknown, and its commitment numbers
   * mean nothing.
   */
  readonly isRecovered: boolean;
  /** The best block had this height when the channel was made. */
  readonly openedAtHeight: number;
  readonly localNodeId: Uint8Array;
  readonly remoteNodeId: Uint8Array;
  readonly chainHash: Uint8Array;
  readonly temporaryChannelId: Uint8Array;
  readonly channelId: Uint8Array | undefined;
  /** These features are negotiated on the present connection, or were on the last one. Absent if there is none. */
  readonly features?: readonly ChannelFeature[] | undefined;
  readonly announce: boolean;
  /** Both sides agreed on this `channel_type`. Absent for the basic type, which is anchors without a variation. */
  readonly channelType?: Uint8Array | undefined;
  /** This node agreed to use the channel before a block holds its funding. */
  readonly isZeroConf?: true;
  /** A provider opened the channel for a just-in-time invoice, so its HTLCs may name a deduction (bLIP 52). */
  readonly isJit?: true;
  /** Absent unless the channel was opened by the second protocol (BOLT 2, "Channel Establishment v2"). */
  readonly dualFunding?: DualFunding | undefined;
  /** Any one of these may open such a channel. Each replaces those before it. Absent once the channel has settled on one. */
  readonly openingAttempts?: readonly Splice[] | undefined;
  /** The channel has settled on one attempt, and a deep reorg may still confirm one of these. Absent if there is none. */
  readonly otherOpenings?: readonly OtherOpening[] | undefined;
  /** Such a channel has lost its state from before it settled on one, so only the chain can show its funding. */
  readonly seeksFunding?: true;
  readonly fundingSatoshis: Sat;
  readonly openingFeeratePerKw: number;
  readonly local: SideParameters;
  readonly remote: SideParameters | undefined;
  readonly minimumDepth: number;
  readonly funding: Funding | undefined;
  /** Only the opener has the first funding transaction. It broadcasts it again after a restart, until it confirms. */
  readonly fundingTransaction: Uint8Array | undefined;
  readonly confirmation: Confirmation | undefined;
  /** Our channel_ready was sent, or will be when the peer is connected. */
  readonly localReady: boolean;
  readonly shortChannelId: bigint | undefined;
  /** Our channel_ready gives the peer this alias. A channel of an earlier version has none until it is given one. */
  readonly localAlias?: bigint;
  /** The peer gave this alias last. */
  readonly remoteAlias: bigint | undefined;
  /** The balances do not include changes by live HTLCs. An HTLC's amount moves here when its removal is irrevocable. */
  readonly toLocalMsat: Msat;
  readonly toRemoteMsat: Msat;
  readonly feeratePerKw: number;
  readonly feeUpdates: readonly FeeUpdate[];
  /** This node's own estimate bounds the commitments' fees. Absent while it is too low to matter. */
  readonly feeEstimatePerKw?: number | undefined;
  /** The peer refused our latest update_fee, which had proposed this feerate. */
  readonly refusedFeeratePerKw?: number;
  /**
   * We signed these commitments of the peer again at another feerate. Until the peer revokes them, it may also
   * broadcast the first version.
   */
  readonly replacedCommitments?: readonly ReplacedCommitment[];
  /** These removals wait for the end of a quiescence. The field is absent without them. */
  readonly heldRemovals?: readonly HeldRemoval[] | undefined;
  readonly nextLocalHtlcId: bigint;
  readonly nextRemoteHtlcId: bigint;
  /** The first is the number of our latest valid commitment, the second of the latest that we signed for the peer. */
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
  /** Our announcement_signatures went out on the present connection. */
  readonly saidAnnouncement: boolean;
  /** The script is chosen when the channel is made. A close may name another one until shutdown is sent. */
  readonly localShutdownScript: Uint8Array;
  readonly remoteShutdownScript: Uint8Array | undefined;
  readonly closing: ClosingNegotiation;
  /** Both sides agreed on this fee, and the peer signed it. After a restart the mutual close is broadcast again. */
  readonly agreedClosing: AgreedClosing | undefined;
  /** Absent unless the channel began to close by `option_simple_close`. */
  readonly simpleClose?: SimpleClose | undefined;
  /** The first of these spends the row's funding, and each other one an output of the one before. Absent if none. */
  readonly foundSplices?: readonly FoundSplice[] | undefined;
  readonly fundingSpend: FundingSpend | undefined;
  /** The commitment stays here after a reorg removed it, since it may come back. */
  readonly ending: EndingCommitment | undefined;
  /**
   * This node watches these outputs of the commitment that ended the channel, and of the transactions that spend them.
   */
  readonly outputs: readonly OutputRow[];
  readonly failure: ChannelFailure | undefined;
}

export interface AgreedClosing {
  readonly feeSatoshis: Sat;
  readonly remoteSignature: Uint8Array;
}

/** Both sides signed this closing transaction. Our own signature follows from it. */
export interface SignedClose {
  readonly terms: CloseTerms;
  readonly variant: ClosingVariant;
  readonly remoteSignature: Uint8Array;
}

/** A close has come this far (BOLT 2, "Closing Negotiation: closing_complete and closing_sig"). */
export interface SimpleClose {
  /** This node pays for a closing transaction of its own, at the feerate of `ChannelData.closing`. */
  readonly pays?: true | undefined;
  /** The peer's closing_sig must repeat these terms of our closing_complete. */
  readonly proposal?: CloseTerms | undefined;
  /** The oldest close comes first. Any of them may confirm. */
  readonly signed?: readonly SignedClose[] | undefined;
  /** The peer named these scripts before its present one. A transaction that we signed may pay to them. */
  readonly formerScripts?: readonly Uint8Array[] | undefined;
  /** On the present connection the peer got a signature that it had got before. */
  readonly hasRepeated?: true | undefined;
}

/**
 * The two sides named these fees on the present connection, and the opener goes by this feerate (BOLT 2, "Legacy
 * Closing Negotiation: closing_signed").
 */
export interface ClosingNegotiation {
  readonly feeratePerKw: number;
  /** The owner named the feerate, so estimates do not change it. */
  readonly isChosen?: boolean;
  /** The peer answered our fee at this feerate with a warning. It is not proposed again. */
  readonly refusedFeeratePerKw?: number;
  readonly localFeeSatoshis: Sat | undefined;
  readonly remoteFeeSatoshis: Sat | undefined;
}

/** A negotiated channel knows the parameters of both sides. */
export interface NegotiatedChannel extends ChannelData {
  readonly remote: SideParameters;
}
