import type { Sat } from '../../protocols/units.ts';
import type { Message, MessageOf } from '../../protocols/wire/messages.ts';
import type { CloseTerms, ClosingVariant } from '../commitment/simple-closing-transaction.ts';
import type { HtlcDetails, HtlcRemoval } from '../htlc/htlc.machine.ts';
import type { ClosingRequest, CommitmentRequest } from './commitments/requests.ts';
import type { AnnouncementSignatures, ChannelFailure, SignedClose } from './data.ts';
import type { SpliceSigning } from './splice/transaction.ts';

/**
 * The work that a channel asks the runtime to do, described as plain data. The runtime first writes the state changes
 * of the current turn to disk, and then performs the effects in the order in which they were emitted. If a message
 * requires one of our secrets, the effect only describes what to sign or reveal, and the signer builds the message.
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
  /** Sends our signatures: in closing_complete if we are the closer, or in closing_sig if we are the closee. */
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
  /** Adds our signature to a mutual close that the peer has signed, and broadcasts the transaction. */
  | { readonly type: 'broadcastClosing'; readonly closing: ClosingRequest; readonly remoteSignature: Uint8Array }
  | { readonly type: 'broadcastSimpleClose'; readonly close: SignedClose }
  | {
      readonly type: 'broadcastCommitment';
      readonly commitment: CommitmentRequest;
      readonly remoteSignature: Uint8Array;
    }
  /** Adds our signatures to a splice that the peer has signed, and broadcasts the transaction. */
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
 * The failure code to send upstream when an HTLC that we offered is removed without the peer fulfilling or failing it
 * (BOLT 4, "Failure Messages").
 */
export type ReturnCode = 'temporary_channel_failure' | 'permanent_channel_failure';

/** The notices that a channel sends to the forwarding, payment and invoice actors. */
export type HtlcNotice =
  /** A received HTLC is irrevocably committed. It may now be forwarded, fulfilled or failed. */
  | { readonly type: 'htlcReceived'; readonly htlc: HtlcDetails }
  /** The `addHtlc` command with this `reference` succeeded. Our next commitment_signed will include `htlc`. */
  | { readonly type: 'htlcOffered'; readonly reference: string; readonly htlc: HtlcDetails }
  /** The channel rejected the `addHtlc` command with this `reference`, and sent nothing to the peer. */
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
      readonly fulfillmentPayload?: Uint8Array | undefined;
    }
  /** The peer failed an HTLC that we offered, and the removal is now irrevocably committed. */
  | {
      readonly type: 'htlcFailed';
      readonly htlc: HtlcDetails;
      readonly removal: Exclude<HtlcRemoval, { kind: 'fulfilled' }>;
    }
  /**
   * An HTLC that we offered was removed without the peer fulfilling or failing it. `code` is the failure to send
   * upstream:
   * - `temporary_channel_failure` if we withdrew the HTLC before signing it (BOLT 2, "Message Retransmission").
   * - `permanent_channel_failure` if the HTLC timed out on chain, or had no output in the confirmed commitment. We
   *   report this failure only after enough confirmations (BOLT 5, "HTLC Output Handling").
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
