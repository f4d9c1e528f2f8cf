/**
 * Attribution data goes back with the end of an HTLC. Each hop adds how long it held the HTLC, and signs all that it
 * passes on. So the payer learns who was slow, and where a failure was garbled (BOLT 4, "Returning Errors" and "Hold
 * times for successful payments").
 */
import { equalBytes } from '@noble/ciphers/utils.js';
import { hmacSha256 } from '../crypto/hash.ts';
import { wrapErrorPacket } from './error-packet.ts';
import { deriveKey, xorStream } from './keys.ts';

const MAX_HOPS = 20;
/** A hold time has this many bytes, and so has a truncated HMAC. */
const WORD = 4;
const HOLD_TIME_UNIT_MS = 100;

/**
 * The hold times come first, and then a row of HMACs for each hop. The hop that had the data last has row 0, with 20
 * HMACs. Each further row has one less.
 */
const rowAt = (row: number): number => WORD * (MAX_HOPS + row * MAX_HOPS - (row * (row - 1)) / 2);

export const ATTRIBUTION_LENGTH = rowAt(MAX_HOPS);

const NO_PACKET = new Uint8Array();

/**
 * Returns the attribution data that a hop sends upstream (BOLT 4, "Initialization of `attribution_data`",
 * "Transformation of `attribution_data`" and "Update of `attribution_data`"). `packet` is the error packet before this
 * hop obfuscates it; a success has none. `downstream` is the data of the next hop, if that sent any.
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
  // A hold time of 0 says that the hop does not know it, so a known one is at least 1.
  if (heldMs !== undefined) new DataView(data.buffer).setUint32(0, Math.max(1, Math.floor(heldMs / HOLD_TIME_UNIT_MS)));
  const um = deriveKey('um', sharedSecret);
  const covered = coveredBytes(packet);
  for (let column = 0; column < MAX_HOPS; column++)
    data.set(hmacSha256(um, covered(data, column)).subarray(0, WORD), rowAt(0) + column * WORD);
  xorStream(deriveKey('ammagext', sharedSecret), data);
  return data;
}

/**
 * Returns how long each hop held the HTLC, in milliseconds and in the order of the route (BOLT 4, "Origin node"). The
 * list ends before the first hop whose HMAC is wrong: that hop lacks the feature, lies behind the one that failed, or
 * the data was changed by it or the hop before it. `packet` is the error packet as it arrived; a success has none.
 */
export function readHoldTimes(
  sharedSecrets: readonly Uint8Array[],
  attribution: Uint8Array,
  packet: Uint8Array = NO_PACKET,
): number[] {
  const secrets = sharedSecrets.slice(0, MAX_HOPS);
  const heldMs: number[] = [];
  let data = attribution.slice();
  let received = packet;
  for (const [index, sharedSecret] of secrets.entries()) {
    xorStream(deriveKey('ammagext', sharedSecret), data);
    received = wrapErrorPacket(sharedSecret, received);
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
 * Returns a function that gives what the HMAC in a column of row 0 covers: the packet, and the hold times and HMACs of
 * the hops that follow if the route has 20 − column hops from here on. Its results share one buffer.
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

/** Undoes the shift of `attribute`. What the shift dropped is zeros, and no HMAC of a route of 20 hops covers it. */
function withoutFirstHop(data: Uint8Array): Uint8Array<ArrayBuffer> {
  const rest = new Uint8Array(ATTRIBUTION_LENGTH);
  rest.set(data.subarray(WORD, rowAt(0)));
  for (let row = 1; row < MAX_HOPS; row++) rest.set(data.subarray(rowAt(row), rowAt(row + 1)), rowAt(row - 1) + WORD);
  return rest;
}
