import type { MessageOf } from '../../protocols/wire/messages.ts';
import type { ChannelFailure } from '../channel/data.ts';
import type { ChannelEffect } from '../channel/effects.ts';
import type { Unexpected } from '../payment/stepping.ts';

/** A channel of the batch asks for its funding output. */
export type FundRequest = Extract<ChannelEffect, { readonly type: 'fundChannel' }>;

/** A peer's signature of our first commitment, with the bytes as they came. */
export interface SignedFunding {
  readonly message: MessageOf<'funding_signed'>;
  readonly bytes: Uint8Array;
}

/**
 * The user has a week to broadcast a funding transaction from an external wallet. That leaves another week for it to
 * confirm before the peers may forget the channels (BOLT 2, "The channel_ready Message").
 */
export const SIGNING_BLOCKS = 1_008;

/** A batch that an outside wallet pays for is on disk in these states. */
export type OutsideState = 'completing' | 'awaitingOwner' | 'published' | 'cancelled';

/** The keys of all maps are the channels' indexes. */
export interface BatchData {
  readonly channels: readonly number[];
  /** An outside wallet pays, and its owner signs the transaction. */
  readonly isOutside: boolean;
  readonly requests: ReadonlyMap<number, FundRequest>;
  readonly signatures: ReadonlyMap<number, SignedFunding>;
  readonly failures: ReadonlyMap<number, ChannelFailure>;
}

export const newBatch = (channels: readonly number[], isOutside: boolean): BatchData => ({
  channels,
  isOutside,
  requests: new Map(),
  signatures: new Map(),
  failures: new Map(),
});

export type BatchEvent =
  /** The peer accepted the channel, which now asks for its funding output. */
  | { readonly type: 'accepted'; readonly channelIndex: number; readonly request: FundRequest }
  /** The peer's signature came and is valid. The channel does not know of it yet. */
  | { readonly type: 'signed'; readonly channelIndex: number; readonly signed: SignedFunding }
  /** All channels are on disk, with their signatures. */
  | { readonly type: 'opened' }
  /** The opening of one channel ended without a channel. */
  | { readonly type: 'ended'; readonly channelIndex: number; readonly failure: ChannelFailure }
  | { readonly type: 'timedOut' }
  /** The user has returned the signed transaction, or it has appeared in the mempool or in a block. */
  | { readonly type: 'published' }
  /** The owner gives up or is too late, or one of the channels has ended. */
  | { readonly type: 'cancel'; readonly reason: string }
  /** A double spend of one of the funding inputs has confirmed. */
  | { readonly type: 'replaced'; readonly reason: string }
  /** No reorg can remove the funding transaction any more, or the one that took its place. */
  | { readonly type: 'fundingBuried' | 'replacementBuried' };

export type BatchEffect =
  /** One transaction is to pay for all channels. Nobody broadcasts it yet. */
  | { readonly type: 'fund'; readonly requests: ReadonlyMap<number, FundRequest> }
  /** All channels are to get their signatures in one turn. Each then broadcasts the transaction. */
  | { readonly type: 'complete'; readonly signatures: ReadonlyMap<number, SignedFunding> }
  /** These peers did not answer in time. */
  | { readonly type: 'timeOut'; readonly channels: readonly number[] }
  /** These channels are to end, since another one did. */
  | { readonly type: 'giveUp'; readonly channels: readonly number[] }
  /** These channels are to be force closed. Each keeps its commitment, in case the funding confirms. */
  | { readonly type: 'close'; readonly channels: readonly number[] }
  /** The funding of these channels will never confirm. */
  | { readonly type: 'abandon'; readonly channels: readonly number[] }
  | Unexpected;
