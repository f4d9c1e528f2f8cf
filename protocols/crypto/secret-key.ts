import { secp256k1 } from './secp256k1.ts';

/**
 * Returns a random secret key. The loop practically never repeats, since 32 random bytes are an invalid key with a
 * probability of only about 2^-128.
 */
export function randomSecretKey(randomBytes: (size: number) => Uint8Array): Uint8Array {
  for (;;) {
    const bytes = randomBytes(32);
    if (secp256k1.isSecretKey(bytes)) return bytes;
  }
}
