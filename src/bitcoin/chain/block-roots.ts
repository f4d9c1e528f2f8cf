/**
 * Checks a block's transactions against its header. We hash the block's raw bytes with native code, before parsing any
 * transaction. The equivalent check in bitcoinjs-lib is slower: it parses the block first, serializes each transaction
 * twice and hashes in JavaScript.
 */
import { Transaction } from 'bitcoinjs-lib';
import { concat, equals } from 'uint8arrays';
import { BitcoinWireError } from '../../../protocols/bitcoin/fields.ts';
import { HEADER_BYTES } from '../../../protocols/bitcoin/header.ts';
import {
  LOCK_TIME_BYTES,
  MARKER_BYTES,
  TransactionScanner,
  VERSION_BYTES,
  type TransactionLayout,
} from '../../../protocols/bitcoin/transaction-layout.ts';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { witnessCommitmentOf } from './witness-commitment.ts';

const MERKLE_ROOT_AT = 36;
/** BIP 141 defines the coinbase's wtxid as all zeros. */
const COINBASE_WTXID = new Uint8Array(32);

/**
 * Returns the transactions of a block. Returns undefined if the block's header does not commit to these transactions
 * and their witnesses.
 */
export function provenTransactions(raw: Uint8Array): Transaction[] | undefined {
  const layouts = layoutsOf(raw);
  const [first, ...others] = layouts;
  const txids = layouts.map((layout) => hash256(withoutWitnesses(layout)));
  const root = rootOf(txids);
  if (first === undefined || root === undefined) return undefined;
  if (!equals(root, raw.subarray(MERKLE_ROOT_AT, MERKLE_ROOT_AT + root.length))) return undefined;
  // Check that the coinbase's witness has exactly one item (BIP 141, "Commitment structure"). None of the block's
  // hashes commits to the number of items, so the hash checks alone would not detect extra items.
  if (first.witnessesAt !== undefined && first.numWitnessItems !== 1) return undefined;
  const coinbase = Transaction.fromBuffer(first.bytes);
  // Check that the first transaction is a coinbase. An attacker could otherwise forge a block by passing off two
  // concatenated Merkle hashes as a 64-byte transaction. Such a fake transaction never parses as a coinbase.
  if (!coinbase.isCoinbase()) return undefined;
  const [commitment, reserved] = [witnessCommitmentOf(coinbase), coinbase.ins[0]?.witness[0]];
  // Some blocks from before segwit have a witness commitment, but no witnesses. We treat those like blocks without a
  // witness commitment, in which no transaction may have a witness.
  if (commitment === undefined || reserved === undefined) {
    if (layouts.some(({ witnessesAt }) => witnessesAt !== undefined)) return undefined;
  } else {
    const wtxids = others.map(({ bytes }) => hash256(bytes));
    const witnessRoot = rootOf([COINBASE_WTXID, ...wtxids]);
    if (witnessRoot === undefined || !equals(hashPair(witnessRoot, reserved), commitment)) return undefined;
  }
  return [coinbase, ...others.map(({ bytes }) => Transaction.fromBuffer(bytes))];
}

/** Locates the transactions within a raw block. Returns an empty list if the bytes are not a well-formed block. */
function layoutsOf(raw: Uint8Array): TransactionLayout[] {
  const scanner = new TransactionScanner(raw, HEADER_BYTES);
  const layouts: TransactionLayout[] = [];
  try {
    for (let count = scanner.count(); count > 0; count--) layouts.push(scanner.transaction());
  } catch (error) {
    if (error instanceof BitcoinWireError) return [];
    throw error;
  }
  return scanner.isAtEnd ? layouts : [];
}

function withoutWitnesses({ bytes, witnessesAt }: TransactionLayout): Uint8Array {
  if (witnessesAt === undefined) return bytes;
  return concat([
    bytes.subarray(0, VERSION_BYTES),
    bytes.subarray(VERSION_BYTES + MARKER_BYTES, witnessesAt),
    bytes.subarray(-LOCK_TIME_BYTES),
  ]);
}

/**
 * Returns the Merkle root, or undefined if the list is empty. Also returns undefined if two sibling hashes are equal.
 * Without that check, an attacker could duplicate the last transactions of a block without changing the root
 * (CVE-2012-2459).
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
