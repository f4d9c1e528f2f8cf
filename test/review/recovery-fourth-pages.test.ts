/** Made by a model. Puts an outdated version of one page into a file, as a disk does that has lost a write. */
// @module-tag long
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { repairFile } from '../../src/adapters/sqlite/repair-file.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import type { Database } from '../../src/common/storage/database.ts';

const PAGE_BYTES = 1_024;

function withFile<Result>(path: string, work: (database: Database) => Result): Result {
  const database = openDatabase({ path, pageBytes: PAGE_BYTES });
  try {
    return database.transaction(() => work(database));
  } finally {
    database.close();
  }
}

const add = (database: Database): unknown => database.run('INSERT INTO items (text) VALUES (?)', 'a'.repeat(100));
const idsIn = (path: string): number[] =>
  withFile(path, (database) => database.all<{ id: number }>('SELECT id FROM items').map(({ id }) => id));

function isRepairedAsFlippedRowid(path: string): boolean {
  try {
    return repairFile(path, {})?.includes('out of order') === true;
  } catch (error) {
    expect(error).toMatchObject({ code: 'storage_damaged' });
    return false;
  }
}

it('does not take an outdated page that lacks rows for a flipped rowid', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-pages-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const losses: string[] = [];
  // With the first seed, the outdated page is the root of the table. With the second, it is a leaf.
  for (const seed of [41, 62]) {
    const path = join(folder, `${seed}.db`);
    withFile(path, (database) => {
      database.execute('CREATE TABLE items (id INTEGER PRIMARY KEY, text TEXT) STRICT');
      for (let count = 0; count < 60; count++) add(database);
    });
    const old = readFileSync(path);
    withFile(path, (database) => {
      for (let count = 0, draw = seed; count < 30; count++) {
        draw = (draw * 48_271) % 2_147_483_647;
        database.run('DELETE FROM items WHERE id = ?', draw % (60 + count));
        add(database);
      }
    });
    const [ids, latest] = [idsIn(path), readFileSync(path)];
    for (let start = PAGE_BYTES; start < old.length; start += PAGE_BYTES) {
      const [copy, bytes] = [`${path}.${start}`, Buffer.from(latest)];
      old.copy(bytes, start, start, start + PAGE_BYTES);
      writeFileSync(copy, bytes);
      const kept = isRepairedAsFlippedRowid(copy) ? idsIn(copy) : ids;
      const lost = ids.filter((id) => !kept.includes(id));
      if (lost.length > 0) losses.push(`seed ${seed}, page ${start / PAGE_BYTES + 1}: rows ${lost.join()}`);
    }
  }
  expect(losses).toEqual([]);
});
