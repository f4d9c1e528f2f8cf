import { sha256 } from '@noble/hashes/sha2.js';
import { checked } from './checked.ts';
import { noble } from './noble.ts';
import type { Secp256k1 } from './secp256k1-api.ts';

type Library = typeof import('tiny-secp256k1');

/**
 * Builds a `Secp256k1` from the `tiny-secp256k1` package. That package is libsecp256k1 compiled to WebAssembly, and is
 * several times as fast as noble.
 */
export function fromLibrary(library: Library): Secp256k1 {
  const multiplyPoint = (publicKey: Uint8Array, scalar: Uint8Array): Uint8Array =>
    some(library.pointMultiply(publicKey, scalar, true));
  return checked('libsecp256k1-wasm', {
    isSecretKey: (bytes) => library.isPrivate(bytes),
    isPublicKey: (bytes) => library.isPointCompressed(bytes),
    publicKey: (secretKey) => some(library.pointFromScalar(secretKey, true)),
    signWithRecoveryId: (hash, secretKey) => library.signRecoverable(hash, secretKey),
    verify: (signature, hash, publicKey) => library.verify(hash, publicKey, signature, true),
    recover: (signature, hash) =>
      some(library.recover(hash, signature.subarray(0, 64), Number(signature[64]) as 0 | 1 | 2 | 3, true)),
    signSchnorr: (hash, secretKey) => library.signSchnorr(hash, secretKey, new Uint8Array(32)),
    verifySchnorr: (signature, hash, publicKey) => library.verifySchnorr(hash, publicKey.subarray(1), signature),
    ecdh: (publicKey, secretKey) => sha256(multiplyPoint(publicKey, secretKey)),
    addPoints: (points) => some(sumOf(points, library)),
    multiplyPoint,
    addScalars: (a, b) => some(library.privateAdd(a, b)),
    // `tiny-secp256k1` cannot multiply two scalars. We use noble instead, since this operation is fast even in
    // JavaScript.
    multiplyScalars: (a, b) => noble.multiplyScalars(a, b),
  });
}

/** Adds up points. `null` represents the point at infinity, which is allowed as an intermediate sum. */
function sumOf(points: readonly Uint8Array[], { isPointCompressed, pointAdd }: Library): Uint8Array | null {
  if (!points.every((point) => isPointCompressed(point))) throw new RangeError('a point is not on the curve');
  return points.reduce<Uint8Array | null>((sum, point) => (sum === null ? point : pointAdd(sum, point, true)), null);
}

function some(result: Uint8Array | null): Uint8Array {
  if (result === null) throw new RangeError('the result is infinity or zero');
  return result;
}
