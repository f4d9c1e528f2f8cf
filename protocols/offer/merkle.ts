/** A signature covers the root of a tree over a form's records (BOLT 12, "Signature Calculation"). */
import { compare } from 'uint8arrays/compare';
import { concat } from 'uint8arrays/concat';
import { fromString } from 'uint8arrays/from-string';
import { sha256 } from '../crypto/hash.ts';
import { bigsize } from '../wire/bigsize.ts';
import { encode } from '../wire/codec.ts';
import { rawTlvStream, type RawRecord } from '../wire/tlv.ts';
import { OfferError } from './errors.ts';
import { isIn, type TypeRanges } from './form.ts';

/** Records of these types are signatures, and are not in the tree. */
export const SIGNATURE_TYPES: TypeRanges = [[240n, 1000n]];

export const withoutSignatures = (records: readonly RawRecord[]): RawRecord[] =>
  records.filter(({ type }) => !isIn(SIGNATURE_TYPES, type));

/** Returns the hash function of BIP 340 for a tag. */
export function taggedHash(tag: Uint8Array): (message: Uint8Array) => Uint8Array {
  const hash = sha256(tag);
  return (message) => sha256(concat([hash, hash, message]));
}

const leafHash = taggedHash(fromString('LnLeaf'));
const branchHash = taggedHash(fromString('LnBranch'));

export const branch = (a: Uint8Array, b: Uint8Array): Uint8Array =>
  branchHash(concat(compare(a, b) < 0 ? [a, b] : [b, a]));

/** Returns the function that gives each type its nonce. Whoever lacks the first record cannot guess a hidden one. */
export function noncesOf([first]: readonly RawRecord[]): (type: bigint) => Uint8Array {
  if (first === undefined) throw new OfferError('bolt12_missing_field', 'There is no field to sign.');
  const hash = taggedHash(concat([fromString('LnNonce'), encode(rawTlvStream, [first])]));
  return (type) => hash(encode(bigsize, type));
}

/** Returns the node that stands for a record: its leaf, paired with its nonce. */
export const recordNode = (record: RawRecord, nonce: Uint8Array): Uint8Array =>
  branch(leafHash(encode(rawTlvStream, [record])), nonce);

/**
 * Joins one or more nodes to a root, depth first and from the left. The left side of each branch is the largest full
 * tree that leaves something for the right.
 */
export function foldTree<Node>(nodes: readonly Node[], join: (left: Node, right: Node) => Node): Node {
  if (nodes.length <= 1) return nodes[0] as Node;
  const half = 2 ** (31 - Math.clz32(nodes.length - 1));
  return join(foldTree(nodes.slice(0, half), join), foldTree(nodes.slice(half), join));
}

export function merkleRoot(records: readonly RawRecord[]): Uint8Array {
  const signed = withoutSignatures(records);
  const nonceOf = noncesOf(signed);
  const nodes = signed.map((record) => recordNode(record, nonceOf(record.type)));
  return foldTree(nodes, branch);
}
