/** Derives the keys of a Taproot output that has no script path (BIP 86, "Address derivation"). */
import { crypto } from 'bitcoinjs-lib';
import { bytesOf } from '../hex.ts';
import { secp256k1 } from './secp256k1.ts';

/** The order of the curve, minus one. A multiplication by it negates a scalar. */
const MINUS_ONE = bytesOf('fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364140');

const tweakOf = (internalKey: Uint8Array): Uint8Array => crypto.taggedHash('TapTweak', internalKey.subarray(1));

/** BIP 341, `taproot_tweak_pubkey`. Both keys have 33 bytes. */
export const taprootOutputKey = (internalKey: Uint8Array): Uint8Array =>
  secp256k1.addPoints([Uint8Array.of(2, ...internalKey.subarray(1)), secp256k1.publicKey(tweakOf(internalKey))]);

/** Returns the secret of the output key (BIP 341, `taproot_tweak_seckey`). */
export function taprootSecretKey(internalSecret: Uint8Array): Uint8Array {
  const internalKey = secp256k1.publicKey(internalSecret);
  const even = internalKey[0] === 2 ? internalSecret : secp256k1.multiplyScalars(internalSecret, MINUS_ONE);
  return secp256k1.addScalars(even, tweakOf(internalKey));
}

/** Returns the `scriptpubkey` of a 33-byte output key. */
export const p2tr = (outputKey: Uint8Array): Uint8Array => Uint8Array.of(0x51, 32, ...outputKey.subarray(1));

export const isP2tr = (script: Uint8Array): boolean => script.length === 34 && script[0] === 0x51 && script[1] === 32;

/** Verifies the signature of a key path spend of the P2TR output `script` (BIP 341, "Script validation rules"). */
export const isKeyPathSignature = (signature: Uint8Array, sighash: Uint8Array, script: Uint8Array): boolean =>
  isP2tr(script) && secp256k1.verifySchnorr(signature, sighash, Uint8Array.of(2, ...script.subarray(2)));
