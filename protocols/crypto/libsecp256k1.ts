import { fromBindings } from './from-bindings.ts';
import type { Secp256k1 } from './secp256k1-api.ts';

/**
 * This is Bitcoin Core's own libsecp256k1, through the native half of the `secp256k1` package. It is undefined outside
 * Node.js, and where no prebuilt library fits the platform. `verify` refuses high-S signatures and `recover` accepts them.
 */
export const libsecp256k1: Secp256k1 | undefined = load();

/** Loads the library in a way that bundlers do not follow, so that a page gets none of it. */
function load(): Secp256k1 | undefined {
  try {
    const { createRequire } = process.getBuiltinModule('node:module');
    return fromBindings(createRequire(import.meta.url)('secp256k1/bindings.js') as typeof import('secp256k1'));
  } catch {
    return undefined;
  }
}
