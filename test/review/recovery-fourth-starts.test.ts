/** Made by a model. Starts a validating signer and a light node's chain on their files, as the daemons do. */
// @module-tag long
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, it, onTestFinished } from 'vitest';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { Dialer } from '../../src/adapters/tcp/dialer.ts';
import { ChecksummedDatabase } from '../../src/common/storage/row-checksums/checksummed-database.ts';
import type { Config } from '../../src/daemon/config/config.ts';
import { LIGHT_CHAIN_FILE, PAIRING_FILE } from '../../src/daemon/data-files.ts';
import { connectLightChain } from '../../src/daemon/light-connection.ts';
import { SIGNER_DATABASE_FILE } from '../../src/daemon/signer/files.ts';
import { makeSigner } from '../../src/daemon/signer/make-signer.ts';
import { runSigner } from '../../src/daemon/signer/run-signer.ts';
import { checkSignerSettings, SETTINGS_FILE } from '../../src/daemon/signer/settings.ts';
import { descriptorOf } from '../../src/devnet/testing/simulated/validating-signer.ts';
import { SIGNER_CHECKSUMS } from '../../src/features/signer/schema.ts';

const mnemonic = `${'abandon '.repeat(23)}art`;

async function newSigner() {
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
  makeSigner({ folder, settings, mnemonic });
  const startAndStop = (): Promise<void> => {
    const stop = new AbortController();
    const run = runSigner({ folder, settings, mnemonic, logger: pino({ level: 'silent' }), signal: stop.signal });
    stop.abort();
    return run;
  };
  await startAndStop();
  return { folder, settings, startAndStop };
}

it.each([
  ['without its `last-commit` (control)', ['last-commit']],
  ['with its `last-commit`', []],
])('starts a signer that is restored into the folder of a lost one, %s', async (_, alsoRemoved) => {
  const { folder, settings, startAndStop } = await newSigner();
  // These are the files that `signer init` asks the owner to clear away.
  for (const name of [SETTINGS_FILE, 'seed', SIGNER_DATABASE_FILE, PAIRING_FILE, ...alsoRemoved])
    rmSync(join(folder, name));
  makeSigner({ folder, settings, mnemonic, restored: { backup: undefined } });
  await expect(startAndStop()).resolves.toBeUndefined();
});

/** Flips one bit of the table's root page number in `sqlite_schema`, so that it names the root of an empty table. */
function flipRootPage(path: string, table: string): void {
  const database = openDatabase({ path, readonly: true });
  const roots = database.all<{ name: string; page: number }>(
    "SELECT name, rootpage AS page FROM sqlite_schema WHERE type = 'table' AND rootpage < 128",
  );
  const isWithoutRowid = (name: string): boolean =>
    database.get('SELECT 1 FROM pragma_table_list(?) WHERE wr', name) !== undefined;
  const root = roots.find(({ name }) => name === table)!.page;
  const other = roots.find(
    ({ name, page }) =>
      Number.isInteger(Math.log2(page ^ root)) &&
      isWithoutRowid(name) === isWithoutRowid(table) &&
      database.get(`SELECT 1 FROM ${name}`) === undefined,
  )!;
  database.close();
  const [bytes, names] = [readFileSync(path), Buffer.from(`table${table}${table}`)];
  const row = Buffer.concat([names, Uint8Array.of(root)]);
  for (let at = bytes.indexOf(row); at >= 0; at = bytes.indexOf(row, at + 1)) bytes[at + names.length] = other.page;
  writeFileSync(path, bytes);
  expect(() => openDatabase({ path })).toThrow('2nd reference to page');
}

it('does not start a signer without its daily usage after a bit of a root page number has flipped', async () => {
  const { folder, startAndStop } = await newSigner();
  const path = join(folder, SIGNER_DATABASE_FILE);
  const database = new ChecksummedDatabase(openDatabase({ path }), SIGNER_CHECKSUMS);
  database.run("INSERT INTO signer_usage VALUES ('payments', ?, 1000000)", 2 ** 31);
  database.close();
  flipRootPage(path, 'signer_usage');

  const usageAfterStart = (): object[] => {
    const file = openDatabase({ path, readonly: true });
    onTestFinished(() => file.close());
    return file.all('SELECT amount_msat FROM signer_usage');
  };
  const outcome = await startAndStop().then(usageAfterStart, (error: { code: string }) => error.code);
  expect(outcome).toBeOneOf(['storage_damaged', [{ amount_msat: 1_000_000n }]]);
});

it('does not start a signer whose file has a page that no table uses, since a table may lack its rows', async () => {
  const { folder, startAndStop } = await newSigner();
  const path = join(folder, SIGNER_DATABASE_FILE);
  const file = readFileSync(path);
  // The file's header has the size of a page at offset 16, and the number of pages at 28.
  const bytes = Buffer.concat([file, Buffer.alloc(file.readUInt16BE(16))]);
  bytes.writeUInt32BE(file.readUInt32BE(28) + 1, 28);
  writeFileSync(path, bytes);
  await expect(startAndStop()).rejects.toThrow('never used');
  expect(readFileSync(path).equals(bytes)).toBe(true);
});

it('starts a light node after a bit of a root page number has flipped in `chain.db`', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'runnel-headers-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  // The chain dials nobody before `ready`.
  const config = { network: 'regtest', dataDir, chain: { peers: [] } } as unknown as Config;
  const start = () => connectLightChain(config, pino({ level: 'silent' }), () => undefined, new Dialer()).close();
  start();
  flipRootPage(join(dataDir, LIGHT_CHAIN_FILE), 'migrations');
  expect(start).not.toThrow();
});
