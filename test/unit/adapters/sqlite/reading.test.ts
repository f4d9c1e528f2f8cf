import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';

it('commits each write between shared reads at once, and keeps it if the work throws later', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-reading-'));
  const database = openDatabase({ path: join(folder, 'test.db') });
  database.migrate('test', [{ name: 'rows', sql: 'CREATE TABLE rows (id INTEGER) STRICT' }]);
  const other = openDatabase({ path: database.path, readonly: true });
  onTestFinished(() => {
    other.close();
    database.close();
    rmSync(folder, { recursive: true });
  });
  const counts: number[][] = [];
  const count = () => counts.push([database, other].map((each) => each.all('SELECT id FROM rows').length));
  const insert = () => database.run('INSERT INTO rows VALUES (1)');
  const work = (): void => {
    count();
    insert();
    count();
    database.transaction(insert);
    count();
    throw new Error('too late');
  };
  expect(() => database.reading(work)).toThrow('too late');
  insert();
  count();
  expect(counts).toEqual([0, 1, 2, 3].map((rows) => [rows, rows]));
});
