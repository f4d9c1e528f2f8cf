import { compare } from 'uint8arrays/compare';
import { concat } from 'uint8arrays/concat';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import type { Txid } from '../../../protocols/units.ts';

/**
 * Returns the channel id for a funding outpoint. The id is the txid in wire byte order, with `outputIndex` XORed into
 * the last two bytes (BOLT 2, "Definition of channel_id").
 */
export function channelIdOfFunding(txid: Txid, outputIndex: number): Uint8Array {
  const id = Uint8Array.from(txid);
  id[30] = (id[30] ?? 0) ^ (outputIndex >> 8);
  id[31] = (id[31] ?? 0) ^ (outputIndex & 0xff);
  return id;
}

/**
 * Returns the id of a dual-funded channel, derived from both revocation basepoints. If the accepter's basepoint is
 * omitted, returns the temporary id (BOLT 2, "channel_id, v2").
 */
export const channelIdOfBasepoints = (one: Uint8Array, other: Uint8Array = new Uint8Array(33)): Uint8Array =>
  sha256(concat([one, other].sort(compare)));
