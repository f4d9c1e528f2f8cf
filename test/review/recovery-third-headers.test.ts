/** Made by a model. Flips one bit in the file of a light node's headers, and opens that file as the daemon does. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, it, onTestFinished } from 'vitest';
import { readHeader, type Header } from '../../protocols/bitcoin/header.ts';
import { bytesOf } from '../../protocols/hex.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { Dialer } from '../../src/adapters/tcp/dialer.ts';
import { HeaderStore } from '../../src/bitcoin/light/header-store.ts';
import { BITCOIN_NETWORKS } from '../../src/bitcoin/light/networks.ts';
import { lightChainMigrations } from '../../src/bitcoin/light/schema.ts';
import type { Config } from '../../src/daemon/config/config.ts';
import { LIGHT_CHAIN_FILE } from '../../src/daemon/data-files.ts';
import { connectLightChain } from '../../src/daemon/light-connection.ts';

const [TIP_HEIGHT, FLIPPED_HEIGHT] = [100, 50];

/** Stores a chain, and returns the hash of the header that is to be damaged. */
function storeChain(path: string): string {
  const database = openDatabase({ path });
  database.migrate('light-chain', lightChainMigrations);
  const store = new HeaderStore(database, BITCOIN_NETWORKS.regtest);
  const headers: Header[] = [];
  for (let { hash } = store.tip; headers.length < TIP_HEIGHT; hash = headers.at(-1)!.hash) {
    const bytes = new Uint8Array(80);
    bytes.set(bytesOf(hash).toReversed(), 4);
    headers.push(readHeader(bytes));
  }
  store.replaceAbove(0, headers);
  database.close();
  return headers[FLIPPED_HEIGHT - 1]!.hash;
}

// A row has its height, six bytes that give the types of its columns, its hash and its bytes.
it.each([
  ['hash (control)', 10],
  ['bytes (control)', 64 + 40],
  ['height', -7],
])("corrects and reports a flipped bit in a header's %s", (_, offset) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'runnel-headers-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const path = join(dataDir, LIGHT_CHAIN_FILE);
  const hash = storeChain(path);
  const file = readFileSync(path);
  const start = Buffer.concat([Uint8Array.of(FLIPPED_HEIGHT, 6, 0, 0x81, 0x0d, 0x81, 0x2c), Buffer.from(hash)]);
  expect(file.includes(start)).toBe(true);
  file[file.indexOf(start) + 7 + offset]! ^= 1;
  writeFileSync(path, file);

  // The chain dials nobody before `ready`.
  const config = { network: 'regtest', dataDir, chain: { peers: [] } } as unknown as Config;
  const connection = connectLightChain(config, pino({ level: 'silent' }), () => undefined, new Dialer());
  const isReported = connection.chain.light?.hadDamagedHeaders;
  connection.close();
  const database = openDatabase({ path });
  const tip = database.get<{ height: number }>('SELECT max(height) AS height FROM headers');
  database.close();
  expect({ height: tip?.height, isReported }).toEqual({ height: TIP_HEIGHT, isReported: true });
});
