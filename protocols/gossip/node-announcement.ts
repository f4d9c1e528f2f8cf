import { harmless } from '../harmless-text.ts';
import { WireError } from '../wire/errors.ts';
import type { MessageOf } from '../wire/messages.ts';
import { encodeAddresses } from './addresses.ts';
import { encodeGossip, signedHash, type GossipOf, type Sign, type SignatureClaim } from './gossip-message.ts';
import type { NodeAddress } from './node-address.ts';

const aliasDecoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** A node announces this about itself. */
export interface NodeDescription {
  readonly nodeId: Uint8Array;
  /** The timestamp is in seconds since 1970. It must be greater than in every earlier announcement of the node. */
  readonly timestamp: number;
  readonly features: Uint8Array;
  /** The alias has at most 32 bytes of UTF-8. */
  readonly alias: string;
  /** The three bytes are red, green and blue. */
  readonly rgbColor: Uint8Array;
  readonly addresses: readonly NodeAddress[];
}

/** Makes and signs an announcement. Throws `WireError` for an alias or an address that it cannot carry. */
export function signNodeAnnouncement(node: NodeDescription, signWithNodeKey: Sign): GossipOf<'node_announcement'> {
  const unsigned: MessageOf<'node_announcement'> = {
    type: 'node_announcement',
    signature: new Uint8Array(64),
    features: node.features,
    timestamp: node.timestamp,
    nodeId: node.nodeId,
    rgbColor: node.rgbColor,
    alias: encodeAlias(node.alias),
    addresses: encodeAddresses(node.addresses),
  };
  const signature = signWithNodeKey(signedHash(encodeGossip<'node_announcement'>(unsigned)));
  return encodeGossip<'node_announcement'>({ ...unsigned, signature });
}

/** The node itself signs its announcement (BOLT 7, "The `node_announcement` Message"). */
export function nodeAnnouncementClaims(gossip: GossipOf<'node_announcement'>): SignatureClaim[] {
  const { signature, nodeId } = gossip.message;
  return [{ field: 'signature', signature, hash: signedHash(gossip), key: nodeId }];
}

/** Writes an alias as 32 bytes of UTF-8, filled up with zeros. Throws `WireError` for a longer one. */
export function encodeAlias(alias: string): Uint8Array {
  const bytes = new TextEncoder().encode(alias);
  if (bytes.length > 32) {
    throw new WireError('wire_too_long', `expected an alias of at most 32 bytes, got ${bytes.length}`);
  }
  const padded = new Uint8Array(32);
  padded.set(bytes);
  return padded;
}

/**
 * Returns an alias that is safe to show. Its origin may have put anything there, so invalid UTF-8 and unprintable
 * characters (control characters, changes of writing direction) are replaced by U+FFFD.
 */
export function decodeAlias(alias: Uint8Array): string {
  let end = alias.length;
  while (end > 0 && alias[end - 1] === 0) end--;
  const text = aliasDecoder.decode(alias.subarray(0, end));
  return harmless(text).replace(/[\p{Co}\p{Cn}]/gu, '\ufffd');
}
