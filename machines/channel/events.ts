import type { Msat, Sat, Txid } from '../../protocols/units.ts';
import { messageTables, type Message } from '../../protocols/wire/messages.ts';
import type { HtlcRemoval } from '../htlc/htlc.machine.ts';
import type { OutputHtlc } from '../onchain/output.ts';
import type { ChannelFailure, FoundSplice, Funding } from './data.ts';
import type { ChannelFeature } from './features.ts';
import type { OwnPart, SpliceCheck, SpliceRequest } from './splice/splice-data.ts';

/**
 * These events come to a channel from outside. Its journal holds them and no others, since the rest follows from them.
 */
export type ExternalChannelEvent =
  | { readonly type: 'message'; readonly message: Message }
  /** The two `init` messages of the new connection negotiated these features. */
  | { readonly type: 'connected'; readonly features?: readonly ChannelFeature[] | undefined }
  | { readonly type: 'disconnected' }
  /** The node restarted and rebuilt the channel from disk. */
  | { readonly type: 'restored' }
  /** The peer is connected and has owed this message for a minute or longer. */
  | { readonly type: 'answerOverdue'; readonly message: PromptAnswer }
  /** The peer did not go on with the opening in time. */
  | { readonly type: 'openingTimedOut' }
  /**
   * The accepter forgets a channel whose funding did not confirm within 2016 blocks (BOLT 2, "The channel_ready
   * Message").
   */
  | { readonly type: 'fundingTimedOut' }
  /** Neither a block nor the mempool holds the funding of a zero-conf channel. */
  | { readonly type: 'fundingMissing' }
  /** The mempool holds the funding of a zero-conf channel. */
  | { readonly type: 'fundingSeen' }
  /** Another transaction has spent the coins of our funding, too deep in the chain for any reorg. */
  | { readonly type: 'fundingDoubleSpent' }
  /** A channel that was opened without an alias gets this one. */
  | { readonly type: 'giveAlias'; readonly alias: bigint }
  /** The peer opens another channel, but already has as many unfunded ones as this node allows. */
  | { readonly type: 'placeNeeded' }
  | OpenCommand
  /** This is the first event of a channel whose data came from a backup. Its state is lost. */
  | { readonly type: 'recover' }
  /** A tower of the node's owner knows a later state of the channel than the disk does. */
  | { readonly type: 'outdated' }
  | {
      readonly type: 'fundingReady';
      readonly transaction: Uint8Array;
      readonly txid: Txid;
      readonly outputIndex: number;
    }
  /**
   * No transaction will fund this channel: the wallet lacks coins, another channel of the same batch came to nothing,
   * or the node refuses a dual funding or has seen its coins spent otherwise.
   */
  | { readonly type: 'fundingUnavailable'; readonly reason: string }
  /** A block holds this one of the transactions that may open a dual-funded channel. Its `fundingDepth` follows. */
  | { readonly type: 'attemptConfirmed'; readonly txid: Txid }
  | FundingFound
  | FundingDepth
  | FundingSpent
  | SpliceFound
  | OutputRuledOut
  | BlockConnected
  | { readonly type: 'blockDisconnected'; readonly height: number }
  /** A transaction in the mempool takes an HTLC that we offered, and shows this preimage. */
  | { readonly type: 'preimageSeen'; readonly paymentPreimage: Uint8Array }
  | AddHtlcCommand
  | { readonly type: 'removeHtlc'; readonly id: bigint; readonly removal: HtlcRemoval }
  | { readonly type: 'setFeerate'; readonly feeratePerKw: number }
  /** This is the node's own estimate, by which it bounds the fees of commitments. */
  | { readonly type: 'feeEstimate'; readonly feeratePerKw: number }
  /** The user wants the channel quiescent (BOLT 2, "Channel Quiescence"). */
  | { readonly type: 'quiesce' }
  /** The channel has been paused for a minute. */
  | { readonly type: 'quiescenceTimedOut' }
  | SpliceCommand
  /**
   * The node has compared the peer's splice with its settings and with the chain, and has found nothing against it. It
   * approves the terms of a dual funding together with the `part` that it contributes.
   */
  | ({ readonly type: 'spliceApproved'; readonly part?: OwnPart | undefined } & SpliceCheck)
  /** The node gives up the attempt to splice, if it has not signed the transaction yet. */
  | { readonly type: 'abortSplice'; readonly reason: string }
  /** The wallet has freed the coins of our splice, since the peer has not signed for too long. */
  | { readonly type: 'spliceCoinsFreed' }
  /** The peer's signatures have come after all, and the wallet has reserved these coins again. */
  | { readonly type: 'spliceCoinsReserved' }
  | SpliceDepth
  | RivalDepth
  | CloseCommand
  /** A mutual close that the peer begins is to pay us to this script. */
  | { readonly type: 'closeTo'; readonly script: Uint8Array }
  /** This is today's estimate for the mutual close of a channel that we opened. */
  | { readonly type: 'closingFeerate'; readonly feeratePerKw: number }
  /** The user closes the channel without the peer. */
  | { readonly type: 'forceClose' }
  /** No event is left in the turn. Whatever is ready to be signed is signed now, once for all updates. */
  | { readonly type: 'turnEnded' };

/** The user wants a mutual close, or another fee for the one that is being negotiated. */
export interface CloseCommand {
  readonly type: 'close';
  /** Undefined for the script that was chosen when the channel was made. */
  readonly scriptpubkey: Uint8Array | undefined;
  readonly feeratePerKw: number;
  /** The user named the feerate. Otherwise it is an estimate. */
  readonly isChosen?: boolean;
}

/** The user wants a splice, or a replacement of the pending one (BOLT 2, "Channel Splicing"). */
export interface SpliceCommand extends SpliceRequest {
  readonly type: 'splice';
}

/** A pending splice has this place in the chain. The depth is 0 after a reorg removed it. */
export interface SpliceDepth {
  readonly type: 'spliceDepth';
  readonly txid: Txid;
  readonly depth: number;
  readonly blockHeight: number;
  readonly transactionIndex: number;
}

/** The block of this height spends a coin of the splice `txid` otherwise. The depth is 0 after a reorg removed it. */
export interface RivalDepth extends Pick<SpliceDepth, 'txid' | 'depth' | 'blockHeight'> {
  readonly type: 'rivalDepth';
}

export interface OpenCommand {
  readonly type: 'open';
  readonly pushMsat: Msat;
}

/** The funding output has this place in the chain. The depth is 0 after a reorg removed it. */
export interface FundingDepth {
  readonly type: 'fundingDepth';
  readonly depth: number;
  readonly blockHeight: number;
  readonly transactionIndex: number;
  readonly amountSat: Sat;
  readonly script: Uint8Array;
}

/** A block holds this output with the funding script of a dual-funded channel, whose row may lack the right attempt. */
export interface FundingFound extends Omit<FundingDepth, 'type' | 'depth'> {
  readonly type: 'fundingFound';
  readonly funding: Funding;
}

export interface FundingSpent {
  readonly type: 'fundingSpent';
  readonly transaction: Uint8Array;
  readonly blockHeight: number;
  /** The depth is 1 when a block holds the transaction, and 0 after a reorg removed that block. */
  readonly depth: number;
  /** These HTLCs are over. The transaction may contain them if it is a commitment that the peer revoked. */
  readonly pastHtlcs?: readonly OutputHtlc[];
}

/** A block holds a splice that the node does not know. The depth is 1, or 0 after a reorg removed that block. */
export interface SpliceFound extends FoundSplice {
  readonly type: 'spliceFound';
  readonly depth: number;
}

/** This output of such a splice was spent without our funding key, so it is not the channel's funding. */
export interface OutputRuledOut extends Funding {
  readonly type: 'outputRuledOut';
}

/** A channel gets this event while it has HTLCs or ends on chain. */
export interface BlockConnected {
  readonly type: 'blockConnected';
  readonly height: number;
  /**
   * The block has these transactions that spend what the channel watches, or that spend an output of an earlier one
   * among them. They are in the block's order.
   */
  readonly transactions: readonly Uint8Array[];
  /**
   * The node was away, and catches up with the chain before it connects to its peers. It acts on no deadline yet: a
   * peer must first have the chance to show that our state is old, since an old commitment must not be broadcast (BOLT
   * 2, "Message Retransmission").
   */
  readonly wasMissed?: true;
}

/**
 * `reference` names the request. The notice that answers it (`htlcOffered` or `htlcRefused`) has the same reference.
 */
export interface AddHtlcCommand {
  readonly type: 'addHtlc';
  readonly reference: string;
  readonly amountMsat: Msat;
  readonly paymentHash: Uint8Array;
  readonly cltvExpiry: number;
  readonly onionRoutingPacket: Uint8Array;
  readonly pathKey?: Uint8Array;
  /** The price of a just-in-time channel that was deducted from this HTLC (bLIP 25). */
  readonly extraFeeMsat?: Msat;
}

/** One region of the chart sends these events to the others within the same step. */
export type InternalChannelEvent =
  | { readonly type: 'dropConnection' }
  | { readonly type: 'fail'; readonly failure: ChannelFailure }
  | { readonly type: 'fallBehind'; readonly failure: ChannelFailure }
  /** Everything that the peer missed was sent again. Other messages at the start of a connection may follow. */
  | { readonly type: 'reestablished' }
  /** A splice is signed or aborted, which ends the quiescence. */
  | { readonly type: 'resumed' }
  /** A channel that is ending has another funding now, since a block holds its splice or a reorg has removed it. */
  | { readonly type: 'fundingChanged' }
  /** Both sides have named their terms for a dual-funded channel. */
  | { readonly type: 'termsAgreed' }
  /** The first funding of a dual-funded channel is given up before this node has signed it. */
  | { readonly type: 'openingAborted' }
  | { readonly type: 'revocationSent' };

export type ChannelEvent = ExternalChannelEvent | InternalChannelEvent | Message;

/**
 * A peer owes these messages at once, and only the peer can hold them up. `closing_signed` is not among them, since a
 * peer's owner may take time over the fee. Without the peer's `closing_complete`, the opener pays for the close itself.
 */
export const promptAnswers = [
  'channel_reestablish',
  'revoke_and_ack',
  'commitment_signed',
  'shutdown',
  'closing_complete',
  'closing_sig',
  'tx_abort',
] as const;
export type PromptAnswer = (typeof promptAnswers)[number];

export const isPeerMessage = (event: ChannelEvent): event is Message => Object.hasOwn(messageTables, event.type);
