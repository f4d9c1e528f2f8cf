import { peerText } from '../../protocols/wire/peer-text.ts';
import type { HtlcTable } from '../htlc/htlc-table.ts';
import type { ChannelData, Funding, NegotiatedChannel } from './data.ts';
import type { ChannelEffect } from './effects.ts';
import type { ChannelPolicy } from './policy.ts';
import { ChannelViolation } from './violation.ts';

export type PerCommitmentPoint = (commitmentNumber: number) => Uint8Array;

/** The dependencies that a channel's state machine receives when it starts. */
export interface ChannelEnvironment {
  readonly policy: ChannelPolicy;
  /**
   * Returns our per-commitment point for a commitment number. In a running node, the point comes from the signer.
   * During a replay, the point comes from the journal.
   */
  readonly localPoint: PerCommitmentPoint;
  /** Queues an effect, to be performed once the current turn is written to disk. */
  readonly emit: (effect: ChannelEffect) => void;
}

export interface ChannelContext {
  readonly data: ChannelData;
  readonly htlcs: HtlcTable;
  readonly environment: ChannelEnvironment;
}

/** The result of an action: changes to the channel data, and the effects to emit, in order. */
export interface Step {
  readonly data?: Partial<ChannelData>;
  readonly effects?: readonly ChannelEffect[];
}

/**
 * Narrows `data` to a `NegotiatedChannel`, or throws if the peer's parameters are unknown. The statechart calls this
 * function only after we have received the peer's open_channel or accept_channel.
 */
export function negotiated(data: ChannelData): NegotiatedChannel {
  if (data.remote === undefined)
    throw new ChannelViolation('channel_not_negotiated', peerText`expected the peer to have declared its parameters`);
  return data as NegotiatedChannel;
}

/** Returns the funding outpoint. Throws if the outpoint is not known yet, for example before funding_created. */
export function fundingOf(channel: NegotiatedChannel): Funding {
  if (channel.funding === undefined)
    throw new ChannelViolation('funding_unknown', peerText`expected the funding outpoint to be known`);
  return channel.funding;
}

/** Returns the channel's id, or its temporary id until the funding outpoint is known. */
export const channelIdOf = (data: ChannelData): Uint8Array => data.channelId ?? data.temporaryChannelId;

/** Returns whether we have signed a new commitment for the peer, and the peer has not yet revoked its previous one. */
export const isAwaitingRevocation = (data: ChannelData): boolean =>
  data.remoteCommitmentNumber > data.remoteRevocations;
