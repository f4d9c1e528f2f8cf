/**
 * Runnel uses secp256k1 through this interface. It has three implementations (libsecp256k1, its WebAssembly build, and
 * noble), which are tested against the same vectors.
 *
 * Secret keys and scalars are 32 bytes big-endian, public keys 33 bytes compressed, signatures 64 bytes compact (r ‖ s,
 * low-S, RFC 6979 nonce), message hashes 32 bytes. A malformed argument throws `CryptoError`. Only `verify` and
 * `verifySchnorr` return false for a malformed signature or key, since those come from peers.
 */
export interface Secp256k1 {
  readonly implementation: 'libsecp256k1' | 'libsecp256k1-wasm' | 'noble';
  isSecretKey(bytes: Uint8Array): boolean;
  isPublicKey(bytes: Uint8Array): boolean;
  publicKey(secretKey: Uint8Array): Uint8Array;
  sign(hash: Uint8Array, secretKey: Uint8Array): Uint8Array;
  verify(signature: Uint8Array, hash: Uint8Array, publicKey: Uint8Array): boolean;
  /** Returns 65 bytes: the compact signature and then the recovery id (0 to 3), as BOLT 11 wants it. */
  signRecoverable(hash: Uint8Array, secretKey: Uint8Array): Uint8Array;
  /** Returns the public key that made a 65-byte recoverable signature. Throws `CryptoError` if there is none. */
  recover(signature: Uint8Array, hash: Uint8Array): Uint8Array;
  /** Returns a signature of BIP 340, 64 bytes. Its auxiliary data is zero, so the same input gives the same bytes. */
  signSchnorr(hash: Uint8Array, secretKey: Uint8Array): Uint8Array;
  /** Verifies a BIP 340 signature. Only the x coordinate of the 33-byte key is used. */
  verifySchnorr(signature: Uint8Array, hash: Uint8Array, publicKey: Uint8Array): boolean;
  /** Returns the SHA256 of the compressed shared point, which is the ECDH of BOLT 4 and BOLT 8. */
  ecdh(publicKey: Uint8Array, secretKey: Uint8Array): Uint8Array;
  addPoints(points: readonly Uint8Array[]): Uint8Array;
  multiplyPoint(publicKey: Uint8Array, scalar: Uint8Array): Uint8Array;
  addScalars(a: Uint8Array, b: Uint8Array): Uint8Array;
  multiplyScalars(a: Uint8Array, b: Uint8Array): Uint8Array;
}
