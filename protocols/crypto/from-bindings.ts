import { checked } from './checked.ts';
import { noble } from './noble.ts';
import type { Secp256k1 } from './secp256k1-api.ts';

/** Builds a `Secp256k1` from the native bindings of the `secp256k1` package. */
export function fromBindings(bindings: typeof import('secp256k1')): Secp256k1 {
  return checked('libsecp256k1', {
    isSecretKey: (bytes) => bindings.privateKeyVerify(bytes),
    isPublicKey: (bytes) => bindings.publicKeyVerify(bytes),
    publicKey: (secretKey) => bindings.publicKeyCreate(secretKey),
    signWithRecoveryId(hash, secretKey) {
      const { signature, recid } = bindings.ecdsaSign(hash, secretKey);
      return { signature, recoveryId: recid };
    },
    verify: (signature, hash, publicKey) => bindings.ecdsaVerify(signature, hash, publicKey),
    recover: (signature, hash) => bindings.ecdsaRecover(signature.subarray(0, 64), Number(signature[64]), hash),
    // Use noble for Schnorr signatures, since the `secp256k1` package is built without the BIP 340 module.
    signSchnorr: noble.signSchnorr,
    verifySchnorr: noble.verifySchnorr,
    ecdh: (publicKey, secretKey) => bindings.ecdh(publicKey, secretKey),
    addPoints: (points) => bindings.publicKeyCombine([...points]),
    multiplyPoint: (publicKey, scalar) => bindings.publicKeyTweakMul(publicKey, scalar),
    // These two bindings modify their first argument in place, so we pass them a copy.
    addScalars: (a, b) => bindings.privateKeyTweakAdd(Uint8Array.from(a), b),
    multiplyScalars: (a, b) => bindings.privateKeyTweakMul(Uint8Array.from(a), b),
  });
}
