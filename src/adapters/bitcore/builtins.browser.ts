/** Gives bitcore-lib's interpreter what it uses of Node.js: `Buffer`, and the hashes of the opcodes. */
import { Buffer } from 'buffer';
import { ripemd160, sha1 } from '@noble/hashes/legacy.js';
import { sha256 } from '@noble/hashes/sha2.js';

const HASHES = { ripemd160, sha1, sha256 };

export { Buffer };

export const createHash = (name: keyof typeof HASHES) => ({
  update: (bytes: Uint8Array) => ({ digest: (): Buffer => Buffer.from(HASHES[name](bytes)) }),
});
