/** Made by a model. Flips one bit of the id that `signer.db` shares with `last-commit`. */
// @module-tag long
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, it, onTestFinished } from 'vitest';
import { readCommitFile } from '../../src/adapters/sqlite/commit-file.ts';
import { SIGNER_DATABASE_FILE } from '../../src/daemon/signer/files.ts';
import { makeSigner } from '../../src/daemon/signer/make-signer.ts';
import { runSigner } from '../../src/daemon/signer/run-signer.ts';
import { checkSignerSettings } from '../../src/daemon/signer/settings.ts';
import { descriptorOf } from '../../src/devnet/testing/simulated/validating-signer.ts';

const mnemonic = `${'abandon '.repeat(23)}art`;

it('starts from the newest signer.db if one bit of its id has flipped', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-signer-'));
  const bitcoind = createServer((_, response) => response.writeHead(503).end()).listen(0, '127.0.0.1');
  await once(bitcoind, 'listening');
  onTestFinished(() => {
    bitcoind.close();
    rmSync(folder, { recursive: true });
  });
  const rpcUrl = `http://127.0.0.1:${(bitcoind.address() as AddressInfo).port}`;
  const given = { network: 'regtest', descriptor: descriptorOf('owner'), rpcUrl, rpcUser: 'user', rpcPassword: 'test' };
  const settings = checkSignerSettings(given, folder, 'test');
  const startAndStop = (): Promise<void> => {
    const stop = new AbortController();
    const run = runSigner({ folder, settings, mnemonic, logger: pino({ level: 'silent' }), signal: stop.signal });
    stop.abort();
    return run;
  };
  makeSigner({ folder, settings, mnemonic });
  await startAndStop();
  const path = join(folder, SIGNER_DATABASE_FILE);
  const [bytes, id] = [readFileSync(path), readCommitFile(path)!.databaseId];
  // A page may also hold earlier forms of the row.
  for (let at = bytes.indexOf(id); at >= 0; at = bytes.indexOf(id, at + 1)) bytes[at]! ^= 1;
  writeFileSync(path, bytes);
  await expect(startAndStop()).resolves.toBeUndefined();
});
