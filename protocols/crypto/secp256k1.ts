/**
 * Chooses the secp256k1 implementation. This module must not use top-level `await`, since a web page may load the
 * bundle as a plain script rather than as an ES module.
 */
import { fromBindings } from './from-bindings.ts';
import { noble } from './noble.ts';
import type { Secp256k1 } from './secp256k1-api.ts';
import { fromLibrary } from './wasm.ts';

export type { Secp256k1 } from './secp256k1-api.ts';
export { CryptoError, type CryptoErrorCode } from './crypto-error.ts';

/**
 * Loads a package at runtime, or returns undefined if that fails. Bundlers cannot trace this kind of import, so the
 * package stays out of browser bundles.
 */
function load<Package>(name: string, adapt: (loaded: Package) => Secp256k1): Secp256k1 | undefined {
  try {
    return adapt(process.getBuiltinModule('node:module').createRequire(import.meta.url)(name) as Package);
  } catch {
    return undefined;
  }
}

/**
 * Bitcoin Core's libsecp256k1, loaded through the native bindings of the `secp256k1` package. Undefined if we are not
 * running in Node.js, or if the package has no prebuilt library for this platform. `verify` rejects high-S signatures,
 * whereas `recover` accepts them.
 */
export const libsecp256k1: Secp256k1 | undefined = load(
  'secp256k1/bindings.js',
  (bindings: Parameters<typeof fromBindings>[0]) => fromBindings(bindings, () => loadWasm() ?? noble),
);

/**
 * Loads the WebAssembly build of libsecp256k1. Returns undefined if we are not running in Node.js, or if WebAssembly is
 * disabled.
 */
export const loadWasm = (): Secp256k1 | undefined => load('tiny-secp256k1', fromLibrary);

/**
 * The secp256k1 implementation that all of Runnel uses. We prefer the prebuilt native libsecp256k1, then its
 * WebAssembly build, and use noble as a last resort.
 *
 * All three implementations sign with plain RFC 6979 nonces (no low-R grinding). `verify` accepts only low-S
 * signatures, because BOLT 2 requires us to fail the channel if a signature violates Bitcoin's LOW-S standardness rule.
 */
export let secp256k1: Secp256k1 = libsecp256k1 ?? loadWasm() ?? noble;

/**
 * Switches from noble to the faster `tiny-secp256k1`. A web app can call this function if the app's own bundle includes
 * `tiny-secp256k1`. We do not bundle that package by default, because few bundlers can handle its WebAssembly.
 */
export function useBundledWasm(library: Parameters<typeof fromLibrary>[0]): void {
  if (secp256k1 === noble) secp256k1 = fromLibrary(library);
}
