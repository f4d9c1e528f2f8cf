import { fromString } from 'uint8arrays/from-string';
import { toString } from 'uint8arrays/to-string';
import { NodeBuffer } from './platform.ts';
import type { DisplayTxid, Txid } from './units.ts';

/** Only a Buffer can be written as hex, and making one takes longer than that. This one holds even an onion. */
const scratch = NodeBuffer?.alloc(2_048);

/** Returns bytes as lower-case hex, in their order. */
export function hexOf(bytes: Uint8Array): string {
  if (scratch === undefined || bytes.length > scratch.length)
    return NodeBuffer?.from(bytes).toString('hex') ?? toString(bytes, 'base16');
  scratch.set(bytes);
  return scratch.toString('hex', 0, bytes.length);
}

/** Returns the bytes of lower-case hex. Throws for anything else. */
export function bytesOf(hex: string): Uint8Array {
  // Node.js stops without an error at the first character that is no digit.
  if (NodeBuffer === undefined || hex.length % 2 === 1 || /[^\da-f]/.test(hex)) return fromString(hex, 'base16');
  return new Uint8Array(NodeBuffer.from(hex, 'hex'));
}

/** Returns the hash of a block or a transaction as people and bitcoind write it: its bytes in reverse, in hex. */
export const displayHash = (hash: Uint8Array): string => hexOf(Uint8Array.from(hash).reverse());

export const displayTxid: (txid: Txid) => DisplayTxid = displayHash;

export const txidOf = (displayed: DisplayTxid): Txid => bytesOf(displayed).reverse();
