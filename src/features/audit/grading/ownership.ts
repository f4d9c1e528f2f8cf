/** Finds out which of a channel's keys the peer has signed for. Without that, the exporter could have invented them. */
import { equals } from 'uint8arrays';
import { announcementViolation } from '../../../../machines/channel/announcement/rules.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { SideParameters } from '../../../../machines/channel/data.ts';
import { onSpentFunding } from '../../../../machines/channel/resolution/found-splices.ts';
import { decodeGossip, isGossip } from '../../../../protocols/gossip/gossip-message.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { encodeJson } from '../../../../protocols/json.ts';
import type { AuditHeader, HeaderSignatures } from '../header.ts';
import type { Evidence, PeersFile, SoundFile } from './types.ts';

export interface Ownership {
  /** With the funding key alone, a signature is the peer's, but nothing says whose each output is. */
  readonly keys: 'all' | 'funding' | 'none';
  readonly evidence: Evidence[];
}

const keysOf = (side: SideParameters): Uint8Array[] => [
  side.fundingPubkey,
  side.revocationBasepoint,
  side.paymentBasepoint,
  side.delayedPaymentBasepoint,
  side.htlcBasepoint,
];

/** Returns whether two headers give the same nodes, keys and opener for a channel, each from its own end. */
export function areTwoEnds(mine: AuditHeader, theirs: AuditHeader): boolean {
  const { channelId, chainHash, isOpener, localNodeId, remoteNodeId, local, remote } = theirs;
  return (
    encodeJson([mine.channelId, mine.chainHash, mine.isOpener, mine.localNodeId, mine.remoteNodeId]) ===
      encodeJson([channelId, chainHash, !isOpener, remoteNodeId, localNodeId]) &&
    encodeJson([keysOf(mine.local), keysOf(mine.remote)]) === encodeJson([keysOf(remote), keysOf(local)])
  );
}

export function ownershipOf({ header, facts }: SoundFile, peer: PeersFile | undefined): Ownership {
  const channel = negotiated(facts.snapshot.data);
  const { fundingPubkey } = negotiated(onSpentFunding(channel)).remote;
  const evidence = header.attestation
    ? signaturesOf("The peer's attestation of the channel's keys", header.attestation)
    : peer && signaturesOf("The header of the peer's file, with the channel's keys", peer.signatures);
  // A Runnel node keeps its funding key in a splice, so another key there would be the exporter's invention.
  if (evidence !== undefined && equals(fundingPubkey, header.remote.fundingPubkey)) {
    // A node that had copied its peer's basepoints could pass off its own commitment as the peer's.
    const keys = [...keysOf(header.local), ...keysOf(header.remote)].map(hexOf);
    return { keys: new Set(keys).size === keys.length ? 'all' : 'funding', evidence };
  }
  // A checkpoint can invent a splice that leads to another channel with the same peer, and show that one's announcement.
  const isTraced = facts.first === 0 || channel.formerFundings === undefined;
  const announced =
    isTraced && equals(fundingPubkey, channel.remote.fundingPubkey) ? announcedBy(header, facts) : undefined;
  return announced === undefined
    ? { keys: 'none', evidence: [] }
    : { keys: 'funding', evidence: signaturesOf("The peer's announcement of the channel", announced) };
}

const signaturesOf = (what: string, { node, funding }: HeaderSignatures): Evidence[] => [
  { kind: 'signature', label: `${what}, signed by its node key`, value: hexOf(node) },
  { kind: 'signature', label: 'The same, signed by its funding key', value: hexOf(funding) },
];

/** Returns the peer's two signatures of the announcement of the present funding output (BOLT 7). */
function announcedBy({ gossip, remoteNodeId }: AuditHeader, facts: SoundFile['facts']): HeaderSignatures | undefined {
  const announcement = gossip.announcement && decodeGossip(gossip.announcement);
  if (announcement !== undefined && isGossip(announcement, 'channel_announcement')) {
    const { message } = announcement;
    return equals(message.nodeId1, remoteNodeId)
      ? { node: message.nodeSignature1, funding: message.bitcoinSignature1 }
      : { node: message.nodeSignature2, funding: message.bitcoinSignature2 };
  }
  const channel = negotiated(facts.snapshot.data);
  const sent = channel.remoteAnnouncement;
  return sent === undefined || announcementViolation(channel, sent) !== undefined
    ? undefined
    : { node: sent.nodeSignature, funding: sent.bitcoinSignature };
}
