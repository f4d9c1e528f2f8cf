import type { Block, Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
/**
 * Checks a block's transactions against its header. bitcoinjs-lib can do so too, but serializes each transaction twice
 * and hashes in JavaScript, which stalls the node for each full block. Here the block's own bytes are hashed natively.
 */
import { concat } from 'uint8arrays/concat';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { witnessCommitmentOf } from './witness-commitment.ts';

/** BIP 144 puts a marker and a flag after a transaction's version, and the witnesses before its lock time. */
const [VERSION_BYTES, MARKER_BYTES, LOCK_TIME_BYTES] = [4, 2, 4];
/** BIP 141 takes this for the coinbase's wtxid. */
const COINBASE_WTXID = new Uint8Array(32);

/** Tells whether the header commits to the block's transactions and witnesses. `block` must be parsed from `raw`. */
export function hasItsRoots(block: Block, raw: Uint8Array): boolean {
  const { transactions = [], merkleRoot } = block;
  const [coinbase] = transactions;
  let offset = transactions.reduce((start, each) => start - each.byteLength(), raw.length);
  // Numbers with needless bytes would make the library read other bytes than are hashed here. The hashes show that
  // everywhere but in the count of transactions and in the coinbase's witness.
  if (coinbase === undefined || raw.length !== block.byteLength()) return false;
  if (!equals(coinbase.toBuffer(), raw.subarray(offset, offset + coinbase.byteLength()))) return false;
  const txids: Uint8Array[] = [];
  const wtxids: Uint8Array[] = [];
  for (const transaction of transactions) {
    const bytes = raw.subarray(offset, (offset += transaction.byteLength()));
    const txid = hash256(withoutWitnesses(transaction, bytes));
    txids.push(txid);
    wtxids.push(wtxids.length === 0 ? COINBASE_WTXID : transaction.hasWitnesses() ? hash256(bytes) : txid);
  }
  const root = rootOf(txids);
  if (root === undefined || merkleRoot === undefined || !equals(root, merkleRoot)) return false;
  const [commitment, reserved] = [witnessCommitmentOf(coinbase), coinbase.ins[0]?.witness[0]];
  // Some blocks from before segwit have a commitment, and no witnesses.
  if (commitment === undefined || reserved === undefined) return !block.hasWitness();
  const witnessRoot = rootOf(wtxids);
  return witnessRoot !== undefined && equals(hashPair(witnessRoot, reserved), commitment);
}

function withoutWitnesses(transaction: Transaction, bytes: Uint8Array): Uint8Array {
  if (!transaction.hasWitnesses()) return bytes;
  const witnessesAt = transaction.byteLength(false) + MARKER_BYTES - LOCK_TIME_BYTES;
  return concat([
    bytes.subarray(0, VERSION_BYTES),
    bytes.subarray(VERSION_BYTES + MARKER_BYTES, witnessesAt),
    bytes.subarray(-LOCK_TIME_BYTES),
  ]);
}

/**
 * Returns the Merkle root, or undefined for no hashes. It is undefined too if the two of a pair are equal, since a list
 * that repeats its end has the root of the true one (CVE-2012-2459).
 */
function rootOf(hashes: readonly Uint8Array[]): Uint8Array | undefined {
  if (hashes.length <= 1) return hashes[0];
  const parents: Uint8Array[] = [];
  for (let index = 0; index < hashes.length; index += 2) {
    const [left, right] = [hashes[index] as Uint8Array, hashes[index + 1]];
    if (right !== undefined && equals(left, right)) return undefined;
    parents.push(hashPair(left, right ?? left));
  }
  return rootOf(parents);
}

const hashPair = (left: Uint8Array, right: Uint8Array): Uint8Array => hash256(concat([left, right]));
