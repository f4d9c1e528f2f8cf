import { resolve } from 'node:path';
import type { Plugin } from 'esbuild';

const REFUSE = "const refuse = () => { throw new Error('the signer does not have this: see few-packages.ts'); };";

/** Each pattern matches imports in the signer's bundle, and gives the module that takes their place. */
const REPLACEMENTS: readonly (readonly [imports: RegExp, module: string])[] = [
  // @scure/base and @noble/hashes, which the signer has anyway, do the work of these.
  [/^bech32$/, "export { bech32, bech32m } from '@scure/base';"],
  [
    /^bs58check$/,
    "import { createBase58check } from '@scure/base'; import { sha256 } from '@noble/hashes/sha2.js';" +
      'export default createBase58check(sha256);',
  ],
  [/^@noble\/hashes\/(ripemd160|sha1)$/, "export { ripemd160, sha1 } from '@noble/hashes/legacy.js';"],
  [/^@noble\/hashes\/sha256$/, "export { sha256 } from '@noble/hashes/sha2.js';"],
  [
    /^multiformats\/basics$/,
    "import { hex } from '@scure/base'; export const bases = { base16: { prefix: '', " +
      'encoder: { encode: (bytes) => `f${hex.encode(bytes)}` }, decoder: { decode: hex.decode } } };',
  ],
  // The signer reads no PSBT, selects no UTXOs for a payment, and compresses with the zlib of Node.js.
  [/^\.\/psbt\.js$/, `${REFUSE} export { refuse as Psbt, refuse as toXOnly };`],
  [/^coinselect$/, `${REFUSE} export default refuse;`],
  [/^fflate\/browser$/, `${REFUSE} export { refuse as deflateSync, refuse as inflateSync };`],
  // `runnel signer init` has checked the words, and the signer's database refuses any other seed.
  [
    /^@scure\/bip39/,
    `${REFUSE} export const wordlist = [], validateMnemonic = () => true;` +
      'export { refuse as entropyToMnemonic, refuse as mnemonicToSeedSync };',
  ],
  // The native library reads noble's Schnorr functions when it loads, so only a call may throw. The WebAssembly build
  // borrows `multiplyScalars`, which a penalty needs for its revocation key.
  [
    /^\.\/noble\.js$/,
    `import { hex } from '@scure/base';
    const ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
    const scalar = (bytes) => BigInt('0x' + hex.encode(bytes));
    const multiplyScalars = (a, b) => hex.decode(((scalar(a) * scalar(b)) % ORDER).toString(16).padStart(64, '0'));
    const lacking = () => { throw new Error('the signer needs libsecp256k1, natively or as WebAssembly'); };
    export const noble = new Proxy({ multiplyScalars }, { get: (own, name) => own[name] ?? lacking });`,
  ],
];

/** Keeps the process that holds a signer's seed to at most 15 packages. */
export const fewPackages: Plugin = {
  name: 'few-packages',
  setup(bundler) {
    for (const [place, [filter, contents]] of REPLACEMENTS.entries()) {
      const namespace = `few-packages-${place}`;
      bundler.onResolve({ filter }, () => ({ path: 'replacement', namespace }));
      bundler.onLoad({ filter: /./, namespace }, () => ({ contents, resolveDir: resolve('.') }));
    }
  },
};
