import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ConnectedDatabase } from '../../../../src/adapters/sqlite/connected-database.ts';
import { openFile } from '../../../../src/adapters/sqlite/database-file.ts';
import { readLatest } from '../../../../src/adapters/sqlite/read-latest.ts';
import { RedoDatabase } from '../../../../src/adapters/sqlite/redo-database.ts';
import { recover, redoPathOf, saltOf } from '../../../../src/adapters/sqlite/redo-log.ts';
import { openDatabase, openWithRedoLog } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { rehearse, type Database } from '../../../../src/common/storage/database.ts';
import type { Config } from '../../../../src/daemon/config/config.ts';
import { openOwnStorage } from '../../../../src/daemon/own-storage.ts';
import { codeOf, count, databaseCompliance, schema } from '../../../compliance/database.ts';
import { effort } from '../../../harness/effort.ts';
import { diskError, HeldDisk, type Write } from '../../../harness/storage/held-disk.ts';

const BATCH_MS = 1_000;

let folder: string;
let path: string;
let disk: HeldDisk;
let failures: unknown[];
let opened: Database[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'runnel-redo-'));
  path = newPath();
  [failures, opened] = [[], []];
  disk = new HeldDisk();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
});
afterEach(() => {
  for (const database of opened) database.close();
  disk.remove();
  vi.useRealTimers();
  rmSync(folder, { recursive: true, force: true });
});

const newPath = (): string => join(mkdtempSync(join(folder, 'node-')), 'node.db');
const onFailure = (error: unknown): void => void failures.push(error);

function kept<Kind extends Database>(database: Kind): Kind {
  opened.push(database);
  return database;
}

const openEmpty = (at = path): RedoDatabase => kept(openWithRedoLog({ path: at }, onFailure));

/** Returns a database whose table SQLite has committed, and whose gate is open. */
function open(at = path): RedoDatabase {
  const database = openEmpty(at);
  database.migrate('items', schema);
  vi.advanceTimersByTime(BATCH_MS);
  while (disk.runningSyncs > 0) disk.endSync();
  return database;
}

/** Returns a database whose driver answers these statements with a result code of SQLite. */
function openFailing(statements: RegExp, errcode: number): RedoDatabase {
  const native = openFile(path, false, undefined);
  const checked = (sql: string): string => {
    if (statements.test(sql)) throw Object.assign(new Error('on purpose'), { errcode });
    return sql;
  };
  const failing: typeof native = {
    get isTransaction() {
      return native.isTransaction;
    },
    exec: (sql) => native.exec(checked(sql)),
    prepare: (sql) => native.prepare(checked(sql)),
    close: () => native.close(),
  };
  const database = kept(new RedoDatabase(new ConnectedDatabase(failing, path, false), onFailure));
  database.migrate('items', schema);
  return database;
}

/** Returns the path of a copy of the files as `kill -9` would leave them, or with this content of the log. */
function crashed(from = path, log?: Uint8Array): string {
  const to = newPath();
  for (const suffix of ['', '-wal', '-redo']) if (existsSync(from + suffix)) copyFileSync(from + suffix, to + suffix);
  if (log !== undefined) writeFileSync(redoPathOf(to), log);
  return to;
}

function read<Result>(at: string, work: (database: Database) => Result): Result {
  const database = openDatabase({ path: at });
  try {
    return work(database);
  } finally {
    database.close();
  }
}

const add = (database: Database, id: number): unknown => database.run('INSERT INTO items (id) VALUES (?)', id);
const idsOf = (database: Database): number[] =>
  database.all<{ id: number }>('SELECT id FROM items ORDER BY id').map(({ id }) => id);
const rowsOf = (database: Database): string =>
  JSON.stringify(
    database.all(
      'SELECT id, amount_msat AS amount, text, length(bytes), hex(substr(bytes, -9)) FROM items ORDER BY id',
    ),
  );

/** Returns what becomes of an output that is given to the gate now. */
function output({ gate }: RedoDatabase): { fate: string } {
  const state = { fate: 'held' };
  gate.after(
    () => (state.fate = 'left'),
    () => (state.fate = 'dropped'),
  );
  return state;
}

describe('SQLite with a redo log', () => databaseCompliance(openEmpty, openEmpty));

describe('the gate', () => {
  it('opens for a transaction only after a sync that began after it', () => {
    const database = open();
    add(database, 1);
    const first = output(database);
    add(database, 2);
    const second = output(database);
    expect([first.fate, second.fate, disk.runningSyncs]).toEqual(['held', 'held', 1]);
    disk.endSync();
    expect([first.fate, second.fate]).toEqual(['left', 'held']);
    disk.endSync();
    expect([second.fate, disk.runningSyncs]).toEqual(['left', 0]);
  });

  it('stays open for a transaction that wrote nothing or was taken back', () => {
    const database = open();
    database.transaction(() => count(database));
    rehearse(database, () => add(database, 1));
    expect(database.gate.isOpen).toBe(true);
  });

  it('closes when an output throws, which is reported as a failure', () => {
    const database = open();
    const error = new RangeError('on purpose');
    add(database, 1);
    database.gate.after(() => {
      throw error;
    });
    const next = output(database);
    disk.endSync();
    expect([next.fate, failures]).toEqual(['dropped', [error]]);
    expect(codeOf(() => add(database, 2))).toBe('storage_misuse');
    database.close();
    expect(read(path, idsOf)).toEqual([1]);
  });
});

describe('after a loss of power', () => {
  const id = fc.integer({ min: 1, max: 4 });
  const change = fc.oneof(
    fc.record({ kind: fc.constantFrom('add', 'remove', 'raise', 'append', 'half'), id }),
    fc.record({ kind: fc.constant('text'), id, pieces: fc.array(fc.nat(5), { minLength: 4, maxLength: 12 }) }),
    fc.record({ kind: fc.constant('blob'), id, bytes: fc.constantFrom(0, 1, 5_000, 900_000, 2_200_000) }),
  );
  type Change = typeof change extends fc.Arbitrary<infer Value> ? Value : never;
  const step = fc.oneof(
    { weight: 8, arbitrary: fc.record({ changes: fc.array(change, { minLength: 1 }), fate: fc.nat(4) }) },
    { weight: 3, arbitrary: fc.constant('sync' as const) },
    { weight: 1, arbitrary: fc.constant('second' as const) },
  );
  const PIECES = ['', 'a'.repeat(900), 'é\n"\\'.repeat(200), '\ud800 😀'.repeat(150), '"', '}1'.repeat(400)];

  function apply(database: Database, what: Change, turn: number): unknown {
    const put = (column: string): string => `INSERT OR REPLACE INTO items (id, ${column}) VALUES (?, ?)`;
    switch (what.kind) {
      case 'add':
        return codeOf(() => add(database, what.id));
      case 'remove':
        return database.run('DELETE FROM items WHERE id = ?', what.id);
      case 'raise':
        return database.run('UPDATE items SET amount_msat = coalesce(amount_msat, 0) + ? WHERE id >= ?', 1n, what.id);
      case 'append':
        return database.run('INSERT INTO items (amount_msat) VALUES (?)', turn);
      case 'half':
        return codeOf(() => database.run('INSERT OR FAIL INTO items (id) VALUES (NULL), (?)', what.id));
      case 'text':
        return database.run(put('text'), what.id, what.pieces.map((piece) => PIECES[piece]).join('"}'));
      case 'blob':
        return database.run(put('bytes'), what.id, new Uint8Array(what.bytes).fill(turn));
    }
  }

  /** Returns the first bytes of these writes. */
  function cut(writes: readonly Write[], share: number): Write[] {
    let left = Math.round(share * writes.reduce((sum, { bytes }) => sum + bytes.length, 0));
    return writes.map(({ at, bytes }) => {
      const part = bytes.subarray(0, left);
      left -= part.length;
      return { at, bytes: part };
    });
  }

  it('the tables are those after some transaction, and no earlier than the last that the gate let pass', () => {
    const share = fc.nat(10_000).map((part) => part / 10_000);
    const property = fc.property(
      fc.array(step, { minLength: 4, maxLength: 24 }),
      share,
      fc.nat(),
      (steps, at, lost) => {
        const live = newPath();
        const database = open(live);
        const states = [rowsOf(database)];
        let acknowledged = 0;
        for (const [turn, each] of steps.entries()) {
          if (each === 'sync') disk.endSync();
          else if (each === 'second') vi.advanceTimersByTime(BATCH_MS);
          else {
            const work = (): void => each.changes.forEach((what) => apply(database, what, turn));
            if (each.fate === 0) rehearse(database, work);
            else database.transaction(work);
            const index = states.push(rowsOf(database)) - 1;
            database.gate.after(() => (acknowledged = index));
          }
        }
        const { unsynced } = disk;
        // A disk need not store writes in their order.
        for (const survivors of [cut(unsynced, at), unsynced.filter((_, index) => index !== lost % unsynced.length)])
          expect(states.slice(acknowledged)).toContain(read(crashed(live, disk.contentWith(survivors)), rowsOf));
        expect(read(crashed(live), rowsOf)).toBe(states.at(-1));
        database.close();
        expect(failures).toEqual([]);
      },
    );
    fc.assert(property, { numRuns: effort('RUNNEL_REDO_RUNS', { quick: 25, thorough: 500 }) });
  }, 600_000);

  it('a record that is cut at any byte is left out whole', () => {
    const database = open();
    add(database, 1);
    disk.endSync();
    database.transaction(() => [add(database, 2), add(database, 3)]);
    const [{ at, bytes }] = disk.unsynced as [Write];
    const copy = crashed();
    for (let length = 0; length <= bytes.length; length++) {
      writeFileSync(redoPathOf(copy), disk.contentWith([{ at, bytes: bytes.subarray(0, length) }]));
      expect(readLatest(copy, idsOf)).toEqual(length === bytes.length ? [1, 2, 3] : [1]);
    }
  });

  it('the records of an earlier pass are ignored, also those that follow a record with the same bytes', () => {
    const database = open();
    const append = (): unknown => database.run('INSERT INTO items (text) VALUES (?)', 'same');
    for (let times = 0; times < 3; times++) append();
    vi.advanceTimersByTime(BATCH_MS);
    expect(read(crashed(), count)).toBe(3);
    append();
    expect(read(crashed(), count)).toBe(4);
  });

  it('all is there that was written before `syncNow`, even if the sync that ran meanwhile has failed', () => {
    const database = open();
    add(database, 1);
    const before = disk.contentWith([]);
    database.syncNow();
    // Linux reports the lost write to only one of two syncs.
    disk.endSync(diskError('EIO'));
    expect(read(crashed(path, before), idsOf)).toEqual([1]);
  });
});

describe('a replay', () => {
  it('has a blob as it was when its statement ran', () => {
    const database = open();
    const bytes = Buffer.of(1, 2, 3);
    database.transaction(() => {
      database.run('INSERT INTO items (bytes) VALUES (?)', bytes);
      bytes.fill(0);
    });
    expect(read(crashed(), rowsOf)).toBe(rowsOf(database));
  });

  it('has the migrations that SQLite had not committed', () => {
    const database = openEmpty();
    database.migrate('items', schema);
    add(database, 1);
    expect(read(crashed(), idsOf)).toEqual([1]);
  });

  it('lacks nothing of a script that failed halfway, since its transaction is refused', () => {
    const database = open();
    const work = (): unknown => codeOf(() => database.execute('INSERT INTO items (id) VALUES (1); nonsense'));
    expect(codeOf(() => database.transaction(work))).toBe('storage_misuse');
    add(database, 2);
    expect([idsOf(database), read(crashed(), idsOf)]).toEqual([[2], [2]]);
  });

  it('has nothing of a transaction that was taken back after its work had swallowed an error of the disk', () => {
    // SQLite may take back only the statement that found the disk full.
    const database = openFailing(/full/, 13);
    const work = (): unknown => [
      add(database, 1),
      codeOf(() => database.run("INSERT INTO items (text) VALUES ('full')")),
    ];
    expect(codeOf(() => database.transaction(work))).toBe('storage_misuse');
    expect([idsOf(database), read(crashed(), idsOf)]).toEqual([[], []]);
  });

  it('happens once, through crashes in a row and a crash before the log is removed', () => {
    const append = (database: Database): unknown => database.run('INSERT INTO items (text) VALUES (?)', 'a');
    append(open());
    const first = crashed();
    const log = readFileSync(redoPathOf(first));
    append(openEmpty(first));
    expect(read(crashed(first), count)).toBe(2);
    const second = crashed();
    expect(read(second, count)).toBe(1);
    expect(existsSync(redoPathOf(second))).toBe(false);
    writeFileSync(redoPathOf(second), log);
    expect(read(second, count)).toBe(1);
    expect(existsSync(redoPathOf(second))).toBe(false);
  });

  it('that a crash has ended before its commit begins again', () => {
    open().run('INSERT INTO items (text) VALUES (?)', 'a');
    const first = crashed();
    const database = kept(new ConnectedDatabase(openFile(first, false, undefined), first, false));
    let second = '';
    vi.spyOn(database, 'execute').mockImplementation(() => void (second = crashed(first)));
    recover(database);
    expect(read(second, count)).toBe(1);
  });

  it('repeats nothing that a running node has committed while it waited for the lock', () => {
    open().run('INSERT INTO items (text) VALUES (?)', 'a');
    const other = kept(new ConnectedDatabase(openFile(path, false, undefined), path, false));
    const transaction = other.transaction.bind(other);
    other.transaction = (work) => {
      vi.advanceTimersByTime(BATCH_MS);
      return transaction(work);
    };
    recover(other);
    expect(count(other)).toBe(1);
  });

  it('that does not fit the tables is refused', () => {
    add(open(), 1);
    const copy = crashed();
    const native = openFile(copy, false, undefined);
    native.exec('INSERT INTO items (id) VALUES (1)');
    native.close();
    expect(() => openDatabase({ path: copy })).toThrow(/does not fit/);
  });
});

describe('a database whose log is', () => {
  it.each([
    ['missing', (log: string) => rmSync(log)],
    ['cut short', (log: string) => truncateSync(log, 4_096)],
  ])('%s is refused with advice each time, and opens once the log is back', (how, damage) => {
    add(open(), 1);
    const copy = crashed();
    damage(redoPathOf(copy));
    for (const opening of [() => openEmpty(copy), () => read(copy, count), () => readLatest(copy, count)]) {
      expect(codeOf(opening)).toBe('storage_damaged');
      expect(opening).toThrow(new RegExp(`is ${how} .*channel\\.backup`));
    }
    copyFileSync(redoPathOf(path), redoPathOf(copy));
    expect(read(copy, idsOf)).toEqual([1]);
  });
});

describe('a disk that fails', () => {
  function expectEnded(database: RedoDatabase, code: string): void {
    expect(failures).toMatchObject([{ code }]);
    expect(output(database).fate).toBe('dropped');
    expect(codeOf(() => add(database, 9))).toBe(code);
    expect(codeOf(() => database.syncNow())).toBe(code);
    vi.advanceTimersByTime(BATCH_MS);
    database.close();
    expect(failures).toHaveLength(1);
  }

  it('at a write closes the gate, and the next start goes on', () => {
    const database = open();
    add(database, 1);
    const held = output(database);
    disk.writeError = diskError('ENOSPC');
    expect(codeOf(() => add(database, 2))).toBe('storage_full');
    disk.writeError = undefined;
    disk.endSync();
    expect(held.fate).toBe('dropped');
    expectEnded(database, 'storage_full');
    expect(idsOf(openEmpty())).toEqual([1]);
  });

  it('with an error of no known kind closes the gate too, since the log can take no further record', () => {
    const database = open();
    disk.writeError = new RangeError('on purpose');
    expect(() => add(database, 1)).toThrow('on purpose');
    disk.writeError = undefined;
    expectEnded(database, 'storage_misuse');
  });

  it('at a sync closes the gate, and the next start goes on', async () => {
    const database = open();
    add(database, 1);
    disk.endSync();
    add(database, 2);
    const passed = database.gate.passed();
    disk.endSync(diskError('EIO'));
    await expect(passed).rejects.toMatchObject({ code: 'storage_failed' });
    expectEnded(database, 'storage_io');
    expect(idsOf(openEmpty())).toContain(1);
  });

  it('within SQLite, which then takes back acknowledged transactions, loses none of them', () => {
    const database = open();
    add(database, 1);
    disk.endSync();
    database.get('PRAGMA max_page_count = 8');
    expect(() => database.run('INSERT INTO items (bytes) VALUES (?)', new Uint8Array(100_000))).toThrow(/full/);
    expect(output(database).fate).toBe('dropped');
    database.close();
    expect(idsOf(openEmpty())).toEqual([1]);
  });

  it('while a transaction is taken back commits nothing of it', () => {
    const database = openFailing(/^ROLLBACK TO/, 10);
    expect(() => rehearse(database, () => add(database, 1))).toThrow('on purpose');
    expectEnded(database, 'storage_io');
    expect(read(path, idsOf)).toEqual([]);
  });

  it('at the last commit makes the stop of a daemon fail with the reason, and frees its folder', () => {
    const config = { dataDir: join(folder, 'daemon') } as Config;
    const release: (() => void)[] = [];
    const releaseAll = (): void =>
      release
        .splice(0)
        .toReversed()
        .forEach((undo) => undo());
    const { database } = openOwnStorage(config, release, onFailure);
    database.migrate('items', schema);
    add(database, 1);
    vi.spyOn(ConnectedDatabase.prototype, 'keep').mockImplementationOnce(() => {
      throw diskError('ENOSPC');
    });
    expect(codeOf(releaseAll)).toBe('storage_full');
    expect(idsOf(openOwnStorage(config, release, onFailure).database)).toEqual([1]);
    releaseAll();
  });
});

describe('closing', () => {
  it('commits, lets all leave that was held, and leaves no log', () => {
    const database = open();
    add(database, 1);
    const held = output(database);
    database.close();
    disk.endSync();
    expect([held.fate, existsSync(redoPathOf(path)), failures]).toEqual(['left', false, []]);
    expect(read(path, (again) => [saltOf(again), idsOf(again)])).toEqual([0, [1]]);
  });

  it('within a transaction keeps the earlier ones, and nothing of that one', () => {
    const database = open();
    add(database, 1);
    expect(codeOf(() => database.transaction(() => [add(database, 2), database.close()]))).toBe('storage_misuse');
    expect(read(path, idsOf)).toEqual([1]);
  });

  it('is no failure of the disk for a late `syncNow`', () => {
    const database = open();
    database.close();
    expect(codeOf(() => database.syncNow())).toBe('storage_misuse');
    expect(failures).toEqual([]);
  });
});

describe('readLatest', () => {
  it('shows what a running node has only in its log, and changes nothing', () => {
    const database = open();
    add(database, 1);
    expect(count(kept(openDatabase({ path, readonly: true })))).toBe(0);
    expect(readLatest(path, idsOf)).toEqual([1]);
    add(database, 2);
    const copy = crashed();
    const files = (): string[] => [copy, redoPathOf(copy)].map((file) => readFileSync(file, 'latin1'));
    const before = files();
    expect(readLatest(copy, idsOf)).toEqual([1, 2]);
    expect(files().map((content, index) => content === before[index])).toEqual([true, true]);
  });

  it.each([
    ['commits', (): unknown => vi.advanceTimersByTime(BATCH_MS)],
    ['stops', (database: Database): unknown => database.close()],
  ])('begins again if the node %s meanwhile', (_, meanwhile) => {
    const database = open();
    database.run('INSERT INTO items (text) VALUES (?)', 'a');
    const get = vi.spyOn(ConnectedDatabase.prototype, 'get');
    get.mockImplementationOnce(function (this: Database, sql: string) {
      const salt = this.get(sql);
      meanwhile(database);
      return salt;
    });
    expect(readLatest(path, count)).toBe(1);
  });
});
