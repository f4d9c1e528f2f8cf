import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { endRestore, restoreFlags, setDatabaseAside } from '../../../../src/devnet/cluster/lost-database.ts';

let dataDir: string;
const write = (file: string, text: string): void => writeFileSync(join(dataDir, file), text);

beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'runnel-lost-'));
  write('channel.backup', 'backup');
  write('runnel.db', 'first');
});
afterEach(() => rmSync(dataDir, { recursive: true }));

it('keeps each database that a lesson takes, with its log', () => {
  write('runnel.db-wal', 'log');
  setDatabaseAside(dataDir);
  write('runnel.db', 'second');
  setDatabaseAside(dataDir);
  const kept = readdirSync(dataDir)
    .filter((name) => name.startsWith('lost-database-'))
    .map((name) => readdirSync(join(dataDir, name)).map((file) => readFileSync(join(dataDir, name, file), 'utf8')));
  expect(kept.toSorted()).toEqual([['first', 'log'], ['second']]);
});

it('restores after a lesson until the node is up, and not for a database that somebody else has moved', () => {
  setDatabaseAside(dataDir);
  expect(restoreFlags(dataDir)).toEqual(['--restore-backup', join(dataDir, 'channel.backup')]);
  write('runnel.db', 'restored');
  expect(restoreFlags(dataDir)).toEqual([]);
  endRestore(dataDir);
  rmSync(join(dataDir, 'runnel.db'));
  expect(restoreFlags(dataDir)).toEqual([]);
});
