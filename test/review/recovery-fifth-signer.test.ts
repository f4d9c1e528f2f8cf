/** Made by a model. Puts an old `signer.db` back after `signer init`, which signer.md says the signer refuses. */
// @module-tag long
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, it, onTestFinished } from 'vitest';
import { PAIRING_FILE } from '../../src/daemon/data-files.ts';
import { SIGNER_DATABASE_FILE } from '../../src/daemon/signer/files.ts';
import { makeSigner } from '../../src/daemon/signer/make-signer.ts';
import { runSigner } from '../../src/daemon/signer/run-signer.ts';
import { checkSignerSettings, SETTINGS_FILE } from '../../src/daemon/signer/settings.ts';
import { descriptorOf } from '../../src/devnet/testing/simulated/validating-signer.ts';

const mnemonic = `${'abandon '.repeat(23)}art`;

/** Returns a signer that has lost its files, and a backup of them from before its last commits. */
async function lostSigner() {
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
  for (let count = 0; count < 2; count++) await startAndStop();
  const paths = [SETTINGS_FILE, 'seed', SIGNER_DATABASE_FILE, PAIRING_FILE].map((name) => join(folder, name));
  const backup = paths.map((path) => [path, readFileSync(path)] as const);
  await startAndStop();
  const log = join(folder, `${SIGNER_DATABASE_FILE}-wal`);
  const clear = (): void => {
    for (const path of [...paths, log, join(folder, `${SIGNER_DATABASE_FILE}-shm`)]) rmSync(path, { force: true });
  };
  clear();
  const startFromBackup = (): Promise<void> => {
    clear();
    for (const [path, bytes] of backup) writeFileSync(path, bytes);
    return startAndStop();
  };
  const init = () => makeSigner({ folder, settings, mnemonic, restored: { backup: undefined } });
  return { folder, log, init, startFromBackup };
}

it('refuses an old signer.db (control)', async () => {
  const { startFromBackup } = await lostSigner();
  await expect(startFromBackup()).rejects.toThrow('earlier copy');
});

it('refuses an old signer.db after an init that has failed', async () => {
  const { folder, log, init, startFromBackup } = await lostSigner();
  // A signer that was killed leaves its log, which `expectNoSigner` does not ask the owner to clear away.
  writeFileSync(log, 'frames');
  expect(init).toThrow('its log');
  expect.soft(existsSync(join(folder, 'last-commit')), 'last-commit is still there').toBe(true);
  await expect(startFromBackup()).rejects.toMatchObject({ code: 'storage_damaged' });
});

it("refuses the lost signer's old signer.db after a restore into its folder", async () => {
  const { init, startFromBackup } = await lostSigner();
  init();
  await expect(startFromBackup()).rejects.toMatchObject({ code: 'storage_damaged' });
});
