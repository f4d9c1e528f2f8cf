/** What every implementation of `Database` must do. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { StorageError, u64, type Database } from '../../src/common/storage/database.ts';

export const schema = [
  {
    name: 'create',
    sql: `CREATE TABLE items (
      id INTEGER PRIMARY KEY, amount_msat INTEGER, scid_u64 INTEGER, text TEXT, bytes BLOB) STRICT`,
  },
];

export function codeOf(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    if (error instanceof StorageError) return error.code;
    throw error;
  }
  return 'no error';
}

export const count = (database: Database): number =>
  database.get<{ count: number }>('SELECT COUNT(*) AS count FROM items')?.count ?? -1;

/**
 * Declares the tests. `create` makes an empty database for each. `reopen` opens that one again after it was closed, and
 * is left out for a database that keeps nothing.
 */
export function databaseCompliance(create: () => Database, reopen?: () => Database): void {
  function open(): Database {
    const database = create();
    database.migrate('items', schema);
    return database;
  }

  describe('values', () => {
    const int64 = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);
    const anyU64 = fc.bigInt(0n, 2n ** 64n - 1n);
    const text = fc.string({ unit: 'grapheme' }).filter((value) => !value.includes('\0'));

    it('come back as they were stored, without loss', async () => {
      const database = open();
      await fc.assert(
        fc.property(int64, anyU64, text, fc.uint8Array(), (amount, scid, words, bytes) => {
          database.run('INSERT OR REPLACE INTO items VALUES (1, ?, ?, ?, ?)', amount, u64(scid), words, bytes);
          expect(database.get('SELECT * FROM items')).toEqual({
            id: 1,
            amount_msat: amount,
            scid_u64: scid,
            text: words,
            bytes,
          });
          expect(database.all('SELECT * FROM items')).toEqual([
            { id: 1, amount_msat: amount, scid_u64: scid, text: words, bytes },
          ]);
          expect(
            database.get('SELECT id FROM items WHERE scid_u64 = ? AND amount_msat = ?', u64(scid), amount),
          ).toEqual({
            id: 1,
          });
        }),
      );
    });

    it('hold NULL, booleans and integers of either kind; blobs are Uint8Array and no Buffer', () => {
      const database = open();
      database.run(
        'INSERT INTO items VALUES (?, ?, ?, ?, ?)',
        7,
        5,
        true,
        undefined,
        Uint8Array.of(1, 2, 3).subarray(1),
      );
      const row = database.get<{ bytes: Uint8Array }>('SELECT *, typeof(?) AS kind FROM items', 5);
      expect(row).toEqual({
        id: 7,
        amount_msat: 5n,
        scid_u64: 1n,
        text: null,
        bytes: Uint8Array.of(2, 3),
        kind: 'integer',
      });
      expect(Object.getPrototypeOf(row?.bytes)).toBe(Uint8Array.prototype);
      expect(Object.getPrototypeOf(database.all<{ bytes: Uint8Array }>('SELECT * FROM items')[0]?.bytes)).toBe(
        Uint8Array.prototype,
      );
      expect(database.get('SELECT * FROM items WHERE id = 8')).toBeUndefined();
    });

    it('that would be lost or cut are refused before they are stored', () => {
      const database = open();
      const insert = (value: never): unknown => database.run('INSERT INTO items (text) VALUES (?)', value);
      for (const value of [
        2 ** 53,
        Number.NaN,
        Number.POSITIVE_INFINITY,
        2n ** 63n,
        -(2n ** 63n) - 1n,
        'a\0b',
        {},
        [1],
        new Date(),
      ]) {
        expect(
          codeOf(() => insert(value as never)),
          String(value),
        ).toBe('storage_misuse');
      }
      for (const value of [-1n, 2n ** 64n]) expect(codeOf(() => u64(value))).toBe('storage_misuse');
      database.run('INSERT INTO items (id, amount_msat) VALUES (1, ?)', 2n ** 53n);
      expect(codeOf(() => database.get('SELECT amount_msat AS amount FROM items'))).toBe('storage_misuse');
      expect(codeOf(() => database.run('INSERT INTO items (id) VALUES (?)'))).toBe('storage_misuse');
      expect(codeOf(() => database.run('INSERT INTO items (id) VALUES (?)', 1, 2))).toBe('storage_misuse');
      expect(codeOf(() => database.run('INSERT INTO items (id) VALUES (1)'))).toBe('storage_constraint');
      expect(codeOf(() => database.run('INSERT INTO items (id, text) VALUES (2, 1.5)'))).not.toBe('storage_damaged');
      expect(codeOf(() => database.run('nonsense'))).toBe('storage_misuse');
    });
  });

  describe('a transaction', () => {
    it('is kept whole or not at all', () => {
      const database = open();
      expect(
        database.transaction(() => {
          expect(database.inTransaction).toBe(true);
          return database.run('INSERT INTO items (id) VALUES (1), (2)').changes;
        }),
      ).toBe(2);
      expect(() =>
        database.transaction(() => {
          database.run('DELETE FROM items');
          throw new RangeError('on purpose');
        }),
      ).toThrow(RangeError);
      expect(database.inTransaction).toBe(false);
      expect(count(database)).toBe(2);
      database.close();
      if (reopen !== undefined) expect(count(reopen())).toBe(2);
    });

    it('does not nest, is synchronous, and is rolled back by close', () => {
      const database = open();
      expect(codeOf(() => database.transaction(() => database.transaction(() => 1)))).toBe('storage_misuse');
      expect(codeOf(() => database.transaction(() => Promise.resolve()))).toBe('storage_misuse');
      expect(
        codeOf(() =>
          database.transaction(() => {
            database.run('INSERT INTO items (id) VALUES (1)');
            database.close();
          }),
        ),
      ).toBe('storage_misuse');
      expect(codeOf(() => database.get('SELECT 1'))).toBe('storage_misuse');
      database.close();
      if (reopen !== undefined) expect(count(reopen())).toBe(0);
    });

    it('goes on after a broken constraint, which undoes its own statement only', () => {
      const database = open();
      database.transaction(() => {
        database.run('INSERT INTO items (id) VALUES (1)');
        expect(codeOf(() => database.run('INSERT INTO items (id) VALUES (2), (1)'))).toBe('storage_constraint');
      });
      expect(count(database)).toBe(1);
    });
  });

  describe('migrations', () => {
    const more = [
      ...schema,
      { name: 'add colour', sql: "ALTER TABLE items ADD COLUMN colour TEXT; UPDATE items SET colour = 'red'" },
    ];

    it('run once each, in order, with statements prepared anew', () => {
      const database = open();
      database.run('INSERT INTO items (id) VALUES (1)');
      expect(database.get('SELECT * FROM items')).not.toHaveProperty('colour');
      database.migrate('items', more);
      database.migrate('items', more);
      database.migrate('other', [{ name: 'create', sql: 'CREATE TABLE others (id INTEGER) STRICT' }]);
      expect(database.get('SELECT * FROM items')).toHaveProperty('colour', 'red');
      if (reopen !== undefined) database.close();
      const again = reopen?.() ?? database;
      again.migrate('items', more);
      expect(codeOf(() => again.migrate('items', schema))).toBe('storage_newer');
      expect(codeOf(() => again.migrate('items', [{ name: 'another', sql: '' }, ...more]))).toBe('storage_newer');
    });

    it('that fail leave no trace', () => {
      const database = open();
      expect(
        codeOf(() => database.migrate('items', [...more, { name: 'wrong', sql: 'ALTER TABLE nowhere ADD COLUMN x' }])),
      ).toBe('storage_misuse');
      expect(database.get("SELECT COUNT(*) AS n FROM migrations WHERE component = 'items'")).toEqual({ n: 1 });
      database.migrate('items', more);
    });
  });
}
