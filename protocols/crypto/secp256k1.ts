/**
 * Chooses the secp256k1 implementation. There is no top-level await, since a web page may load the bundle as a plain
 * script.
 */
import { fromBindings } from './from-bindings.ts';
import { noble } from './noble.ts';
import type { Secp256k1 } from './secp256k1-api.ts';
import { fromLibrary } from './wasm.ts';

export type { Secp256k1 } from './secp256k1-api.ts';
export { CryptoError, type CryptoErrorCode } from './crypto-error.ts';

/** Loads a package in a way that bundlers cannot trace, to keep it out of browser bundles. */
function load<Package>(name: string, adapt: (loaded: Package) => Secp256k1): Secp256k1 | undefined {
  try {
    return adapt(process.getBuiltinModule('node:module').createRequire(import.meta.url)(name) as Package);
  } catch {
    return undefined;
  }
}

/**
 * This is Bitcoin Core's own libsecp256k1, through the native bindings of the `secp256k1` package. It is undefined
 * outside Node.js, and where no prebuilt library fits the platform. `verify` refuses high-S signatures and `recover`
 * accepts them.
 */
export const libsecp256k1: Secp256k1 | undefined = load('secp256k1/bindings.js', fromBindings);

/** Returns undefined outside Node.js, and where WebAssembly is not allowed. */
export const loadWasm = (): Secp256k1 | undefined => load('tiny-secp256k1', fromLibrary);

/**
 * All of Runnel uses this secp256k1. The first choice is the prebuilt native libsecp256k1. If that does not load, we
 * use its WebAssembly build, and noble as a last resort. All three sign with plain RFC 6979 nonces (no low-R grinding).
 * `verify` accepts only low-S signatures, since BOLT 2 fails a channel over a signature that breaks Bitcoin's LOW-S
 * standardness rule.
 */
export let secp256k1: Secp256k1 = libsecp256k1 ?? loadWasm() ?? noble;

/**
 * Switches from noble to `tiny-secp256k1`, for web apps that bundle it themselves. This is opt-in because few bundlers
 * can include its WebAssembly.
 */
export function useBundledWasm(library: Parameters<typeof fromLibrary>[0]): void {
  if (secp256k1 === noble) secp256k1 = fromLibrary(library);
}
