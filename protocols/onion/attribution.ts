/**
 * Attribution data is returned upstream when an HTLC is fulfilled or failed. Each hop adds its hold time, along with
 * HMACs over everything that the hop relays. The payer can then identify slow hops, and find out where a failure
 * message was corrupted (BOLT 4, "Returning Errors" and "Successful Payments").
 */
import { equalBytes } from '@noble/ciphers/utils.js';
import { hmacSha256 } from '../crypto/hash.ts';
import { wrapErrorPacket } from './error-packet.ts';
import { deriveKey, xorStream } from './keys.ts';

const MAX_HOPS = 20;
/** The size in bytes of a hold time, and of a truncated HMAC. */
const WORD = 4;
const HOLD_TIME_UNIT_MS = 100;

/**
 * Returns the byte offset of a row of HMACs. Attribution data starts with the hold times, and then has one row of HMACs
 * for each hop. Row 0 belongs to the hop that last updated the data, and has 20 HMACs. Each later row has one HMAC
 * fewer than the row before it.
 */
const rowAt = (row: number): number => WORD * (MAX_HOPS + row * MAX_HOPS - (row * (row - 1)) / 2);

export const ATTRIBUTION_LENGTH = rowAt(MAX_HOPS);

/** An error packet or a fulfillment payload has at most this many bytes (BOLT 4, "Returning Errors"). */
export const MAX_RETURN_LENGTH = 32_768;

const NO_PACKET = new Uint8Array();

/**
 * Returns what a hop sends upstream for an error packet: the obfuscated packet, and attribution data that covers it.
 * A longer packet is truncated first (BOLT 4, "Intermediate nodes"). Otherwise the previous hop would truncate it,
 * which would invalidate our HMACs.
 */
export function wrapFailure(
  sharedSecret: Uint8Array,
  heldMs: number | undefined,
  whole: Uint8Array,
  downstream?: Uint8Array,
): { reason: Uint8Array; attribution: Uint8Array } {
  const packet = whole.subarray(0, MAX_RETURN_LENGTH);
  const attribution = attribute(sharedSecret, heldMs, packet, downstream);
  return { reason: wrapErrorPacket(sharedSecret, packet), attribution };
}

/**
 * Returns what a hop sends upstream with a preimage. It treats the next hop's fulfillment payload exactly like an error
 * packet (BOLT 4, "Successful Payments").
 */
export function wrapFulfillment(
  sharedSecret: Uint8Array,
  heldMs: number | undefined,
  payload?: Uint8Array,
  downstream?: Uint8Array,
): { attribution: Uint8Array; fulfillmentPayload?: Uint8Array } {
  if (payload === undefined) return { attribution: attribute(sharedSecret, heldMs, NO_PACKET, downstream) };
  const { reason, attribution } = wrapFailure(sharedSecret, heldMs, payload, downstream);
  return { attribution, fulfillmentPayload: reason };
}

/**
 * Returns the attribution data that a hop sends upstream (BOLT 4, "Initialization of `attribution_data`",
 * "Transformation of `attribution_data`" and "Update of `attribution_data`").
 *
 * - `packet` is the error packet or fulfillment payload, if any, before this hop obfuscates it.
 * - `downstream` is the attribution data received from the next hop, if any.
 */
export function attribute(
  sharedSecret: Uint8Array,
  heldMs: number | undefined,
  packet: Uint8Array = NO_PACKET,
  downstream?: Uint8Array,
): Uint8Array {
  const data = new Uint8Array(ATTRIBUTION_LENGTH);
  if (downstream !== undefined) {
    data.set(downstream.subarray(0, rowAt(0) - WORD), WORD);
    for (let row = 1; row < MAX_HOPS; row++)
      data.set(downstream.subarray(rowAt(row - 1) + WORD, rowAt(row)), rowAt(row));
  }
  // A hold time of 0 means unknown, so a known hold time is reported as at least 1.
  if (heldMs !== undefined) new DataView(data.buffer).setUint32(0, Math.max(1, Math.floor(heldMs / HOLD_TIME_UNIT_MS)));
  const um = deriveKey('um', sharedSecret);
  const covered = coveredBytes(packet);
  for (let column = 0; column < MAX_HOPS; column++)
    data.set(hmacSha256(um, covered(data, column)).slice(0, WORD), rowAt(0) + column * WORD);
  xorStream(deriveKey('ammagext', sharedSecret), data);
  return data;
}

/**
 * Returns each hop's hold time in milliseconds, in route order (BOLT 4, "Origin node"). The last argument has the error
 * packet or the fulfillment payload as received. The final node's HMACs do not cover a fulfillment payload
 * (BOLT 4, "Successful Payments").
 *
 * The list stops before the first hop with an invalid HMAC. A hop's HMAC is invalid in any of these cases:
 * - the hop does not support attribution data
 * - the hop comes after the failing hop
 * - the hop or its predecessor altered the data
 */
export function readHoldTimes(
  sharedSecrets: readonly Uint8Array[],
  attribution: Uint8Array,
  { reason, fulfillmentPayload }: { reason?: Uint8Array; fulfillmentPayload?: Uint8Array | undefined } = {},
): number[] {
  const secrets = sharedSecrets.slice(0, MAX_HOPS);
  const heldMs: number[] = [];
  let data = attribution.slice();
  let received = reason ?? fulfillmentPayload ?? NO_PACKET;
  for (const [index, sharedSecret] of secrets.entries()) {
    xorStream(deriveKey('ammagext', sharedSecret), data);
    const isPayeeOfSuccess = reason === undefined && index === sharedSecrets.length - 1;
    received = isPayeeOfSuccess ? NO_PACKET : wrapErrorPacket(sharedSecret, received);
    const column = MAX_HOPS - secrets.length + index;
    const expected = hmacSha256(deriveKey('um', sharedSecret), coveredBytes(received)(data, column));
    const at = rowAt(0) + column * WORD;
    if (!equalBytes(expected.subarray(0, WORD), data.subarray(at, at + WORD))) break;
    heldMs.push(new DataView(data.buffer).getUint32(0) * HOLD_TIME_UNIT_MS);
    data = withoutFirstHop(data);
  }
  return heldMs;
}

/**
 * Returns a function that builds the input for one HMAC of the current hop. A hop does not know its position in the
 * route, so it computes 20 HMACs, one for each possible position. The HMAC at index `column` assumes that the route has
 * 20 − `column` hops left, including the current hop. The input consists of the error packet, the hold times of the
 * remaining hops, and one HMAC from each downstream hop.
 *
 * The returned function reuses one buffer, so each call overwrites the previous result.
 */
function coveredBytes(packet: Uint8Array): (data: Uint8Array, column: number) => Uint8Array {
  const buffer = new Uint8Array(packet.length + 2 * MAX_HOPS * WORD);
  buffer.set(packet);
  return (data, column) => {
    const hops = MAX_HOPS - column;
    buffer.set(data.subarray(0, hops * WORD), packet.length);
    let end = packet.length + hops * WORD;
    for (let row = 1; row < hops; row++) {
      const at = rowAt(row) + column * WORD;
      for (let byte = 0; byte < WORD; byte++) buffer[end++] = data[at + byte] ?? 0;
    }
    return buffer.subarray(0, end);
  };
}

/**
 * Removes the first hop's hold time and HMACs from attribution data, and moves the remaining hops' data forward. This
 * reverses the shift that `attribute` applies.
 *
 * We cannot restore the bytes that `attribute` discarded, so we fill them with zeros. The zeros are harmless on a route
 * of up to 20 hops, because none of the HMACs that we verify covers those bytes.
 */
function withoutFirstHop(data: Uint8Array): Uint8Array<ArrayBuffer> {
  const rest = new Uint8Array(ATTRIBUTION_LENGTH);
  rest.set(data.subarray(WORD, rowAt(0)));
  for (let row = 1; row < MAX_HOPS; row++) rest.set(data.subarray(rowAt(row), rowAt(row + 1)), rowAt(row - 1) + WORD);
  return rest;
}
