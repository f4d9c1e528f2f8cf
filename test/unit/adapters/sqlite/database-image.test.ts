import { expect, it } from 'vitest';
import type { ConnectedDatabase } from '../../../../src/adapters/sqlite/connected-database.ts';
import { BLANK_IMAGE, imageOf, restoreImage } from '../../../../src/adapters/sqlite/database-image.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { u64, type Database } from '../../../../src/common/storage/database.ts';
import { applyFlipToRow } from '../../../../src/devnet/testing/hostile/faults/bit-flips.ts';

const SCHEMA = `
  CREATE TABLE child (parent INTEGER REFERENCES parent ON DELETE CASCADE, id_u64 INTEGER, data BLOB, share REAL);
  CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, amount_msat INTEGER);
  CREATE TABLE totals (name TEXT PRIMARY KEY, count INTEGER) WITHOUT ROWID;
  CREATE VIEW amounts AS SELECT amount_msat FROM parent;
  CREATE TRIGGER counted AFTER INSERT ON parent BEGIN UPDATE totals SET count = count + 1; END;
  INSERT INTO totals VALUES ('parents', 0);`;

function filled(): Database {
  const database = openDatabase({ path: ':memory:' });
  database.migrate('test', [{ name: 'all', sql: SCHEMA }]);
  database.run('INSERT INTO parent (amount_msat) VALUES (?), (1)', 2n ** 60n + 1n);
  database.run('DELETE FROM parent WHERE id = 2');
  database.run(
    'INSERT INTO child (rowid, parent, id_u64, data, share) VALUES (7, 1, ?, ?, 0.5)',
    u64(2n ** 64n - 1n),
    Uint8Array.of(0, 1),
  );
  return database;
}

it.each([
  ['a new database', () => openDatabase({ path: ':memory:' })],
  ['one with the same tables', filled],
])('an image brings rows, rowids, counters and rules into %s', (_, open) => {
  const image = imageOf(filled());
  const database = open();
  restoreImage(database, image);
  expect(imageOf(database).tables).toEqual(image.tables);
  expect(database.all('SELECT rowid, * FROM child')).toEqual([
    { rowid: 7, parent: 1, id_u64: 2n ** 64n - 1n, data: Uint8Array.of(0, 1), share: 0.5 },
  ]);
  expect(database.all('SELECT * FROM amounts')).toEqual([{ amount_msat: 2n ** 60n + 1n }]);
  database.run('INSERT INTO parent (amount_msat) VALUES (5)');
  expect(database.get('SELECT max(id) AS id, count FROM parent, totals')).toEqual({ id: 3, count: 3 });
  database.run('DELETE FROM parent');
  expect(database.all('SELECT * FROM child')).toEqual([]);
});

it('the blank image leaves nothing, and a damaged one changes nothing', () => {
  const database = filled();
  const image = imageOf(database);
  expect(() => restoreImage(database, { schema: ['CREATE TABLE a AS SELECT 1'], tables: [] })).toThrow(
    'expected a definition',
  );
  expect(imageOf(database)).toEqual(image);
  restoreImage(database, BLANK_IMAGE);
  expect(imageOf(database)).toEqual(BLANK_IMAGE);
});

it('an image has the value of a damaged row, and not that of an index with the same columns', () => {
  const database = openDatabase({ path: ':memory:' }) as ConnectedDatabase;
  const sql = `CREATE TABLE pairs (a INTEGER, b INTEGER, PRIMARY KEY (a, b)) WITHOUT ROWID;
    CREATE INDEX pairs_by_b ON pairs (b);
    INSERT INTO pairs VALUES (1, 2);`;
  database.migrate('test', [{ name: 'all', sql }]);
  applyFlipToRow(database, { table: 'pairs', column: 'b', value: '6', where: 'a = 1', name: 'pairs.b' });
  expect(imageOf(database).tables.find(({ name }) => name === 'pairs')?.rows).toEqual([[1, 6]]);
});
