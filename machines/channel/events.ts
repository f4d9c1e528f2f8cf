import type { Msat, Sat, Txid } from '../../protocols/units.ts';
import { messageTables, type Message } from '../../protocols/wire/messages.ts';
import type { HtlcRemoval } from '../htlc/htlc.machine.ts';
import type { OutputHtlc } from '../onchain/output.ts';
import type { ChannelFailure, FoundSplice, Funding } from './data.ts';
import type { ChannelFeature } from './features.ts';
import type { OwnPart, SpliceCheck, SpliceRequest } from './splice/splice-data.ts';

/**
 * The events that a channel receives from outside. The journal records only these, since a replay derives all others
 * from them.
 */
export type ExternalChannelEvent =
  | { readonly type: 'message'; readonly message: Message }
  /** The two `init` messages of the new connection negotiated these features. */
  | { readonly type: 'connected'; readonly features?: readonly ChannelFeature[] | undefined }
  | { readonly type: 'disconnected' }
  /** The node restarted and rebuilt the channel from disk. */
  | { readonly type: 'restored' }
  /** The peer is connected, and we have waited at least a minute for this message. */
  | { readonly type: 'answerOverdue'; readonly message: PromptAnswer }
  /** The peer did not continue the channel establishment in time. */
  | { readonly type: 'openingTimedOut' }
  /**
   * The accepter forgets a channel whose funding transaction did not confirm within 2016 blocks (BOLT 2, "The
   * channel_ready Message").
   */
  | { readonly type: 'fundingTimedOut' }
  /** The funding transaction of a zero-conf channel is neither confirmed nor in the mempool. */
  | { readonly type: 'fundingMissing' }
  /** The funding transaction of a zero-conf channel is in the mempool. */
  | { readonly type: 'fundingSeen' }
  /** A double spend of our funding inputs has enough confirmations to be safe from reorgs. */
  | { readonly type: 'fundingDoubleSpent' }
  /** Assigns an SCID alias to a channel that was opened without one. */
  | { readonly type: 'giveAlias'; readonly alias: bigint }
  /** The peer wants to open another channel, but has reached our limit on pending channels. */
  | { readonly type: 'placeNeeded' }
  | OpenCommand
  /** This is the first event of a channel whose data came from a backup. Its state is lost. */
  | { readonly type: 'recover' }
  /** One of our own watchtowers knows a later channel state than our database does. */
  | { readonly type: 'outdated' }
  | {
      readonly type: 'fundingReady';
      readonly transaction: Uint8Array;
      readonly txid: Txid;
      readonly outputIndex: number;
    }
  /**
   * The channel will not be funded. Possible causes are that the wallet has too few funds, that another channel of the
   * same batch failed, or that the node rejected a dual funding. The inputs of a dual funding may also have been
   * double-spent.
   */
  | { readonly type: 'fundingUnavailable'; readonly reason: string }
  /** This RBF attempt of a dual-funded channel has confirmed. A `fundingDepth` event follows. */
  | { readonly type: 'attemptConfirmed'; readonly txid: Txid }
  | FundingFound
  | FundingDepth
  | FundingSpent
  | SpliceFound
  | OutputRuledOut
  | BlockConnected
  | { readonly type: 'blockDisconnected'; readonly height: number }
  /** A transaction in the mempool claims an HTLC that we offered, and reveals this preimage. */
  | { readonly type: 'preimageSeen'; readonly paymentPreimage: Uint8Array }
  | AddHtlcCommand
  | { readonly type: 'removeHtlc'; readonly id: bigint; readonly removal: HtlcRemoval }
  | { readonly type: 'setFeerate'; readonly feeratePerKw: number }
  /** Our own fee estimate, which limits the commitment feerate. */
  | { readonly type: 'feeEstimate'; readonly feeratePerKw: number }
  /** The user wants the channel quiescent (BOLT 2, "Channel Quiescence"). */
  | { readonly type: 'quiesce' }
  /** Quiescence has lasted for a minute. */
  | { readonly type: 'quiescenceTimedOut' }
  | SpliceCommand
  /**
   * The node has checked the peer's splice or dual funding against its settings and the chain, and accepts it. For a
   * dual funding, `part` is our contribution.
   */
  | ({ readonly type: 'spliceApproved'; readonly part?: OwnPart | undefined } & SpliceCheck)
  /** Aborts the splice attempt, unless we have already signed its transaction. */
  | { readonly type: 'abortSplice'; readonly reason: string }
  /** The wallet has released the UTXOs of our splice, because the peer took too long to sign. */
  | { readonly type: 'spliceCoinsFreed' }
  /** The peer's signatures arrived late, and the wallet has reserved the splice's UTXOs again. */
  | { readonly type: 'spliceCoinsReserved' }
  | SpliceDepth
  | RivalDepth
  | CloseCommand
  /** Sets our shutdown script for a mutual close that the peer initiates. */
  | { readonly type: 'closeTo'; readonly script: Uint8Array }
  /** The current fee estimate for the mutual close of a channel that we opened. */
  | { readonly type: 'closingFeerate'; readonly feeratePerKw: number }
  /** The user force closes the channel. */
  | { readonly type: 'forceClose' }
  /** The turn has no more events. All pending updates are now signed with a single commitment_signed. */
  | { readonly type: 'turnEnded' };

/** The user requests a mutual close, or a new feerate for a close that is being negotiated. */
export interface CloseCommand {
  readonly type: 'close';
  /** If undefined, the script chosen at the channel's creation is used. */
  readonly scriptpubkey: Uint8Array | undefined;
  readonly feeratePerKw: number;
  /** True if the user chose the feerate, and false if it is an estimate. */
  readonly isChosen?: boolean;
}

/** The user requests a splice, or an RBF attempt for the pending splice (BOLT 2, "Channel Splicing"). */
export interface SpliceCommand extends SpliceRequest {
  readonly type: 'splice';
}

/** Reports the confirmations and position of a pending splice. The depth is 0 after a reorg removed it. */
export interface SpliceDepth {
  readonly type: 'spliceDepth';
  readonly txid: Txid;
  readonly depth: number;
  readonly blockHeight: number;
  readonly transactionIndex: number;
}

/**
 * Reports a confirmed double spend of an input of the splice `txid`. The depth is 0 after a reorg removed the double
 * spend.
 */
export interface RivalDepth extends Pick<SpliceDepth, 'txid' | 'depth' | 'blockHeight'> {
  readonly type: 'rivalDepth';
}

export interface OpenCommand {
  readonly type: 'open';
  readonly pushMsat: Msat;
}

/** Reports the confirmations and position of the funding transaction. The depth is 0 after a reorg removed it. */
export interface FundingDepth {
  readonly type: 'fundingDepth';
  readonly depth: number;
  readonly blockHeight: number;
  readonly transactionIndex: number;
  readonly amountSat: Sat;
  readonly script: Uint8Array;
}

/**
 * Reports a confirmed output that pays to the funding script of a dual-funded channel. It may belong to an RBF attempt
 * that we have lost.
 */
export interface FundingFound extends Omit<FundingDepth, 'type' | 'depth'> {
  readonly type: 'fundingFound';
  readonly funding: Funding;
}

export interface FundingSpent {
  readonly type: 'fundingSpent';
  readonly transaction: Uint8Array;
  readonly blockHeight: number;
  /** The depth is 1 when the transaction confirms, and 0 after a reorg removed it. */
  readonly depth: number;
  /**
   * HTLCs that are already resolved. If the transaction is a revoked commitment of the peer, it may still have outputs
   * for them.
   */
  readonly pastHtlcs?: readonly OutputHtlc[];
}

/** An unknown splice has confirmed. The depth is 1, or 0 after a reorg removed it. */
export interface SpliceFound extends FoundSplice {
  readonly type: 'spliceFound';
  readonly depth: number;
}

/** This output of an unknown splice was spent without our funding key, so it is not the channel's funding output. */
export interface OutputRuledOut extends Funding {
  readonly type: 'outputRuledOut';
}

/** A channel receives this event only while it has HTLCs or is being resolved on chain. */
export interface BlockConnected {
  readonly type: 'blockConnected';
  readonly height: number;
  /** The transactions that spend a watched output, and their descendants in the same block, in block order. */
  readonly transactions: readonly Uint8Array[];
  /**
   * Set while the node catches up with the chain after being offline, before it connects to peers. HTLC deadlines are
   * not enforced yet: the peer must first get the chance to prove that our state is stale, so that we do not broadcast
   * a revoked commitment (BOLT 2, "Message Retransmission").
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
  /** The amount deducted from this HTLC to pay for a just-in-time channel (bLIP 25). */
  readonly extraFeeMsat?: Msat;
}

/** One region of the chart sends these events to the others within the same step. */
export type InternalChannelEvent =
  | { readonly type: 'dropConnection' }
  | { readonly type: 'fail'; readonly failure: ChannelFailure }
  | { readonly type: 'fallBehind'; readonly failure: ChannelFailure }
  /** All retransmissions are done, so new messages may follow. */
  | { readonly type: 'reestablished' }
  /** A splice is signed or aborted, which ends the quiescence. */
  | { readonly type: 'resumed' }
  /**
   * The funding output of a closing channel has changed, for example because a splice confirmed or was removed by a
   * reorg.
   */
  | { readonly type: 'fundingChanged' }
  /** open_channel2 or accept_channel2 has supplied the peer's parameters for a dual-funded channel. */
  | { readonly type: 'termsAgreed' }
  /** The first funding attempt of a dual-funded channel was aborted before we signed it. */
  | { readonly type: 'openingAborted' }
  | { readonly type: 'revocationSent' };

export type ChannelEvent = ExternalChannelEvent | InternalChannelEvent | Message;

/**
 * The messages that we expect the peer to send promptly. `closing_signed` is not included, since the peer's operator
 * may need time to decide on the fee. If we are the opener and the peer's `closing_complete` is overdue, we propose a
 * close and pay for it ourselves.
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
