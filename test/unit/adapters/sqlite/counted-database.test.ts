import { copyFileSync, linkSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { CommitFile, commitPathOf, readCommitFile } from '../../../../src/adapters/sqlite/commit-file.ts';
import { openNodeDatabase, takeDatabase } from '../../../../src/adapters/sqlite/node-database.ts';
import { dryRun, type Database } from '../../../../src/common/storage/database.ts';
import { lastCommitOf } from '../../../../src/common/storage/last-commit.ts';
import { UnverifiedStore } from '../../../../src/lightning/channels/unverified-store.ts';
import { codeOf, count, databaseCompliance, schema } from '../../../compliance/database.ts';

let path: string;
let failures: unknown[];
let opened: Database[];

beforeEach(() => {
  path = join(mkdtempSync(join(tmpdir(), 'runnel-counted-')), 'node.db');
  [failures, opened] = [[], []];
});
afterEach(() => {
  for (const database of opened) database.close();
  rmSync(join(path, '..'), { recursive: true });
});

function open() {
  const database = takeDatabase(openNodeDatabase(path, 1_024).database, 'id', (error) => void failures.push(error));
  opened.push(database);
  return database;
}

const add = (database: Database, id: number): unknown => database.run('INSERT INTO items (id) VALUES (?)', id);

describe('SQLite with numbered commits', () => databaseCompliance(open, open));

it('syncs each commit, and numbers only those that change something', () => {
  const database = open();
  database.migrate('items', schema);
  const before = readCommitFile(path)!.number;
  add(database, 1);
  database.transaction(() => count(database));
  database.run('DELETE FROM items WHERE id = 2');
  dryRun(database, () => add(database, 2));
  expect([readCommitFile(path)?.number, lastCommitOf(database)?.number]).toEqual([before + 1, before + 1]);
  expect(database.get('PRAGMA synchronous')).toEqual({ synchronous: 2 });
});

it('closes the gate if the number of a commit cannot be noted beside the database', () => {
  const database = open();
  database.migrate('items', schema);
  const note = vi.spyOn(CommitFile.prototype, 'note').mockImplementation(() => {
    throw new Error('no space');
  });
  onTestFinished(() => note.mockRestore());
  add(database, 1);
  expect([database.gate.isOpen, failures.length]).toEqual([false, 1]);
  expect(() => add(database, 2)).toThrow('no space');
});

it('closes the gate when the disk fails, writes nothing more, and notes no clean stop', async () => {
  const database = open();
  database.migrate('items', schema);
  database.get('PRAGMA max_page_count = 20');
  expect(codeOf(() => database.run('INSERT INTO items (bytes) VALUES (?)', new Uint8Array(100_000)))).toBe(
    'storage_full',
  );
  expect([failures.length, codeOf(() => add(database, 1))]).toEqual([1, 'storage_full']);
  await expect(database.gate.passed()).rejects.toMatchObject({ code: 'storage_failed' });
  database.close();
  const again = openNodeDatabase(path, 1_024).database;
  opened.push(again);
  expect(lastCommitOf(again)?.is_running).toBe(1);
});

it('neither refuses nor doubts a database whose first start could not write `last-commit`', () => {
  const { database } = openNodeDatabase(path, 1_024);
  database.execute('CREATE TABLE channels (id INTEGER) STRICT');
  // A folder in the place of the temporary file fails the write, as a full disk does.
  const obstacle = `${commitPathOf(path)}.new`;
  mkdirSync(obstacle);
  expect(() => takeDatabase(database, 'id', () => {})).toThrow(/last-commit/);
  database.close();
  rmSync(obstacle, { recursive: true });
  expect(new UnverifiedStore(open()).all().size).toBe(0);
});

describe('a start without the database', () => {
  /** Returns the path of an old copy of the database that it has removed. */
  function loseDatabase() {
    const first = open();
    first.execute('CREATE TABLE channels (id INTEGER) STRICT');
    first.close();
    copyFileSync(path, `${path}.old`);
    open().close();
    rmSync(path);
    return `${path}.old`;
  }

  it('leaves `last-commit` as it was, so that an old copy is still refused', () => {
    const old = loseDatabase();
    for (const _ of [1, 2]) open().close();
    copyFileSync(old, path);
    expect(open).toThrow('lacks its last changes');
  });

  it('takes `last-commit` over once it has restored a channel', () => {
    loseDatabase();
    const restored = open();
    restored.execute('CREATE TABLE channels (id INTEGER) STRICT; INSERT INTO channels VALUES (1)');
    restored.close();
    expect(new UnverifiedStore(open()).all().size).toBe(0);
  });
});

it('takes a gap among the migrations for damage, and not for a newer version', () => {
  const database = open();
  const migrations = ['first', 'second'].map((name) => ({ name, sql: 'SELECT 1' }));
  database.migrate('items', migrations);
  database.run("UPDATE migrations SET sequence = 2 WHERE name = 'first'");
  expect(codeOf(() => database.migrate('items', migrations))).toBe('storage_damaged');
});

it('goes on from a repair that was interrupted after it had moved the write-ahead log away', () => {
  const database = open();
  database.migrate('items', schema);
  database.execute('CREATE TABLE channels (id INTEGER) STRICT');
  database.get('PRAGMA wal_checkpoint(PASSIVE)');
  add(database, 1);
  const other = join(mkdtempSync(join(path, '..', 'other-')), 'node.db');
  copyFileSync(path, other);
  copyFileSync(commitPathOf(path), commitPathOf(other));
  linkSync(other, `${other}.damaged`);
  copyFileSync(`${path}-wal`, `${other}.damaged-wal`);
  const again = openNodeDatabase(other, 1_024).database;
  opened.push(again);
  expect(count(again)).toBe(1);
});
