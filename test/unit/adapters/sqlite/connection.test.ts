import { describe, expect, it } from 'vitest';
import { ConnectedDatabase } from '../../../../src/adapters/sqlite/connected-database.ts';
import { openRewindable } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { toStorageError } from '../../../../src/common/storage/errors.ts';
import { fake } from '../../../harness/chain/fakes.ts';

/** Returns a database on a driver that only notes what it is asked. */
function connected(isReadonly = false) {
  const asked: string[] = [];
  const native = {
    isTransaction: false,
    exec(sql: string) {
      asked.push(sql);
      if (/^(BEGIN|COMMIT$|ROLLBACK$)/.test(sql)) native.isTransaction = sql.startsWith('BEGIN');
    },
    prepare: (sql: string) => ({
      columns: () => [],
      get: () => void asked.push(sql),
      all: () => (asked.push(sql), []),
      run: () => (asked.push(sql), { changes: 0 }),
      finalize: () => asked.push('finalize'),
    }),
    close: () => asked.push('close'),
  };
  return { database: new ConnectedDatabase(fake(native), 'path', isReadonly), asked };
}

describe('reads that share a transaction', () => {
  it.each([
    ['a statement', (database: ConnectedDatabase) => void database.run('write'), ['write']],
    ['a script', (database: ConnectedDatabase) => database.execute('write'), ['write', 'finalize']],
    ['a transaction', (database: ConnectedDatabase) => database.transaction(() => {}), ['BEGIN IMMEDIATE', 'COMMIT']],
  ])('end it before %s writes, so that the write is committed', (_name, write, statements) => {
    const { database, asked } = connected();
    database.reading(() => {
      database.get('read');
      database.get('read');
      write(database);
      database.all('read');
    });
    database.get('alone');
    expect(asked).toEqual(['BEGIN', 'read', 'read', 'ROLLBACK', ...statements, 'BEGIN', 'read', 'ROLLBACK', 'alone']);
  });
});

describe('a connection', () => {
  it('keeps 500 prepared statements at most', () => {
    const { database, asked } = connected();
    const finalized = () => asked.filter((each) => each === 'finalize').length;
    for (const index of [...Array(500).keys(), 0]) database.get(`read ${index}`);
    expect(finalized()).toBe(0);
    for (const sql of ['one more', 'and another']) database.get(sql);
    expect(finalized()).toBe(500);
  });

  it.each([
    [false, ['PRAGMA wal_checkpoint(TRUNCATE)']],
    [true, []],
  ])('closes once, and moves the log into the file unless it only reads (%s)', (isReadonly, statements) => {
    const { database, asked } = connected(isReadonly);
    database.get('read');
    for (const _ of [1, 2]) database.close();
    expect(asked).toEqual(['read', 'finalize', ...statements, 'close']);
    expect(() => database.get('read')).toThrow('is closed');
  });
});

it.each([
  ['abc', true],
  ['abb', true],
  ['abd', false],
  ['`cc', false],
  ['ab', false],
  ['abcd', false],
])('the stored name "%s" of the migration "abc" counts only with one flipped bit at most', (name, counts) => {
  const database = openRewindable();
  database.migrate('part', [{ name, sql: 'SELECT 1' }]);
  const migrate = () => database.migrate('part', [{ name: 'abc', sql: 'SELECT 1' }]);
  if (counts) expect(migrate).not.toThrow();
  else expect(migrate).toThrow('written by a newer version');
});

it.each([
  [Object.assign(new Error('failed'), { errno: -28, code: 'ENOSPC' }), 'storage_full', undefined],
  [Object.assign(new Error('failed'), { errno: -5, code: 'EIO' }), 'storage_io', undefined],
  [Object.assign(new Error('failed'), { code: 'ERR_SQLITE_ERROR', errcode: 267 }), 'storage_damaged', 267],
  [Object.assign(new Error('failed'), { errno: 1 }), 'storage_misuse', undefined],
  [new Error('database disk image is malformed'), 'storage_damaged', 11],
  [null, 'storage_misuse', undefined],
])('an error of the system or of SQLite gets its code (%#)', (error, code, sqliteCode) => {
  const found = toStorageError(error, 'path', 'reading');
  expect([found.code, found.details.sqliteCode]).toEqual([code, sqliteCode]);
});
