import { checked } from './checked.ts';
import type { Secp256k1 } from './secp256k1-api.ts';

/**
 * Builds a `Secp256k1` from the native bindings of the `secp256k1` package. That package is built without the BIP 340
 * module, so the first Schnorr signature calls `loadSchnorr` for another implementation.
 */
export function fromBindings(bindings: typeof import('secp256k1'), loadSchnorr: () => Secp256k1): Secp256k1 {
  let schnorr: Secp256k1 | undefined;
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
    signSchnorr: (hash, secretKey) => (schnorr ??= loadSchnorr()).signSchnorr(hash, secretKey),
    verifySchnorr: (signature, hash, publicKey) =>
      (schnorr ??= loadSchnorr()).verifySchnorr(signature, hash, publicKey),
    ecdh: (publicKey, secretKey) => bindings.ecdh(publicKey, secretKey),
    addPoints: (points) => bindings.publicKeyCombine([...points]),
    multiplyPoint: (publicKey, scalar) => bindings.publicKeyTweakMul(publicKey, scalar),
    // These two bindings modify their first argument in place, so we pass them a copy.
    addScalars: (a, b) => bindings.privateKeyTweakAdd(Uint8Array.from(a), b),
    multiplyScalars: (a, b) => bindings.privateKeyTweakMul(Uint8Array.from(a), b),
  });
}
