/**
 * Runnel's interface to secp256k1. There are three implementations: libsecp256k1, its WebAssembly build, and noble. All
 * three are tested against the same vectors.
 *
 * - Secret keys and scalars are 32 bytes, big-endian.
 * - Public keys are 33 bytes, compressed.
 * - Signatures are 64 bytes, in compact form (r ‖ s), with a low S and an RFC 6979 nonce.
 * - Message hashes are 32 bytes.
 *
 * A malformed argument causes a `CryptoError`. As an exception, `verify` and `verifySchnorr` return false for a
 * malformed signature or key, because peers supply these arguments.
 */
export interface Secp256k1 {
  readonly implementation: 'libsecp256k1' | 'libsecp256k1-wasm' | 'noble';
  isSecretKey(bytes: Uint8Array): boolean;
  isPublicKey(bytes: Uint8Array): boolean;
  publicKey(secretKey: Uint8Array): Uint8Array;
  sign(hash: Uint8Array, secretKey: Uint8Array): Uint8Array;
  verify(signature: Uint8Array, hash: Uint8Array, publicKey: Uint8Array): boolean;
  /** Returns a 65-byte signature in the BOLT 11 format: the compact signature, followed by the recovery id (0 to 3). */
  signRecoverable(hash: Uint8Array, secretKey: Uint8Array): Uint8Array;
  /** Recovers the signer's public key from a 65-byte signature. Throws `CryptoError` if no key can be recovered. */
  recover(signature: Uint8Array, hash: Uint8Array): Uint8Array;
  /** Returns a 64-byte BIP 340 signature. We set the auxiliary randomness to zero, so signing is deterministic. */
  signSchnorr(hash: Uint8Array, secretKey: Uint8Array): Uint8Array;
  /** Verifies a BIP 340 signature. Only the x coordinate of the 33-byte key is used. */
  verifySchnorr(signature: Uint8Array, hash: Uint8Array, publicKey: Uint8Array): boolean;
  /** Performs ECDH as defined in BOLT 4 and BOLT 8: the result is the SHA-256 of the compressed shared point. */
  ecdh(publicKey: Uint8Array, secretKey: Uint8Array): Uint8Array;
  addPoints(points: readonly Uint8Array[]): Uint8Array;
  multiplyPoint(publicKey: Uint8Array, scalar: Uint8Array): Uint8Array;
  addScalars(a: Uint8Array, b: Uint8Array): Uint8Array;
  multiplyScalars(a: Uint8Array, b: Uint8Array): Uint8Array;
}
