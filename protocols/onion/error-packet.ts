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

/** The failure message and its padding have this length together (BOLT 4, "Erring node"). */
const PADDED_LENGTH = 256;

/** The longest route has this many hops. Each packet is decrypted as many times (BOLT 4, "Origin node"). */
const MAX_HOPS = 27;

/** An error packet says this. `hopIndex` counts the route's hops from 0. */
export type ErrorPacketResult =
  | { readonly readable: true; readonly hopIndex: number; readonly failure: FailureMessage }
  | { readonly readable: false };

/**
 * Makes the error packet with which the node that shares this secret fails an HTLC (BOLT 4, "Erring node"). It is yet
 * to be wrapped, like a packet from downstream. Throws `WireError` for a value that its field does not allow.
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
 * Returns the `reason` that a forwarding node passes on upstream. Any bytes from downstream are accepted (BOLT 4,
 * "Intermediate nodes").
 */
export function wrapErrorPacket(sharedSecret: Uint8Array, packet: Uint8Array): Uint8Array {
  const wrapped = packet.slice();
  xorStream(deriveKey('ammag', sharedSecret), wrapped);
  return wrapped;
}

/**
 * Finds out which hop failed, and why (BOLT 4, "Origin node"). `sharedSecrets` are those of the packet that was sent,
 * in the order of the route. A packet is not readable if no hop of the route made it, or if a hop altered it. Then
 * nothing shows which hop was at fault.
 *
 * The packet is decrypted equally often for every route and every failing hop. Otherwise the time until the next
 * attempt would tell the failing hop how near it is.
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
 * Returns the failure message that a hop has signed for. It is empty, and so an unknown failure, if the hop made it
 * badly.
 */
function readMessage(content: Uint8Array): Uint8Array {
  try {
    return u16Bytes.read(new Reader(content));
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return new Uint8Array();
  }
}
