import {
  copyFileSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { commitPathOf, readCommitFile, writeCommitFile } from '../../../../src/adapters/sqlite/commit-file.ts';
import { CopyFile } from '../../../../src/adapters/sqlite/copy-file.ts';
import { openNodeDatabase, takeDatabase } from '../../../../src/adapters/sqlite/node-database.ts';
import { adoptCopy, undoHalfAdoption } from '../../../../src/adapters/sqlite/repair.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { forgetDamage, needsWholeCheck, noteDamage } from '../../../../src/adapters/sqlite/start-check.ts';
import { TableThreads } from '../../../../src/adapters/sqlite/table-threads.ts';
import { UnverifiedStore } from '../../../../src/lightning/channels/unverified-store.ts';
import { fake } from '../../../harness/chain/fakes.ts';

/** Makes a folder with these files, and returns the path of `db` in it. */
function folderWith(files: Record<string, string> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-side-files-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const names = () => readdirSync(folder).sort();
  const contents = () => Object.fromEntries(names().map((name) => [name, readFileSync(join(folder, name), 'utf8')]));
  return { path: join(folder, 'db'), names, contents };
}

describe('a repair', () => {
  it('sets the damaged file aside with its log, in place of an earlier one', () => {
    const { path, contents } = folderWith({
      db: 'damaged',
      'db-wal': 'log',
      'db-shm': '',
      'db.repairing': 'sound',
      'db.damaged': 'earlier',
    });
    adoptCopy(path);
    expect(contents()).toEqual({ db: 'sound', 'db.damaged': 'damaged', 'db.damaged-wal': 'log' });
  });

  it.each([
    ['gives the log back if it was interrupted', true, {}, 'old log'],
    ['does so in place of an empty log', true, { 'db-wal': '' }, 'old log'],
    ['never overwrites a newer log', true, { 'db-wal': 'new log' }, 'new log'],
    ['never gives the old log to the repaired file', false, { 'db.damaged': 'damaged' }, undefined],
  ])('%s', (_name, isInterrupted, files, log) => {
    const { path, contents } = folderWith({ db: 'file', 'db.damaged-wal': 'old log', ...files });
    if (isInterrupted) linkSync(path, `${path}.damaged`);
    undoHalfAdoption(path);
    expect(contents()['db-wal']).toBe(log);
  });
});

describe('the check at a start', () => {
  it('begins the check in the background anew only after a note of damage', () => {
    const { path, names } = folderWith({ 'db.checked': '' });
    forgetDamage(path);
    expect(names()).toEqual(['db.checked']);
    noteDamage(path);
    forgetDamage(path);
    noteDamage(path);
    openDatabase({ path }).close();
    expect(names().filter((name) => name.startsWith('db.'))).toEqual([]);
  });

  it.each([
    ['a file of 4 MiB', 1_024, 'ok', true, false, true],
    ['no larger one that seems sound', 1_025, 'ok', true, false, false],
    ['one with a damaged small table', 1_025, 'damaged', true, false, true],
    ['one whose live rows do not add up', 1_025, 'ok', false, false, true],
    ['one with a note of damage', 1_025, 'ok', true, true, true],
  ])('covers all of %s', (_name, pages, finding, isLiveSound, isNoted, isWhole) => {
    const { path } = folderWith();
    if (isNoted) noteDamage(path);
    const answers: Record<string, unknown> = {
      'PRAGMA page_count': pages,
      'PRAGMA page_size': 4_096,
      'PRAGMA quick_check("second")': finding,
    };
    const database = {
      path,
      get: (sql: string) => ({ answer: answers[sql] ?? 'ok' }),
      all: () => [{ name: 'first' }, { name: 'second' }],
      reading: (work: () => boolean) => work(),
    };
    expect(needsWholeCheck(fake(database), 'quick_check', () => isLiveSound)).toBe(isWhole);
  });
});

it('the folders of snapshots that a crash has left are removed, and nothing else', () => {
  const { path, names } = folderWith({ db: '', 'db-wal': '' });
  mkdirSync(join(`${path}.snapshot-1`, 'inner'), { recursive: true });
  void new TableThreads({ path, pageBytes: 4_096 });
  expect(names()).toEqual(['db', 'db-wal']);
});

it('a restored snapshot replaces the working copy, and the last one is kept', () => {
  const { path, names } = folderWith({ 'db.restoring': 'left by a crash' });
  const onReplace = vi.fn();
  const file = new CopyFile(path, 1_024, { onReplace, skipsSync: true });
  onTestFinished(() => file.close());
  expect(file.database).toBeUndefined();
  for (const table of ['first', 'second', 'third']) {
    const scratch = file.scratch();
    scratch.database.execute(`CREATE TABLE ${table} (id INTEGER) STRICT`);
    scratch.adopt();
  }
  file.scratch().discard();
  const replaced = openDatabase({ path: `${path}.replaced`, readonly: true });
  const tables = [file.database, replaced].map((each) => each?.get('SELECT name FROM sqlite_schema'));
  replaced.close();
  expect([tables, onReplace.mock.calls.length, names().includes('db.restoring')]).toEqual([
    [{ name: 'third' }, { name: 'second' }],
    3,
    false,
  ]);
  expect(file.open().get('PRAGMA synchronous')).toEqual({ synchronous: 1 });
});

describe("a node's database", () => {
  const take = (path: string, nodeId = 'id') => takeDatabase(openNodeDatabase(path, 1_024).database, nodeId, () => {});

  function stopped() {
    const { path } = folderWith();
    const database = take(path);
    database.execute('CREATE TABLE channels (id INTEGER) STRICT');
    database.close();
    return path;
  }

  it('is refused if its main file was copied alone while the node ran', () => {
    const path = stopped();
    const database = take(path);
    const copy = folderWith().path;
    copyFileSync(path, copy);
    database.close();
    expect(() => openNodeDatabase(copy, 1_024)).toThrow('copied from a running node without its write-ahead log');
  });

  it('is trusted, unverified or refused by how its last commit compares with the noted one', () => {
    const path = stopped();
    const noted = readCommitFile(path)!;
    const markAllUnverified = vi.spyOn(UnverifiedStore.prototype, 'markAllUnverified').mockReturnValue();
    onTestFinished(() => markAllUnverified.mockRestore());
    function verdictOn(change: object) {
      writeCommitFile(path, { ...noted, ...change });
      markAllUnverified.mockClear();
      openNodeDatabase(path, 1_024).database.close();
      return markAllUnverified.mock.lastCall?.[0];
    }
    expect([{}, { number: noted.number - 1 }, { databaseId: 'other' }].map(verdictOn)).toEqual([
      undefined,
      'unconfirmed',
      'suspect',
    ]);
    expect(() => verdictOn({ number: noted.number + 1 })).toThrow('lacks its last changes');
    writeFileSync(commitPathOf(path), `${noted.databaseId} ${String(noted.number).padStart(16, '0')} 00000000\n`);
    expect(readCommitFile(path)).toBeUndefined();
  });

  it('goes to another node only while it has no channel', () => {
    const path = stopped();
    const database = take(path, 'second');
    database.run('INSERT INTO channels VALUES (1)');
    database.close();
    const opened = openNodeDatabase(path, 1_024).database;
    onTestFinished(() => opened.close());
    for (const other of ['third', 'sekont'])
      expect(() => takeDatabase(opened, other, () => {})).toThrow(expect.objectContaining({ code: 'storage_foreign' }));
  });

  it('stays with its node if a bit of the stored node id has flipped', () => {
    const path = stopped();
    const database = take(path, 'seconD');
    database.run('INSERT INTO channels VALUES (1)');
    database.close();
    const again = take(path, 'second');
    onTestFinished(() => again.close());
    expect(again.get('SELECT node_id FROM last_commit')).toEqual({ node_id: 'second' });
  });
});
