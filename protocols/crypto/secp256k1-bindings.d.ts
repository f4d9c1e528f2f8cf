/**
 * Declares the module that exports the native bindings of the `secp256k1` package. Unlike the package's main entry
 * point, that module does not fall back to elliptic.js.
 */
declare module 'secp256k1/bindings.js' {
  import * as secp256k1 from 'secp256k1';
  export default secp256k1;
}
