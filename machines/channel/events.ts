import type { Msat, Sat, Txid } from '../../protocols/units.ts';
import { messageTables, type Message } from '../../protocols/wire/messages.ts';
import type { PeerText } from '../../protocols/wire/peer-text.ts';
import type { HtlcRemoval } from '../htlc/htlc.machine.ts';
import type { OutputHtlc } from '../onchain/output.ts';
import type { ChannelFailure, FoundSplice, Funding } from './data.ts';
import type { ChannelFeature } from './features.ts';
import type { OwnPart, SpliceCheck, SpliceRequest } from './splice/splice-data.ts';

/**
 * The events that a channel receives from outside. The journal records only external events, since replaying them
 * reproduces the internal events.
 */
export type ExternalChannelEvent =
  | { readonly type: 'message'; readonly message: Message }
  /** The peer has connected. `features` are the features negotiated in the `init` messages. */
  | { readonly type: 'connected'; readonly features?: readonly ChannelFeature[] | undefined }
  | { readonly type: 'disconnected' }
  /** The node restarted and rebuilt the channel from disk. */
  | { readonly type: 'restored' }
  /** The peer is connected, but has not sent the expected `message` for at least a minute. */
  | { readonly type: 'answerOverdue'; readonly message: PromptAnswer }
  /** The peer did not continue the channel establishment in time. */
  | { readonly type: 'openingTimedOut' }
  /**
   * The funding transaction did not confirm within 2016 blocks, so we may forget the channel. Sent only if we are the
   * accepter and contributed no funds (BOLT 2, "The channel_ready Message").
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
  /**
   * Asks us to abandon this failed, unfunded channel, in order to make room for a new channel. The event is sent when
   * the peer wants to open another channel, but has reached our limit on pending channels.
   */
  | { readonly type: 'placeNeeded' }
  | OpenCommand
  /** The first event of a channel that was rebuilt from a static backup after data loss. */
  | { readonly type: 'recover' }
  /** We have lost data: one of our own watchtowers knows a later channel state than our database does, or we and our
   * validating signer disagree. */
  | { readonly type: 'outdated'; readonly isBySigner?: true | undefined }
  | {
      readonly type: 'fundingReady';
      readonly transaction: Uint8Array;
      readonly txid: Txid;
      readonly outputIndex: number;
    }
  /**
   * The channel will not be funded. Possible causes:
   * - The wallet has insufficient funds.
   * - Another channel in the same batch failed.
   * - We rejected a dual-funded open, or the funding outpoint that the peer named.
   * - An input of a dual-funded channel's funding transaction was double-spent.
   */
  | ({ readonly type: 'fundingUnavailable' } & Refusal)
  /** This RBF attempt of a dual-funded channel has confirmed. A `fundingDepth` event follows. */
  | { readonly type: 'attemptConfirmed'; readonly txid: Txid }
  | FundingFound
  | FundingDepth
  | FundingSpent
  | SpliceFound
  | OutputRuledOut
  | BlockConnected
  | { readonly type: 'blockDisconnected'; readonly height: number }
  /** We saw this preimage in the mempool, in a transaction that claims one of our offered HTLCs. */
  | { readonly type: 'preimageSeen'; readonly paymentPreimage: Uint8Array }
  | AddHtlcCommand
  | { readonly type: 'removeHtlc'; readonly id: bigint; readonly removal: HtlcRemoval }
  | { readonly type: 'setFeerate'; readonly feeratePerKw: number }
  /** Reports our own fee estimate, from which we derive the limits on the commitment feerate. */
  | { readonly type: 'feeEstimate'; readonly feeratePerKw: number }
  /** Our validating signer has refused the HTLCs or the feerate that we have added to the peer's commitment `number`. */
  | { readonly type: 'signatureRefused'; readonly number: number }
  /** Takes the place of the peer's update_fee, if our validating signer would not sign at that feerate. */
  | { readonly type: 'feerateRefused'; readonly feeratePerKw: number; readonly maxFeeratePerKw: number }
  /** The user requests quiescence (BOLT 2, "Channel Quiescence"). */
  | { readonly type: 'quiesce' }
  /** Quiescence has lasted for a minute. */
  | { readonly type: 'quiescenceTimedOut' }
  | SpliceCommand
  /**
   * We accept the splice or dual-funded open that the peer proposed, having checked it against our settings and the
   * chain. For a dual-funded open, `part` is our contribution.
   */
  | ({ readonly type: 'spliceApproved'; readonly part?: OwnPart | undefined } & SpliceCheck)
  /** Aborts the splice attempt, unless we have already signed its transaction. */
  | ({ readonly type: 'abortSplice' } & Refusal)
  /** The wallet has released the UTXOs of our splice, because the peer took too long to sign. */
  | { readonly type: 'spliceCoinsFreed' }
  /** The peer's signatures arrived after `spliceCoinsFreed`, and the wallet has reserved the splice's UTXOs again. */
  | { readonly type: 'spliceCoinsReserved' }
  | SpliceDepth
  | RivalDepth
  | CloseCommand
  /** Sets our shutdown script for a mutual close that the peer initiates. */
  | { readonly type: 'closeTo'; readonly script: Uint8Array }
  /**
   * Reports the current fee estimate for a mutual close. Sent only if we are the side that proposes the closing fee.
   */
  | { readonly type: 'closingFeerate'; readonly feeratePerKw: number }
  /** The user force closes the channel. */
  | { readonly type: 'forceClose' }
  /** All events of the current turn have been processed. We now sign the pending updates with one commitment_signed. */
  | { readonly type: 'turnEnded' };

/** Why the node does not go on with a funding transaction or a splice. */
export interface Refusal {
  /** The full cause, which only the owner sees. */
  readonly reason: string;
  /** What the peer may know of the cause. Without it, the peer gets a text that names no cause. */
  readonly peerText?: PeerText | undefined;
}

/** The user requests a mutual close, or a new feerate for a close that is being negotiated. */
export interface CloseCommand {
  readonly type: 'close';
  /** Our shutdown script. If undefined, we use the script that was chosen when the channel was created. */
  readonly scriptpubkey: Uint8Array | undefined;
  readonly feeratePerKw: number;
  /** True if the user chose the feerate, and false if it is an estimate. */
  readonly isChosen?: boolean;
}

/** The user requests a splice, or an RBF attempt for the pending splice (BOLT 2, "Channel Splicing"). */
export interface SpliceCommand extends SpliceRequest {
  readonly type: 'splice';
}

/** Reports the confirmations and block position of a pending splice. `depth` is 0 if a reorg removed the splice. */
export interface SpliceDepth {
  readonly type: 'spliceDepth';
  readonly txid: Txid;
  readonly depth: number;
  readonly blockHeight: number;
  readonly transactionIndex: number;
}

/**
 * Reports that a confirmed transaction double-spends an input of a splice. `txid` identifies the splice. `depth` counts
 * the confirmations of the double spend, and is 0 if a reorg removed the double spend.
 */
export interface RivalDepth extends Pick<SpliceDepth, 'txid' | 'depth' | 'blockHeight'> {
  readonly type: 'rivalDepth';
}

export interface OpenCommand {
  readonly type: 'open';
  readonly pushMsat: Msat;
}

/**
 * Reports the confirmations and block position of the funding transaction. `depth` is 0 if a reorg removed the
 * transaction.
 */
export interface FundingDepth {
  readonly type: 'fundingDepth';
  readonly depth: number;
  readonly blockHeight: number;
  readonly transactionIndex: number;
  readonly amountSat: Sat;
  readonly script: Uint8Array;
}

/**
 * Reports a confirmed output that pays to the funding script of a dual-funded channel. The output may belong to an RBF
 * attempt that is missing from our stored state because of data loss.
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
   * HTLCs that have already been removed from the channel. If `transaction` is one of the peer's revoked commitments,
   * it may still have outputs for these HTLCs, and we need this list to claim those outputs.
   */
  readonly pastHtlcs?: readonly OutputHtlc[];
}

/** Reports a splice that we have no record of. `depth` is 1 when the splice confirms, and 0 if a reorg removes it. */
export interface SpliceFound extends FoundSplice {
  readonly type: 'spliceFound';
  readonly depth: number;
}

/**
 * Rules out one output of a `FoundSplice` as the channel's new funding output. The output was spent without our funding
 * key, so it cannot belong to the channel.
 */
export interface OutputRuledOut extends Funding {
  readonly type: 'outputRuledOut';
}

/** Reports a new block. A channel receives this event only while it has HTLCs or is being resolved on chain. */
export interface BlockConnected {
  readonly type: 'blockConnected';
  readonly height: number;
  /**
   * The block's relevant transactions, in block order. A transaction is relevant if it spends a watched output, or
   * descends from another relevant transaction in this block.
   */
  readonly transactions: readonly Uint8Array[];
  /**
   * Set if the node missed this block while offline, and is now catching up before it connects to peers. During
   * catch-up, an HTLC deadline does not trigger a force close: if our stored state were stale, we would broadcast a
   * revoked commitment. Waiting gives the peer a chance to reconnect and prove that we lost data
   * (BOLT 2, "Message Retransmission").
   */
  readonly wasMissed?: true;
}

/**
 * Asks the channel to offer an HTLC. The channel responds with an `htlcOffered` or `htlcRefused` notice, which carries
 * the same `reference` as this command.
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

/**
 * Events that one region of the statechart raises for the other regions. They are handled immediately, before the next
 * external event.
 */
export type InternalChannelEvent =
  | { readonly type: 'dropConnection' }
  | { readonly type: 'fail'; readonly failure: ChannelFailure; readonly peerText?: PeerText | undefined }
  | { readonly type: 'fallBehind'; readonly failure: ChannelFailure }
  /** All retransmissions are done, so new messages may follow. */
  | { readonly type: 'reestablished' }
  /** A splice attempt has been signed or aborted, so the channel is no longer quiescent. */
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
 * The messages that we expect the peer to send promptly (see the `answerOverdue` event). `closing_signed` is not
 * included, since the peer's operator may need time to decide on the fee.
 *
 * `closing_complete` is a special case. If we are the opener and the peer's `closing_complete` is overdue, we propose
 * our own closing transaction and pay the fee.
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
