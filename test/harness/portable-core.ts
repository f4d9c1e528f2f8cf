/** What `test/unit/node/portable.test.ts` bundles: a node's core, and the functions that have two implementations. */
export { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
export { seedFromMnemonic } from '../../src/bitcoin/keys/mnemonic.ts';
export { packEntries, unpackEntries } from '../../src/lightning/channels/journal-packing.ts';
export { nodeApi } from '../../src/features/all/node.ts';
export { createNode } from '../../src/features/all/node.ts';
