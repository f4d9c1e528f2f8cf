import { equalBytes } from '@noble/ciphers/utils.js';
import { concat } from 'uint8arrays/concat';
import { hmacSha256 } from '../crypto/hash.ts';
import { u16Bytes } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { Reader } from '../wire/reader.ts';
import { Writer } from '../wire/writer.ts';
import { decodeFailure, encodeFailure, type FailureMessage } from './failures.ts';
import { deriveKey, xorStream } from './keys.ts';

const HMAC_LENGTH = 32;

/** The combined length of the failure message and its padding (BOLT 4, "Erring node"). */
const PADDED_LENGTH = 256;

/**
 * The maximum route length. Every error packet is decrypted this number of times, to avoid a timing leak
 * (BOLT 4, "Origin node").
 */
const MAX_HOPS = 27;

/** The result of decrypting an error packet. `hopIndex` is the failing hop's zero-based position in the route. */
export type ErrorPacketResult =
  | { readonly readable: true; readonly hopIndex: number; readonly failure: FailureMessage }
  | { readonly readable: false };

/**
 * Creates the error packet with which we fail an HTLC (BOLT 4, "Erring node"). The caller must still obfuscate the
 * packet with `wrapErrorPacket`. Throws `WireError` for an invalid field value.
 */
export function signFailure(sharedSecret: Uint8Array, failure: FailureMessage): Uint8Array {
  const message = encodeFailure(failure);
  const writer = new Writer();
  u16Bytes.write(writer, message);
  u16Bytes.write(writer, new Uint8Array(Math.max(0, PADDED_LENGTH - message.length)));
  const content = writer.finish();
  const hmac = hmacSha256(deriveKey('um', sharedSecret), content);
  return concat([hmac, content]);
}

/**
 * Adds this hop's layer of obfuscation to an error packet, and returns the `reason` to send upstream. `packet` is not
 * validated (BOLT 4, "Intermediate nodes").
 */
export function wrapErrorPacket(sharedSecret: Uint8Array, packet: Uint8Array): Uint8Array {
  const wrapped = packet.slice();
  xorStream(deriveKey('ammag', sharedSecret), wrapped);
  return wrapped;
}

/**
 * Finds out which hop failed, and why (BOLT 4, "Origin node"). `sharedSecrets` are the per-hop secrets of the onion
 * that we sent, in route order. The error packet is unreadable if it did not originate from a hop of the route, or if a
 * hop altered it. An unreadable packet does not show which hop was at fault.
 *
 * We always decrypt the packet the same number of times, regardless of the route and of which hop failed. Otherwise the
 * failing hop could infer its distance from the payer by measuring how soon we retry.
 */
export function readErrorPacket(sharedSecrets: readonly Uint8Array[], packet: Uint8Array): ErrorPacketResult {
  let result: ErrorPacketResult = { readable: false };
  let decrypted = packet;
  const dummySecret = new Uint8Array(32);
  for (let hopIndex = 0; hopIndex < Math.max(MAX_HOPS, sharedSecrets.length); hopIndex++) {
    const sharedSecret = sharedSecrets[hopIndex] ?? dummySecret;
    decrypted = wrapErrorPacket(sharedSecret, decrypted);
    const content = decrypted.subarray(HMAC_LENGTH);
    const hmac = hmacSha256(deriveKey('um', sharedSecret), content);
    const matches = equalBytes(hmac, decrypted.subarray(0, HMAC_LENGTH));
    if (matches && hopIndex < sharedSecrets.length && !result.readable) {
      result = { readable: true, hopIndex, failure: decodeFailure(readMessage(content)) };
    }
  }
  return result;
}

/**
 * Extracts the failure message from an authenticated error packet. A malformed packet yields empty bytes, which decode
 * as an unknown failure.
 */
function readMessage(content: Uint8Array): Uint8Array {
  try {
    return u16Bytes.read(new Reader(content));
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return new Uint8Array();
  }
}
