/** Creates onion messages, and peels one layer of a received onion message (BOLT 4, "The `onion_message` Message"). */
import { CryptoError } from '../crypto/secp256k1.ts';
import { WireError } from '../wire/errors.ts';
import type { MessageOf } from '../wire/messages.ts';
import type { RawRecord } from '../wire/tlv.ts';
import type { BlindedPath } from './blinded-path.ts';
import { unblind, type Ecdh } from './blinding.ts';
import { OnionError, OnionRouteError } from './errors.ts';
import { decodeMessagePayload, encodeMessagePayload, FIRST_CONTENT_TYPE } from './message-payload.ts';
import { createOnion, PACKET_LENGTH, PACKET_OVERHEAD, peelOnion } from './sphinx.ts';

export type OnionMessage = MessageOf<'onion_message'>;

/**
 * The packet size for messages that do not fit into a payment-sized onion. Using only two sizes makes messages harder
 * to tell apart.
 */
export const LARGE_PACKET_LENGTH = 32_834;

const NO_ASSOCIATED_DATA = new Uint8Array();

/**
 * Creates the onion message to send to the first hop of `path`. The smaller of the two packet sizes is used if the
 * payloads fit. `sessionKey` must be a fresh random secret key. Throws `OnionRouteError` if the payloads are too big
 * even for the large packet.
 */
export function createOnionMessage(options: {
  readonly sessionKey: Uint8Array;
  readonly path: Pick<BlindedPath, 'firstPathKey' | 'hops'>;
  /** The TLV records to deliver to the final node. */
  readonly records: readonly RawRecord[];
  readonly replyPath?: BlindedPath | undefined;
}): OnionMessage {
  const { sessionKey, path, records, replyPath } = options;
  const hops = path.hops.map(({ blindedNodeId, encryptedData }, index) => ({
    nodeId: blindedNodeId,
    payload: encodeMessagePayload(
      index === path.hops.length - 1 ? { encryptedData, replyPath, records } : { encryptedData, records: [] },
    ),
  }));
  const inPacketOf = (packetLength: number): OnionMessage => {
    const { packet } = createOnion({ sessionKey, hops, associatedData: NO_ASSOCIATED_DATA, packetLength });
    return { type: 'onion_message', pathKey: path.firstPathKey, onionMessagePacket: packet };
  };
  try {
    return inPacketOf(PACKET_LENGTH);
  } catch (error) {
    if (!(error instanceof OnionRouteError) || error.code !== 'onion_too_large') throw error;
    return inPacketOf(LARGE_PACKET_LENGTH);
  }
}

/** A message that we should forward. The next peer is given by its node id or by a short channel id. */
export interface Onward {
  readonly kind: 'onward';
  readonly to: Uint8Array | bigint;
  readonly message: OnionMessage;
}

/** An onion message for which we are the final node. */
export interface Arrival {
  readonly kind: 'arrival';
  readonly pathId: Uint8Array | undefined;
  readonly replyPath: BlindedPath | undefined;
  readonly content: RawRecord | undefined;
}

/**
 * Peels an onion message of any size. Returns the message to forward or deliver. Returns undefined if BOLT 4 requires
 * us to ignore the message.
 */
export function peelOnionMessage(message: OnionMessage, ecdh: Ecdh): Onward | Arrival | undefined {
  if (message.onionMessagePacket.length <= PACKET_OVERHEAD) return undefined;
  try {
    return peel(message, ecdh);
  } catch (error) {
    if (error instanceof OnionError || error instanceof WireError || error instanceof CryptoError) return undefined;
    throw error;
  }
}

function peel({ pathKey, onionMessagePacket: packet }: OnionMessage, ecdh: Ecdh): Onward | Arrival | undefined {
  const unblinding = unblind(pathKey, ecdh);
  const { payload, next } = peelOnion(packet, NO_ASSOCIATED_DATA, unblinding.onionEcdh, packet.length);
  const { encryptedData, replyPath, records } = decodeMessagePayload(payload);
  const data = unblinding.decrypt(encryptedData);
  // Ignore the message if `allowed_features` has any bit set. BOLT 9 defines no features for blinded paths, so every
  // such bit is an unknown feature.
  if (data === undefined || data.allowedFeatures?.some((byte) => byte !== 0) === true) return undefined;
  const to = data.nextNodeId ?? data.shortChannelId;
  if (next === undefined) {
    // We are the onion's last hop. If our encrypted data still names a next hop, the sender has truncated a blinded
    // path, and we must ignore the message.
    //
    // Our data as a forwarding hop has no path id, so without this check we would mistake the message for one sent
    // directly to our node id. By replying, we would reveal that we are part of the blinded path
    // (BOLT 4, "Route Blinding").
    if (to !== undefined) return undefined;
    const [content, another] = records.filter(({ type }) => type >= FIRST_CONTENT_TYPE);
    return another === undefined ? { kind: 'arrival', pathId: data.pathId, replyPath, content } : undefined;
  }
  if (to === undefined || data.pathId !== undefined || replyPath !== undefined || records.length > 0) return undefined;
  const message = { type: 'onion_message', pathKey: unblinding.nextPathKey(data), onionMessagePacket: next } as const;
  return { kind: 'onward', to, message };
}
