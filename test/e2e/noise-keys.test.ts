import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

/** With a small heap, a key whose export can freeze the process does so within some 5,000 keys. */
const KEYS = 40_000;
const FROZEN_AFTER_MS = 120_000;

it('makes the keys of many handshakes while garbage is collected, and does not freeze', async () => {
  compilePrograms();
  const program = `
      import { noiseCrypto } from '${pathToFileURL(join(repo, 'dist/src/adapters/libp2p/noise-crypto.js')).href}';
      let made = 0;
      for (; made < ${KEYS}; made++) noiseCrypto.generateX25519KeyPair();
      console.log(made);`;
  const args = ['--max-semi-space-size=1', '--input-type=module', '--eval', program];
  const options = { timeout: FROZEN_AFTER_MS, killSignal: 'SIGKILL' } as const;
  expect((await promisify(execFile)(process.execPath, args, options)).stdout.trim()).toBe(String(KEYS));
});
