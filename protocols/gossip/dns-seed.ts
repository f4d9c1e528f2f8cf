import { bech32 } from '@scure/base';
import { secp256k1 } from '../crypto/secp256k1.ts';
import { hexOf } from '../hex.ts';
import type { NodeId } from '../units.ts';

/**
 * Returns the node that a virtual hostname of a DNS seed stands for, or undefined if it is none. Its first label is the
 * node id in bech32 (BOLT 10, "Reply Construction"). A resolver may change the case of a name.
 */
export function nodeOfHostname(hostname: string): NodeId | undefined {
  const [label = ''] = hostname.toLowerCase().split('.', 1);
  const decoded = bech32.decodeUnsafe(label);
  const key = decoded && decoded.prefix === 'ln' ? bech32.fromWordsUnsafe(decoded.words) : undefined;
  return key && key.length === 33 && secp256k1.isPublicKey(key) ? hexOf(key) : undefined;
}
