import { expect, it } from 'vitest';
import { logCrypto } from '../../../src/daemon/crypto-notice.ts';
import { noteLog } from '../../harness/node/node-parts.ts';

it.each([
  ['libsecp256k1', /by libsecp256k1$/],
  ['libsecp256k1-wasm', new RegExp(`WebAssembly.*${process.arch}`)],
  ['noble', new RegExp(`JavaScript.*${process.arch}`)],
] as const)('the log names the implementation of secp256k1: %s', (implementation, line) => {
  const { logger, lines } = noteLog();
  logCrypto(logger, { implementation });
  expect(lines).toEqual([expect.stringMatching(line)]);
});
