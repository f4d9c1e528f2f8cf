/**
 * Gives libp2p the key checks that it has in the bundled programs. As a setup file it runs before each test file, so it
 * remembers that it has run.
 */
import { registerHooks } from 'node:module';

const REGISTERED = Symbol.for('runnel.loader');
const checks = JSON.stringify(new URL('../../../src/adapters/libp2p/patches/key-checks.ts', import.meta.url));

function load(url, context, nextLoad) {
  const loaded = nextLoad(url, context);
  if (!url.endsWith('/@libp2p/crypto/dist/src/keys/secp256k1/secp256k1.js')) return loaded;
  return { ...loaded, source: String(loaded.source).replace('"./utils.js"', checks) };
}

if (globalThis[REGISTERED] === undefined) {
  globalThis[REGISTERED] = true;
  registerHooks({ load });
}
