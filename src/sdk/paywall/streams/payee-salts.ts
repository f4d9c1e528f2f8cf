import { equalBytes } from '@noble/ciphers/utils.js';
import { concat } from 'uint8arrays/concat';
import { hmacSha256 } from '../../../../protocols/crypto/hash.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';

const CHANCE_BYTES = 8;
const PROOF_BYTES = 8;
const LABEL = new TextEncoder().encode('payee salt');

/**
 * Makes the salt from which the payee's key of one stream channel derives. Half of it proves that this paywall made it.
 * So a channel pays only one paywall of a node: with two, each would serve for the same money.
 */
export function makePayeeSalt(rootKey: Uint8Array, randomBytes: RandomBytes): Uint8Array {
  const chance = randomBytes(CHANCE_BYTES);
  return concat([chance, proofOf(rootKey, chance)]);
}

export const isPayeeSaltOf = (rootKey: Uint8Array, salt: Uint8Array): boolean =>
  equalBytes(salt.subarray(CHANCE_BYTES), proofOf(rootKey, salt.subarray(0, CHANCE_BYTES)));

const proofOf = (rootKey: Uint8Array, chance: Uint8Array): Uint8Array =>
  hmacSha256(rootKey, concat([LABEL, chance])).subarray(0, PROOF_BYTES);
