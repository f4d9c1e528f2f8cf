/**
 * Checks a block's transactions against its header. bitcoinjs-lib can do so too, but serializes each transaction twice
 * and hashes in JavaScript, which stalls the node for each full block. Here the block's own bytes are hashed natively.
 */
import type { Block, Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { hash256 } from '../../protocols/crypto/hash.ts';

/** BIP 144 puts a marker and a flag after a transaction's version, and the witnesses before its lock time. */
const [VERSION_BYTES, MARKER_BYTES, LOCK_TIME_BYTES] = [4, 2, 4];
/** BIP 141 takes this for the coinbase's wtxid. */
const COINBASE_WTXID = new Uint8Array(32);

/** Tells whether the header commits to the block's transactions and witnesses. `block` must be parsed from `raw`. */
export function hasItsRoots(block: Block, raw: Uint8Array): boolean {
  const { transactions = [], merkleRoot, witnessCommit } = block;
  // Numbers with needless bytes would shift the transactions from where they are looked for.
  if (raw.length !== block.byteLength()) return false;
  const txids: Uint8Array[] = [];
  const wtxids: Uint8Array[] = [];
  let offset = transactions.reduce((start, each) => start - each.byteLength(), raw.length);
  for (const transaction of transactions) {
    const bytes = raw.subarray(offset, (offset += transaction.byteLength()));
    const txid = hash256(withoutWitnesses(transaction, bytes));
    txids.push(txid);
    wtxids.push(wtxids.length === 0 ? COINBASE_WTXID : transaction.hasWitnesses() ? hash256(bytes) : txid);
  }
  const root = rootOf(txids);
  if (root === undefined || merkleRoot === undefined || !equals(root, merkleRoot)) return false;
  if (witnessCommit === undefined) return !block.hasWitness();
  const [witnessRoot, reserved] = [rootOf(wtxids), transactions[0]?.ins[0]?.witness[0]];
  return witnessRoot !== undefined && reserved !== undefined && equals(hashPair(witnessRoot, reserved), witnessCommit);
}

function withoutWitnesses(transaction: Transaction, bytes: Uint8Array): Uint8Array {
  if (!transaction.hasWitnesses()) return bytes;
  const witnessesAt = transaction.byteLength(false) + MARKER_BYTES - LOCK_TIME_BYTES;
  return Buffer.concat([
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

const hashPair = (left: Uint8Array, right: Uint8Array): Uint8Array => hash256(Buffer.concat([left, right]));
