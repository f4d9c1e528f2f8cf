import {
  unsignedChannelAnnouncement,
  verifyAnnouncementSignatures,
  type UnsignedChannelAnnouncement,
} from '../../../protocols/gossip/channel-announcement.ts';
import { GossipError } from '../../../protocols/gossip/errors.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { negotiated } from '../context.ts';
import type { AnnouncementSignatures, NegotiatedChannel } from '../data.ts';
import type { Guards, Rules } from '../stepping.ts';
import { ChannelViolation, type Verdict } from '../violation.ts';

/** The confirmations needed before a channel may be announced (BOLT 7, "The announcement_signatures Message"). */
export const ANNOUNCEMENT_DEPTH = 6;

/** Returns the announcement that both nodes sign (BOLT 7, "The channel_announcement Message"). */
export function unsignedAnnouncement(channel: NegotiatedChannel, shortChannelId: bigint): UnsignedChannelAnnouncement {
  const { chainHash, localNodeId, remoteNodeId, local, remote } = channel;
  return unsignedChannelAnnouncement({ chainHash, shortChannelId, features: new Uint8Array() }, [
    { nodeId: localNodeId, bitcoinKey: local.fundingPubkey },
    { nodeId: remoteNodeId, bitcoinKey: remote.fundingPubkey },
  ]);
}

function scidText(shortChannelId: bigint): PeerText {
  const { blockHeight, transactionIndex, outputIndex } = scidToParts(shortChannelId);
  return peerText`${blockHeight}x${transactionIndex}x${outputIndex}`;
}

/**
 * Checks the peer's announcement_signatures (BOLT 7, "The announcement_signatures Message"). The node signature and the
 * bitcoin signature must both be valid, and the short channel id must match the funding output.
 */
export function announcementViolation(channel: NegotiatedChannel, message: AnnouncementSignatures): Verdict {
  const { shortChannelId, remoteNodeId, remote } = channel;
  if (shortChannelId === undefined || message.shortChannelId !== shortChannelId) {
    const expected = shortChannelId === undefined ? 'none' : scidText(shortChannelId);
    return new ChannelViolation(
      'announcement_scid',
      peerText`expected short_channel_id ${expected}, got ${scidText(message.shortChannelId)}`,
    );
  }
  try {
    verifyAnnouncementSignatures(
      unsignedAnnouncement(channel, shortChannelId),
      { nodeId: remoteNodeId, bitcoinKey: remote.fundingPubkey },
      message,
    );
    return undefined;
  } catch (error) {
    if (!(error instanceof GossipError)) throw error;
    return new ChannelViolation(
      error.code,
      peerText`expected valid announcement signatures`,
      'warning',
      {},
      error.message,
    );
  }
}

export const announcementRules = {
  announcement_signatures: ({ data }, message) => announcementViolation(negotiated(data), message),
} satisfies Partial<Rules>;

export const announcementGuards = {
  isAnnounced: ({ context }) => context.data.announce,
  mayAnnounce: ({ context }) =>
    (context.data.confirmation?.depth ?? 0) >= ANNOUNCEMENT_DEPTH && context.data.shortChannelId !== undefined,
  hasTheirSignatures: ({ context }) => context.data.remoteAnnouncement !== undefined,
  hasSaidAnnouncement: ({ context }) => context.data.saidAnnouncement,
} satisfies Guards;
