import { concat, fromString } from 'uint8arrays';
import { hmacSha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import type { KeyTree } from './derivation.ts';
import type { OfferKey, OfferSigner } from './signer-api.ts';

/**
 * Returns the signer for BOLT 12. The key derivation below must never change, because published offers and payer proofs
 * depend on the derived keys.
 */
export function offerSigner({ nodeKey, offerSecret }: Pick<KeyTree, 'nodeKey' | 'offerSecret'>): OfferSigner {
  const secretOf = (key: OfferKey): Uint8Array =>
    key === 'node' ? nodeKey : hmacSha256(offerSecret, concat([fromString(`${key.role} `, 'ascii'), key.metadata]));
  return {
    publicKey: (key) => secp256k1.publicKey(secretOf(key)),
    sign: (hash, key) => secp256k1.signSchnorr(hash, secretOf(key)),
  };
}
