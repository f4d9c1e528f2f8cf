import type { Sat } from '../../protocols/units.ts';
import type { Message, MessageOf } from '../../protocols/wire/messages.ts';
import type { CloseTerms, ClosingVariant } from '../commitment/simple-closing-transaction.ts';
import type { HtlcDetails, HtlcRemoval } from '../htlc/htlc.machine.ts';
import type { ClosingRequest, CommitmentRequest } from './commitments/requests.ts';
import type { AnnouncementSignatures, ChannelFailure, SignedClose } from './data.ts';
import type { SpliceSigning } from './splice/transaction.ts';

/**
 * A channel puts these effects into the turn's outbox, as plain data. The runtime writes the turn to disk first, and
 * then performs them in this order. Effects that need a secret only name what to sign or reveal; the signer makes the
 * wire messages.
 */
export type ChannelEffect =
  | { readonly type: 'send'; readonly message: Message }
  | {
      readonly type: 'sendSigned';
      readonly message: 'funding_created' | 'funding_signed' | 'commitment_signed';
      readonly commitment: CommitmentRequest;
    }
  | { readonly type: 'sendRevocation'; readonly revokedCommitmentNumber: number }
  | { readonly type: 'sendReady' }
  | { readonly type: 'sendReestablish'; readonly message: MessageOf<'channel_reestablish'> }
  | { readonly type: 'sendClosingSigned'; readonly closing: ClosingRequest; readonly feeRange: FeeRange | undefined }
  /** The closer's signatures go into closing_complete, the closee's into closing_sig. */
  | { readonly type: 'sendCloseSignatures'; readonly terms: CloseTerms; readonly variants: readonly ClosingVariant[] }
  | { readonly type: 'sendAnnouncementSignatures'; readonly shortChannelId: bigint }
  | { readonly type: 'sendSpliceSignatures'; readonly signing: SpliceSigning }
  | { readonly type: 'disconnect'; readonly reason: string }
  | {
      readonly type: 'fundChannel';
      readonly amountSat: Sat;
      readonly script: Uint8Array;
      readonly feeratePerKw: number;
    }
  | { readonly type: 'releaseFunding' }
  | { readonly type: 'broadcastFunding'; readonly transaction: Uint8Array }
  /** The peer signed the mutual close. The signer adds our signature. */
  | { readonly type: 'broadcastClosing'; readonly closing: ClosingRequest; readonly remoteSignature: Uint8Array }
  | { readonly type: 'broadcastSimpleClose'; readonly close: SignedClose }
  | {
      readonly type: 'broadcastCommitment';
      readonly commitment: CommitmentRequest;
      readonly remoteSignature: Uint8Array;
    }
  /** The peer signed the splice. The signer adds our signatures. */
  | { readonly type: 'broadcastSplice'; readonly signing: SpliceSigning }
  /** A splice attempt was aborted before we signed its transaction. */
  | { readonly type: 'spliceFailed'; readonly reason: string }
  /** Broadcasts a fully signed transaction, which may be ours or the peer's. */
  | { readonly type: 'broadcastTransaction'; readonly transaction: Uint8Array }
  | { readonly type: 'announceChannel'; readonly shortChannelId: bigint; readonly remote: AnnouncementSignatures }
  | HtlcNotice
  | ChannelNotice;

export interface FeeRange {
  readonly minFeeSatoshis: Sat;
  readonly maxFeeSatoshis: Sat;
}

/**
 * The failure to send upstream for an HTLC that was removed without a response from the peer (BOLT 4, "Failure
 * Messages").
 */
export type ReturnCode = 'temporary_channel_failure' | 'permanent_channel_failure';

/** The notices that a channel sends to the forwarding, payment and invoice actors. */
export type HtlcNotice =
  /** A received HTLC is irrevocably committed. It may now be forwarded, fulfilled or failed. */
  | { readonly type: 'htlcReceived'; readonly htlc: HtlcDetails }
  /** The channel offered `htlc` for the request `reference`. It will be signed in this turn or the next. */
  | { readonly type: 'htlcOffered'; readonly reference: string; readonly htlc: HtlcDetails }
  /** The channel cannot offer an HTLC for the request `reference`, and sent nothing. */
  | { readonly type: 'htlcRefused'; readonly reference: string; readonly code: string; readonly reason: string }
  /**
   * The peer revealed the preimage of an HTLC that we offered. This is reported immediately, since the preimage is
   * usable before the removal is committed.
   */
  | {
      readonly type: 'htlcFulfilled';
      readonly htlc: HtlcDetails;
      readonly paymentPreimage: Uint8Array;
      readonly attribution?: Uint8Array | undefined;
    }
  /** The failure of an HTLC that we offered is irrevocable. */
  | {
      readonly type: 'htlcFailed';
      readonly htlc: HtlcDetails;
      readonly removal: Exclude<HtlcRemoval, { kind: 'fulfilled' }>;
    }
  /**
   * An HTLC that we offered was removed without a response from the peer, and `code` is the failure to send upstream.
   * The failure is temporary if the HTLC was withdrawn before we signed it (BOLT 2, "Message Retransmission"). It is
   * permanent if the HTLC timed out on chain or had no output there. A permanent failure is reported only after enough
   * confirmations (BOLT 5, "HTLC Output Handling").
   */
  | { readonly type: 'htlcReturned'; readonly htlc: HtlcDetails; readonly code: ReturnCode }
  /**
   * A received HTLC is final: it was removed from both commitments, or its on-chain resolution has enough
   * confirmations.
   */
  | { readonly type: 'htlcEnded'; readonly htlc: HtlcDetails; readonly removal: HtlcRemoval };

/** A channel sends these notices to the node. */
export type ChannelNotice =
  | { readonly type: 'channelAbandoned'; readonly failure: ChannelFailure }
  | { readonly type: 'channelFailed'; readonly failure: ChannelFailure }
  | { readonly type: 'channelUsable' }
  | { readonly type: 'channelUnusable' };
