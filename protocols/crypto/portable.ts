import { libsecp256k1 } from './libsecp256k1.ts';
import { noble } from './noble.ts';
import type { Secp256k1 } from './secp256k1-api.ts';

/** This secp256k1 is for libraries that a page may load as a script, where no module can wait for WebAssembly. */
export const portable: Secp256k1 = libsecp256k1 ?? noble;
