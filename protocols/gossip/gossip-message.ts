import { hash256 } from '../crypto/hash.ts';
import { secp256k1 } from '../crypto/secp256k1.ts';
import { decodeMessage, encodeMessage, MESSAGE_TYPE_NUMBERS, type Message, type MessageOf } from '../wire/messages.ts';
import { GossipError } from './errors.ts';
import { lowerSignatures } from './low-s.ts';

/** Nodes pass on these messages of BOLT 7. The origin signs each of them. */
export type GossipName = 'channel_announcement' | 'node_announcement' | 'channel_update';

/**
 * A gossip message keeps the bytes in which it came, since those are stored and passed on. Its signatures are in their
 * lower form.
 */
export interface GossipOf<N extends GossipName> {
  readonly raw: Uint8Array;
  readonly message: MessageOf<N>;
}

export type Gossip = { [N in GossipName]: GossipOf<N> }[GossipName];

/** Signs a 32-byte hash. The signature is 64 bytes, compact. */
export type Sign = (hash: Uint8Array) => Uint8Array;

/** A claim says that a field holds the signature (64 bytes, compact) of a 32-byte hash by a compressed key. */
export interface SignatureClaim {
  readonly field: string;
  readonly signature: Uint8Array;
  readonly hash: Uint8Array;
  readonly key: Uint8Array;
}

/** The signatures come first, after the two bytes of the type. The hash covers everything behind them. */
const SIGNED_FROM: Readonly<Record<GossipName, number>> = {
  channel_announcement: 2 + 4 * 64,
  node_announcement: 2 + 64,
  channel_update: 2 + 64,
};

const SIGNED_FROM_OF_TYPE = new Map(
  (Object.keys(SIGNED_FROM) as GossipName[]).map((name) => [MESSAGE_TYPE_NUMBERS[name], SIGNED_FROM[name]]),
);
const typeOf = (bytes: Uint8Array): number => ((bytes[0] ?? 0) << 8) | (bytes[1] ?? 0);

/**
 * Returns whether the bytes begin with the type of a message that nodes pass on. The rest of the bytes does not matter.
 */
export function isBroadcast(bytes: Uint8Array): boolean {
  return SIGNED_FROM_OF_TYPE.has(typeOf(bytes));
}

/** Reads a gossip message. Throws `WireError`, or `GossipError` for a message that is not broadcast. */
export function decodeGossip(bytes: Uint8Array): Gossip {
  const raw = bytes.slice();
  lowerSignatures(raw.subarray(2, SIGNED_FROM_OF_TYPE.get(typeOf(raw)) ?? 2));
  const message = decodeMessage(raw);
  if (!isGossipMessage(message)) {
    throw new GossipError('gossip_not_broadcast', `expected a gossip message, got ${message.type}`, {
      messageType: message.type,
    });
  }
  return { raw, message } as Gossip;
}

/** Narrows a gossip message to one of the three kinds. */
export function isGossip<N extends GossipName>(gossip: Gossip, name: N): gossip is Extract<Gossip, GossipOf<N>> {
  return gossip.message.type === name;
}

/** Returns a message of our own with its bytes. */
export function encodeGossip<N extends GossipName>(message: MessageOf<N>): GossipOf<N> {
  return { raw: encodeMessage(message as Message), message };
}

/**
 * Returns the double SHA256 of everything after the signatures, including fields that later versions may have appended
 * (BOLT 7, "The `channel_announcement` Message").
 */
export function signedHash(gossip: Gossip): Uint8Array {
  return hash256(gossip.raw.subarray(SIGNED_FROM[gossip.message.type]));
}

/** Throws `GossipError` with the name of the field if one of the claims is wrong. */
export function requireSignatures(claims: readonly SignatureClaim[]): void {
  for (const { field, signature, hash, key } of claims) {
    if (secp256k1.verify(signature, hash, key)) continue;
    throw new GossipError('gossip_bad_signature', `expected ${field} to be a valid signature, but it is not`, {
      field,
    });
  }
}

function isGossipMessage(message: Message): message is MessageOf<GossipName> {
  return Object.hasOwn(SIGNED_FROM, message.type);
}
