/** The viewer's build puts this in place of `protocols/crypto/secp256k1.ts`: see vite.viewer.config.ts. */
import * as library from 'tiny-secp256k1';
import { fromLibrary } from '../../../../protocols/crypto/wasm.ts';

export { CryptoError } from '../../../../protocols/crypto/crypto-error.ts';

export const secp256k1 = fromLibrary(library);
