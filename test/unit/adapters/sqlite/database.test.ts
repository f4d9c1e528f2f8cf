// @module-tag long
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  copyFileSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from '@photostructure/sqlite';
import initSqlite from '@sqlite.org/sqlite-wasm';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { openWasmDatabase } from '../../../../src/adapters/sqlite/wasm-database.ts';
import type { Database } from '../../../../src/common/storage/database.ts';
import { codeOf, count, databaseCompliance, schema } from '../../../compliance/database.ts';

let folder: string;
let path: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'runnel-database-'));
  path = join(folder, 'node.db');
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function open(at: string): Database {
  const database = openDatabase({ path: at });
  database.migrate('items', schema);
  return database;
}

describe('SQLite in a file', () => {
  const open = (): Database => openDatabase({ path });
  databaseCompliance(open, open);
});

describe('SQLite in memory', () => databaseCompliance(() => openDatabase({ path: ':memory:' })));

describe('SQLite as WebAssembly', async () => {
  const sqlite = await initSqlite();
  databaseCompliance(() => openWasmDatabase(sqlite));
});

describe('a transaction', () => {
  it('on a full disk keeps nothing, even of work that swallowed the error; what was there stays', () => {
    const database = open(path);
    database.run('INSERT INTO items (id) VALUES (1)');
    database.get('PRAGMA max_page_count = 8');
    const fill = (): void => {
      for (let i = 0; i < 100; i++) database.run('INSERT INTO items (bytes) VALUES (?)', new Uint8Array(4_000));
    };
    expect(codeOf(() => database.transaction(fill))).toBe('storage_full');
    expect(count(database)).toBe(1);
    expect(
      codeOf(() =>
        database.transaction(() => {
          expect(codeOf(fill)).toBe('storage_full');
          // SQLite may have ended the transaction: this row must not be committed on its own.
          expect(codeOf(() => database.run('INSERT INTO items (id) VALUES (99)'))).toBe('storage_misuse');
        }),
      ),
    ).toBe('storage_misuse');
    expect(count(database)).toBe(1);
    database.get('PRAGMA max_page_count = 10000');
    database.transaction(fill);
    expect(count(database)).toBe(101);
    database.close();
    expect(count(open(path))).toBe(101);
  });

  it('fails if another connection is writing', () => {
    const database = open(path);
    const other = new DatabaseSync(path);
    database.get('PRAGMA busy_timeout = 0');
    other.exec('BEGIN IMMEDIATE');
    expect(codeOf(() => database.transaction(() => 1))).toBe('storage_locked');
    other.exec('ROLLBACK');
    expect(database.transaction(() => 1)).toBe(1);
    database.close();
  });
});

describe('opening', () => {
  const filled = (): void => {
    const database = open(path);
    database.transaction(() => {
      for (let i = 0; i < 200; i++)
        database.run('INSERT INTO items (text, bytes) VALUES (?, ?)', `row ${i}`, new Uint8Array(1_000).fill(i));
    });
    database.close();
  };
  /** The refusal's code; the file must be the same byte for byte afterwards. */
  const refused = (): string => {
    const before = readFileSync(path);
    const code = codeOf(() => openDatabase({ path }));
    expect(readFileSync(path).equals(before)).toBe(true);
    return code;
  };
  const overwrite = (position: number, bytes: Uint8Array): void => {
    const file = openSync(path, 'r+');
    writeSync(file, bytes, 0, bytes.length, position);
    closeSync(file);
  };

  it('makes a file for its owner alone, with WAL and full syncs, and no rest of its making', () => {
    const database = open(path);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(statSync(`${path}-wal`).mode & 0o777).toBe(0o600);
    expect(database.get('PRAGMA journal_mode')).toEqual({ journal_mode: 'wal' });
    expect(database.get('PRAGMA synchronous')).toEqual({ synchronous: 2 });
    expect(database.get('PRAGMA foreign_keys')).toEqual({ foreign_keys: 1 });
    expect(database.get('PRAGMA fullfsync')).toEqual({ fullfsync: 1 });
    for (const suffix of ['', '-wal', '-shm', '-journal']) expect(existsSync(`${path}.new${suffix}`)).toBe(false);
  });

  it.each([
    [1_024, 4_096],
    [4_096, 1_024],
  ])('keeps the pages of %i bytes that a file was made with, and moves its log at 16 MiB', (madeWith, openedWith) => {
    openDatabase({ path, pageBytes: madeWith }).close();
    const database = openDatabase({ path, pageBytes: openedWith });
    expect(database.get('PRAGMA page_size')).toEqual({ page_size: madeWith });
    expect(database.get('PRAGMA wal_autocheckpoint')).toEqual({ wal_autocheckpoint: 2 ** 24 / madeWith });
    database.close();
  });

  it('refuses what is damaged, whatever the damage', () => {
    filled();
    copyFileSync(path, `${path}.sound`);
    const damages: Record<string, () => void> = {
      'a page overwritten': () => overwrite(4_096 * 2, new Uint8Array(4_096).fill(0xa5)),
      'the header overwritten': () => overwrite(0, new Uint8Array(100).fill(0x20)),
      'cut in the middle of a page': () => truncateSync(path, Math.floor(statSync(path).size / 2) + 100),
      'cut to one page': () => truncateSync(path, 4_096),
      emptied: () => truncateSync(path, 0),
      'not a database': () => writeFileSync(path, 'hello '.repeat(5_000)),
    };
    for (const [name, damage] of Object.entries(damages)) {
      copyFileSync(`${path}.sound`, path);
      expect(
        codeOf(() => openDatabase({ path }).close()),
        'sound',
      ).toBe('no error');
      damage();
      expect(refused(), name).toBe('storage_damaged');
    }
  });

  it('takes up the log of a writer that was killed, but changes neither if the database is damaged', () => {
    filled();
    const writer = open(path);
    writer.run("UPDATE items SET text = 'newer' WHERE id = 200");
    const copies = ['sound', 'damaged'].map((name) => join(folder, `${name}.db`));
    for (const copy of copies) for (const suffix of ['', '-wal']) copyFileSync(path + suffix, copy + suffix);
    writer.close();

    const [sound = '', damaged = ''] = copies;
    expect(open(sound).get('SELECT text FROM items WHERE id = 200')).toEqual({ text: 'newer' });

    const file = openSync(damaged, 'r+');
    writeSync(file, new Uint8Array(4_096).fill(0xa5), 0, 4_096, 4_096 * 3);
    closeSync(file);
    const before = ['', '-wal'].map((suffix) => readFileSync(damaged + suffix));
    expect(before[1]?.length).toBeGreaterThan(0);
    expect(codeOf(() => openDatabase({ path: damaged }))).toBe('storage_damaged');
    expect(['', '-wal'].map((suffix) => readFileSync(damaged + suffix))).toEqual(before);
  });

  it('refuses a lost database whose log is still there', () => {
    filled();
    rmSync(path);
    writeFileSync(`${path}-wal`, new Uint8Array(100));
    expect(codeOf(() => openDatabase({ path }))).toBe('storage_damaged');
    expect(existsSync(path)).toBe(false);
  });

  it("refuses another program's database, and a path that is no file", () => {
    const other = new DatabaseSync(path);
    other.exec('CREATE TABLE theirs (x); INSERT INTO theirs VALUES (1)');
    other.close();
    expect(refused()).toBe('storage_foreign');
    expect(codeOf(() => openDatabase({ path: folder }))).toBe('storage_io');
    expect(codeOf(() => openDatabase({ path: join(folder, 'absent', 'node.db') }))).toBe('storage_io');
    expect(codeOf(() => openDatabase({ path: join(folder, 'absent.db'), readonly: true }))).toBe('storage_io');
  });

  it('starts over after a crash in the middle of the making', () => {
    writeFileSync(`${path}.new`, 'half made');
    expect(count(open(path))).toBe(0);
  });

  it('read-only reads beside the writer, sees its commits and can write nothing', () => {
    const writer = open(path);
    const reader = openDatabase({ path, readonly: true });
    reader.migrate('items', schema);
    writer.run('INSERT INTO items (id) VALUES (1)');
    expect(count(reader)).toBe(1);
    expect(codeOf(() => reader.run('DELETE FROM items'))).toBe('storage_readonly');
    expect(codeOf(() => reader.migrate('new', schema))).toBe('storage_readonly');
    reader.close();
    expect(count(writer)).toBe(1);
  });

  it('takes paths with characters that mean something in a URI', () => {
    const odd = join(folder, 'a b?c#d%41.db');
    open(odd).run('INSERT INTO items (id) VALUES (1)');
    expect(count(openDatabase({ path: odd, readonly: true }))).toBe(1);
    expect(execFileSync('ls', [folder], { encoding: 'utf8' })).toContain('a b?c#d%41.db\n');
  });
});
