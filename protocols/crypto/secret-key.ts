import { secp256k1 } from './secp256k1.ts';

/** Returns a random secret key. A random 32-byte value is an invalid key with a probability of about 2^-128. */
export function randomSecretKey(randomBytes: (size: number) => Uint8Array): Uint8Array {
  for (;;) {
    const bytes = randomBytes(32);
    if (secp256k1.isSecretKey(bytes)) return bytes;
  }
}
