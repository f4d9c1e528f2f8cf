import { equalBytes } from '@noble/ciphers/utils.js';
import { concat } from 'uint8arrays/concat';
import { hmacSha256, sha256 } from '../crypto/hash.ts';
import { CryptoError, secp256k1 } from '../crypto/secp256k1.ts';
import { bigsize } from '../wire/bigsize.ts';
import { encode } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { Reader } from '../wire/reader.ts';
import { OnionError, OnionRouteError } from './errors.ts';
import type { BadOnionFailure } from './failures.ts';
import { blindingFactor, deriveKey, shareSecrets, xorStream } from './keys.ts';

/**
 * The size of a payment onion: a version byte, the ephemeral public key, the hop payloads and an HMAC
 * (BOLT 4, "Packet Structure").
 */
export const PACKET_LENGTH = 1366;

const VERSION = 0;
const HEADER_LENGTH = 34;
const HMAC_LENGTH = 32;
/** The number of bytes in a packet that are not available for hop payloads. */
export const PACKET_OVERHEAD = HEADER_LENGTH + HMAC_LENGTH;
const FINAL_HMAC = new Uint8Array(HMAC_LENGTH);

/** One hop of a route. `payload` is the output of `encodePayload`, and has no length prefix. */
export interface OnionHop {
  readonly nodeId: Uint8Array;
  readonly payload: Uint8Array;
}

/** The result of peeling one layer of an onion. */
export interface PeeledOnion {
  /**
   * The hop's payload without its length prefix. If the length prefix is invalid, the payload is empty. Decoding an
   * empty payload fails, which makes the caller reject the HTLC.
   */
  readonly payload: Uint8Array;
  /** The packet to send to the next hop. Absent if we are the final node. */
  readonly next?: Uint8Array;
  /** The secret shared with the sender, used to create and wrap error packets. */
  readonly sharedSecret: Uint8Array;
}

/**
 * Builds the onion packet for a route (BOLT 4, "Packet Construction"). Also returns the secret shared with each hop, in
 * route order. The caller needs these secrets to decrypt error packets.
 *
 * - `sessionKey` must be a fresh random secret key.
 * - `associatedData` must be the same at every hop. For a payment, it is the payment hash.
 * - `packetLength` differs from the default only for onion messages.
 *
 * Throws `OnionRouteError` if `hops` is empty, if a payload is shorter than two bytes, or if the payloads do not fit
 * into the packet. Throws `CryptoError` for an invalid key.
 */
export function createOnion(options: {
  readonly sessionKey: Uint8Array;
  readonly hops: readonly OnionHop[];
  readonly associatedData: Uint8Array;
  readonly packetLength?: number;
}): { packet: Uint8Array; sharedSecrets: Uint8Array[] } {
  const { sessionKey, hops, associatedData, packetLength = PACKET_LENGTH } = options;
  const payloadsLength = packetLength - PACKET_OVERHEAD;
  const frames = frameHops(hops, payloadsLength);
  const sharedSecrets = shareSecrets(sessionKey, hops);
  const layers = frames.map((frame, index) => {
    const sharedSecret = sharedSecrets[index] ?? new Uint8Array();
    return { frame, rho: deriveKey('rho', sharedSecret), mu: deriveKey('mu', sharedSecret) };
  });
  const filler = makeFiller(layers.slice(0, -1), payloadsLength);

  const payloads = new Uint8Array(payloadsLength);
  xorStream(deriveKey('pad', sessionKey), payloads);
  let hmac: Uint8Array = FINAL_HMAC;
  for (const [fromLast, { frame, rho, mu }] of layers.reverse().entries()) {
    payloads.copyWithin(frame.length + HMAC_LENGTH, 0);
    payloads.set(frame);
    payloads.set(hmac, frame.length);
    xorStream(rho, payloads);
    if (fromLast === 0) payloads.set(filler, payloadsLength - filler.length);
    hmac = hmacSha256(mu, concat([payloads, associatedData]));
  }
  const packet = concat([Uint8Array.of(VERSION), secp256k1.publicKey(sessionKey), payloads, hmac], packetLength);
  return { packet, sharedSecrets };
}

/**
 * Returns our payload and the packet for the next hop (BOLT 4, "Onion Decryption"). The caller must detect replays: see
 * `onionReplayKey`.
 *
 * `ecdh` computes a shared secret from our node key. It is a callback because only the signer has that key.
 *
 * Throws `OnionError` in these cases:
 * - the version is not 0, or the packet has the wrong length
 * - the ephemeral key is invalid
 * - the HMAC does not match, because a hop altered the packet or the associated data
 */
export function peelOnion(
  packet: Uint8Array,
  associatedData: Uint8Array,
  ecdh: (publicKey: Uint8Array) => Uint8Array,
  packetLength = PACKET_LENGTH,
): PeeledOnion {
  const payloadsLength = packetLength - PACKET_OVERHEAD;
  if (packet[0] !== VERSION || packet.length !== packetLength) {
    const message = `expected version 0 in ${packetLength} bytes, got version ${packet[0]} in ${packet.length} bytes`;
    throw refuse(packet, 'invalid_onion_version', message);
  }
  const publicKey = packet.slice(1, HEADER_LENGTH);
  const sharedSecret = secretOf(packet, () => ecdh(publicKey));
  const payloads = packet.subarray(HEADER_LENGTH, HEADER_LENGTH + payloadsLength);
  const hmac = hmacSha256(deriveKey('mu', sharedSecret), concat([payloads, associatedData]));
  if (!equalBytes(hmac, packet.subarray(HEADER_LENGTH + payloadsLength))) {
    throw refuse(packet, 'invalid_onion_hmac', `expected the onion's HMAC to match its payloads and associated data`);
  }

  const unwrapped = new Uint8Array(2 * payloadsLength);
  unwrapped.set(payloads);
  xorStream(deriveKey('rho', sharedSecret), unwrapped);
  const frame = readFrame(unwrapped.subarray(0, payloadsLength));
  // `frame` is undefined if our payload has an invalid length prefix. The valid HMAC proves that the sender wrote that
  // prefix and knows the shared secret, so we can respond with a normal error packet. To do so, we return an empty
  // payload instead of throwing. The caller cannot decode the empty payload, and fails the HTLC with an error packet.
  if (frame === undefined) return { payload: new Uint8Array(), sharedSecret };
  if (equalBytes(frame.nextHmac, FINAL_HMAC)) return { payload: frame.payload, sharedSecret };

  const nextPublicKey = secp256k1.multiplyPoint(publicKey, blindingFactor(publicKey, sharedSecret));
  const nextPayloads = unwrapped.subarray(frame.length, frame.length + payloadsLength);
  const next = concat([Uint8Array.of(VERSION), nextPublicKey, nextPayloads, frame.nextHmac], packetLength);
  return { payload: frame.payload, next, sharedSecret };
}

/**
 * Returns the shared secret for an onion. We rely on `ecdh` to reject an invalid ephemeral key, because a separate
 * check would decompress the key a second time.
 */
function secretOf(packet: Uint8Array, ecdh: () => Uint8Array): Uint8Array {
  try {
    return ecdh();
  } catch (error) {
    if (!(error instanceof CryptoError) || error.code !== 'invalid_public_key') throw error;
    throw refuse(packet, 'invalid_onion_key', `expected the onion's ephemeral key to be a point on the curve`);
  }
}

/**
 * Prefixes each payload with its length. Throws `OnionRouteError` if the payloads and their HMACs do not fit into one
 * packet.
 */
function frameHops(hops: readonly OnionHop[], payloadsLength: number): Uint8Array[] {
  if (hops.length === 0) throw new OnionRouteError('onion_no_hops', 'expected at least one hop, got none');
  const frames = hops.map(({ payload }, index) => {
    // The lengths 0 and 1 are reserved (BOLT 4, "Packet Structure").
    if (payload.length < 2) {
      const message = `expected a payload of at least 2 bytes for hop ${index}, got ${payload.length}`;
      throw new OnionRouteError('onion_bad_payload', message, { hopIndex: index, length: payload.length });
    }
    return concat([encode(bigsize, BigInt(payload.length)), payload]);
  });
  const length = frames.reduce((sum, frame) => sum + frame.length + HMAC_LENGTH, 0);
  if (length > payloadsLength) {
    const message = `expected the payloads of ${hops.length} hops to fit into ${payloadsLength} bytes, got ${length}`;
    throw new OnionRouteError('onion_too_large', message, { length, limit: payloadsLength });
  }
  return frames;
}

/**
 * Returns the filler (BOLT 4, "Filler Generation"): the obfuscated padding that the intermediate hops will append. The
 * final hop's HMAC covers this padding, so the sender has to compute the padding in advance.
 */
function makeFiller(
  forwarders: readonly { readonly frame: Uint8Array; readonly rho: Uint8Array }[],
  payloadsLength: number,
): Uint8Array {
  let filler: Uint8Array = new Uint8Array();
  for (const { frame, rho } of forwarders) {
    const shift = frame.length + HMAC_LENGTH;
    // Simulate what the hop will do: append zeros to the payloads, and decrypt the result. This extends the filler by
    // `shift` bytes.
    const extended = new Uint8Array(payloadsLength + shift);
    extended.set(filler, payloadsLength - filler.length);
    xorStream(rho, extended);
    filler = extended.slice(payloadsLength - filler.length);
  }
  return filler;
}

/**
 * Reads the first frame of `payloads`: a length prefix, a payload and the next hop's HMAC. Returns undefined if the
 * length prefix is invalid, in which case BOLT 4 requires us to fail the HTLC.
 */
function readFrame(payloads: Uint8Array): { payload: Uint8Array; nextHmac: Uint8Array; length: number } | undefined {
  const reader = new Reader(payloads);
  try {
    const length = bigsize.read(reader);
    if (length < 2n || length > BigInt(reader.remaining)) return undefined;
    const payload = reader.bytes(Number(length));
    const nextHmac = reader.bytes(HMAC_LENGTH);
    return { payload, nextHmac, length: payloads.length - reader.remaining };
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}

function refuse(packet: Uint8Array, type: BadOnionFailure['type'], message: string): OnionError {
  return new OnionError({ type, sha256OfOnion: sha256(packet) }, message);
}
