import { describe, expect, it, onTestFinished } from 'vitest';
import { openRewindable } from '../../../../src/adapters/sqlite/sqlite-database.ts';

function setUp() {
  const database = openRewindable();
  onTestFinished(() => database.close());
  database.migrate('test', [{ name: 'coins', sql: 'CREATE TABLE coins (id INTEGER PRIMARY KEY) STRICT' }]);
  const add = (id: number) => database.run('INSERT INTO coins VALUES (?)', id);
  const ids = () => database.all<{ id: number }>('SELECT id FROM coins').map(({ id }) => id);
  add(1);
  database.mark();
  return { database, add, ids };
}

describe('a marked database', () => {
  it('commits and rolls back transactions as any other', () => {
    const { database, add, ids } = setUp();
    database.transaction(() => add(2));
    expect(() => database.transaction(() => [add(3), add(1)])).toThrow(/UNIQUE|constraint/i);
    database.reading(() => [ids(), add(4), ids(), database.transaction(() => add(5)), ids()]);
    expect(database.inTransaction).toBe(false);
    expect(ids()).toEqual([1, 2, 4, 5]);
  });

  it('goes back to the mark each time, with its schema', () => {
    const { database, add, ids } = setUp();
    for (const id of [2, 3]) {
      database.transaction(() => add(id));
      database.run('DELETE FROM coins WHERE id = 1');
      database.migrate('later', [{ name: 'notes', sql: 'CREATE TABLE notes (text TEXT) STRICT' }]);
      expect(ids()).toEqual([id]);
      expect(database.rewind()).toBe(true);
      expect(ids()).toEqual([1]);
      expect(() => database.all('SELECT * FROM notes')).toThrow(/no such table/);
      database.mark();
    }
  });

  it('says so if SQLite has rolled back past the mark', () => {
    const { database, add, ids } = setUp();
    database.transaction(() => add(2));
    database.get('PRAGMA max_page_count = 1');
    const fill = () => Array.from({ length: 10_000 }, (_, index) => add(index + 3));
    expect(() => database.transaction(fill)).toThrow('since the mark');
    expect(ids()).toEqual([1]);
    expect(database.rewind()).toBe(false);
  });

  it('keeps what is written between a rewind and the next mark', () => {
    const { database, add, ids } = setUp();
    database.rewind();
    database.transaction(() => add(2));
    database.rewind();
    expect(ids()).toEqual([1, 2]);
  });
});
