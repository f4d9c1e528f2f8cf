import { secp256k1 } from './secp256k1.ts';

/** Returns a random secret key. Of 2^128 random values of 32 bytes, about one is not a valid key. */
export function randomSecretKey(randomBytes: (size: number) => Uint8Array): Uint8Array {
  for (;;) {
    const bytes = randomBytes(32);
    if (secp256k1.isSecretKey(bytes)) return bytes;
  }
}
