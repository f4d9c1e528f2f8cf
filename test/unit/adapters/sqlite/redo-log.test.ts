/** Opens what a killed node of commit 9122e808 has left: a database that lacks its last changes, and its redo log. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { readSeedFile } from '../../../../src/adapters/files/seed-file.ts';
import { openNodeDatabase } from '../../../../src/adapters/sqlite/node-database.ts';
import { readLatest } from '../../../../src/adapters/sqlite/read-latest.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { seedFromMnemonic } from '../../../../src/bitcoin/keys/mnemonic.ts';
import { createSigner } from '../../../../src/bitcoin/keys/signer.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import type { Database } from '../../../../src/common/storage/database.ts';
import { checkChannels } from '../../../../src/lightning/channels/channel-check.ts';
import { ChannelStore } from '../../../../src/lightning/channels/channel-store.ts';
import { UnverifiedStore } from '../../../../src/lightning/channels/unverified-store.ts';

function unpacked(): { folder: string; path: string } {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-redo-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  execFileSync('tar', [
    '-xzf',
    fileURLToPath(new URL('../../../released/9122e808-killed.tar.gz', import.meta.url)),
    '-C',
    folder,
  ]);
  return { folder, path: join(folder, 'runnel.db') };
}

const numInvoices = (database: Database) =>
  database.get<{ count: number }>('SELECT count(*) AS count FROM invoices')!.count;

it('replays the log, removes it, and has the channels confirmed by their peers', () => {
  const { folder, path } = unpacked();
  const file = openDatabase({ path, readonly: true });
  const [without, whole] = [numInvoices(file), readLatest(path, numInvoices)];
  file.close();
  const { database } = openNodeDatabase(path, 1_024);
  onTestFinished(() => database.close());
  expect(whole).toBe(without + 1);
  expect([numInvoices(database), existsSync(`${path}-redo`)]).toEqual([whole, false]);
  expect([...new UnverifiedStore(database).all().values()]).toEqual(['unconfirmed']);
  const signer = createSigner(seedFromMnemonic(readSeedFile(folder)), 'regtest');
  expect(atOnce(checkChannels(new ChannelStore(database), signer))).toEqual([]);
});

it.each([
  ['missing', (log: string) => rmSync(log)],
  ['cut short', (log: string) => truncateSync(log, 4_096)],
])('refuses the database if its log is %s', (how, damage) => {
  const { path } = unpacked();
  damage(`${path}-redo`);
  expect(() => openNodeDatabase(path, 1_024)).toThrow(new RegExp(`is ${how} .*never put an older copy`));
});
