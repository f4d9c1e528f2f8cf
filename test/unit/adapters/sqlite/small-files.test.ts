import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { crc32 } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { checkInBackground, checkTables } from '../../../../src/adapters/sqlite/background-check.ts';
import { openFrozen } from '../../../../src/adapters/sqlite/database-file.ts';
import { damageOf } from '../../../../src/adapters/sqlite/file-damage.ts';
import { readRedoLog, recover, redo, saltOf } from '../../../../src/adapters/sqlite/redo-log.ts';
import { copySoundParts } from '../../../../src/adapters/sqlite/repair.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { StorageError, type Database } from '../../../../src/common/storage/database.ts';
import { encodeStatements } from '../../../../src/common/storage/statements.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { drained } from '../../../harness/chain/fakes.ts';
import { fake, thrownBy, type Fake } from '../../../harness/fakes.ts';

let path: string;

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-small-'));
  path = join(folder, 'runnel.db');
  return () => rmSync(folder, { recursive: true });
});
afterEach(() => void vi.restoreAllMocks());

function opened(options: Parameters<typeof openDatabase>[0]): Database {
  const database = openDatabase(options);
  onTestFinished(() => database.close());
  return database;
}

/** Makes a database in memory that claims to be at `path`. `answer` may replace the result of a read, or throw. */
function inMemory(sql: string, answer: (sql: string, ...parameters: Fake[]) => unknown = () => undefined): Database {
  const database = opened({ path: ':memory:' });
  database.execute(sql);
  return new Proxy(database, {
    get(target: Fake, name) {
      if (name === 'path') return path;
      if (name === 'get' || name === 'all') return (...given: [string]) => answer(...given) ?? target[name](...given);
      return typeof target[name] === 'function' ? target[name].bind(target) : target[name];
    },
  });
}
const fail = (code: 'storage_damaged' | 'storage_io' | 'storage_constraint'): never => {
  throw new StorageError(code, code);
};
const numbers = (count: number) => `json_each('${JSON.stringify(Array.from({ length: count }, (_, at) => at + 1))}')`;

describe('a database file', () => {
  const pragmas = (database: Database, names: string) =>
    names.split(' ').map((name) => Object.values(database.get(`PRAGMA ${name}`)!)[0]);

  it('is private and durable, waits 2 seconds for a lock, and has a checkpoint after 16 MiB', () => {
    writeFileSync(`${path}.new`, 'left by a crash');
    writeFileSync(`${path}.needs-check`, '');
    const database = opened({ path, pageBytes: 1_024 });
    expect(pragmas(database, 'synchronous fullfsync journal_mode foreign_keys trusted_schema')).toEqual([
      2,
      1,
      'wal',
      1,
      0,
    ]);
    expect(pragmas(database, 'busy_timeout page_size wal_autocheckpoint application_id')).toEqual([
      2_000, 1_024, 16_384, 0x52756e6c,
    ]);
    expect([statSync(path).mode & 0o777, existsSync(`${path}.needs-check`)]).toEqual([0o600, false]);

    writeFileSync(`${path}.needs-check`, '');
    const reader = openDatabase({ path, readonly: true });
    expect([pragmas(reader, 'query_only'), existsSync(`${path}.needs-check`)]).toEqual([[1], true]);
    reader.close();
    const frozen = openFrozen(path);
    onTestFinished(() => void frozen.close());
    database.transaction(() => database.run('CREATE TABLE later (a)'));
    expect(['SELECT count(*) FROM sqlite_schema', 'PRAGMA query_only'].map((sql) => frozen.prepare(sql).get())).toEqual(
      [[BigInt(database.all('SELECT 1 FROM sqlite_schema').length - 1)], [1n]],
    );
    frozen.exec('COMMIT');
  });

  it.each([
    ['only its write-ahead log', () => writeFileSync(`${path}-wal`, ''), /missing, but its log/],
    ['only its redo log', () => writeFileSync(`${path}-redo`, ''), /missing, but its log/],
    ['a folder', () => mkdirSync(path), /is not a file/],
  ])('is not made where there is %s', (_, prepare, cause) => {
    prepare();
    expect(() => openDatabase({ path })).toThrow(cause);
  });
});

describe('the redo log of an earlier version', () => {
  const SQL = 'INSERT INTO t VALUES (?, ?)';
  const insert = (...parameters: (string | number)[]) => ({ sql: SQL, parameters, outcome: 1 });

  function writeLog(salt: number, ...statements: ReturnType<typeof insert>[]): void {
    const file = Buffer.alloc(2_097_152);
    let [at, checksum] = [0, salt];
    for (const statement of statements) {
      const bytes = encodeStatements([statement]);
      file.writeUInt32BE(bytes.length, at);
      file.writeUInt32BE((checksum = crc32(bytes, checksum)), at + 4);
      file.set(bytes, at + 8);
      at += 8 + bytes.length;
    }
    writeFileSync(`${path}-redo`, file);
  }

  it('completes a shortened text from the last one of the same row', () => {
    writeLog(7, insert(1, '\0["a","b"]'), insert(2, '\0["c"]'), insert(1, '\0[1,"d",0]'), insert(1, 'plain'));
    expect(readRedoLog(path, 7).map(({ parameters }) => parameters[1])).toEqual(['a"}b', 'c', 'b"}d"}a', 'plain']);
  });

  it.each([
    [7, 7, 1],
    [8, 7, 0],
    [0, 0, 0],
  ])("is removed, and with the database's salt %i and the log's %i adds %i rows", (salt, logSalt, rows) => {
    const database = inMemory(`CREATE TABLE t (a, b); PRAGMA user_version = ${salt}`);
    writeLog(logSalt, insert(1, 'x'));
    recover(database);
    expect([database.all('SELECT 1 FROM t').length, saltOf(database), existsSync(`${path}-redo`)]).toEqual([
      rows,
      0,
      false,
    ]);
  });

  it('is damage if a statement has another outcome, but not if the log cannot be read', () => {
    const database = inMemory('CREATE TABLE t (a, b)');
    expect(() => redo(database, [{ ...insert(1, 'x'), outcome: 2 }])).toThrow(/does not match the database/);
    mkdirSync(`${path}-redo`);
    expect(thrownBy(() => readRedoLog(path, 7))?.code).toBe('storage_io');
  });
});

describe('the repair of a database', () => {
  const trees = ['journal', 'rates', 'payments'].map((name, at) => ({ root: at + 2, type: 'table', name }));
  const damageWith = (answer: () => string) =>
    damageOf(
      fake({
        path,
        get: () => ({ answer: answer() }),
        all: () => [...trees, { root: 5, type: 'index', name: 'by_time' }],
      }),
    );

  it.each([
    ['Tree 2 page 9', false, true],
    ['Tree 5 page 9', false, false],
    ['Tree 5 page 9\nTree 3 page 8', true, false],
    ['NULL value in rates.time_ms', true, false],
  ])('takes %j for damage of a cache: %s, of a journal: %s', (findings, isCacheHit, isJournalHit) => {
    const damage = damageWith(() => `*** in database main ***\n${findings}`);
    expect(damage).toEqual({
      finding: findings.split('\n')[0],
      isCacheHit,
      isJournalHit,
      disordered: [],
      hasUnusedPage: false,
    });
  });

  it('keeps a whole journal if only one of its rowids is out of order', () => {
    const damage = damageWith(() => 'Tree 2 page 9 cell 1: Rowid 7 out of order');
    expect(damage).toMatchObject({ isJournalHit: false, disordered: ['journal'] });
  });

  it('gives up on any other table, and takes no failing disk for damage', () => {
    expect(damageWith(() => 'ok')).toBeUndefined();
    expect(() => damageWith(() => 'Tree 2 page 9\nTree 4 page 8')).toThrow('its table payments');
    expect(() => damageWith(() => 'Tree 1 page 1')).toThrow('its table sqlite_schema');
    expect(damageWith(() => fail('storage_damaged'))).toMatchObject({ isCacheHit: false, isJournalHit: false });
    expect(() => damageWith(() => fail('storage_io'))).toThrow('storage_io');
  });

  /** The journal has the entries 1 to 6, with checkpoints at 2 and 4. `read` stands for reading the entry below `before`. */
  function copied(isCacheHit: boolean, isJournalHit: boolean, read: (before: number) => unknown = () => undefined) {
    const database = inMemory(
      `CREATE TABLE channels (channel_index INTEGER PRIMARY KEY); INSERT INTO channels VALUES (0);
       CREATE TABLE rates (sequence INTEGER); INSERT INTO rates VALUES (1);
       CREATE TABLE journal (channel_index INTEGER, sequence INTEGER); INSERT INTO journal SELECT 0, value FROM ${numbers(6)};
       CREATE TABLE journal_checkpoints (channel_index INTEGER, sequence INTEGER); INSERT INTO journal_checkpoints VALUES (0, 2), (0, 4)`,
      (sql, _, before) => (sql.includes('sequence < ?') ? read(before) : undefined),
    );
    writeFileSync(`${path}.repairing`, 'left by a crash');
    copySoundParts(database, { finding: '', isCacheHit, isJournalHit, disordered: [] });
    const copy = openDatabase({ path: `${path}.repairing`, readonly: true });
    const rows = ['rates', 'journal', 'journal_checkpoints'].map((table) =>
      copy
        .all<{ sequence: number }>(`SELECT sequence FROM ${table} ORDER BY 1`)
        .map(({ sequence }) => sequence)
        .join(''),
    );
    copy.close();
    return rows;
  }

  it('empties the caches only if they are hit, and keeps a journal that can be read', () => {
    expect([copied(true, false), copied(false, true)]).toEqual([
      ['', '123456', '24'],
      ['1', '123456', '24'],
    ]);
  });

  it.each([
    ['cannot be read', () => fail('storage_damaged')],
    ['is out of order', (sequence: number) => ({ channel_index: 0, sequence })],
  ])('keeps a journal from the first checkpoint after an entry that %s, and needs one', (_, damage) => {
    const below = (entry: number) => (before: number) => (before === entry ? damage(before) : undefined);
    expect([copied(false, true, below(3)), copied(false, true, below(4))]).toEqual([
      ['1', '456', '4'],
      ['1', '456', '4'],
    ]);
    expect(() => copied(false, true, below(5))).toThrow('the end of the journal');
    expect(existsSync(`${path}.repairing`)).toBe(false);
  });

  it.each([
    ['two rows that break a constraint', 't', '(0), (0)'],
    ['a row of `last_commit` that breaks a constraint', 'last_commit', '(0)'],
  ])('gives up on %s', (_, table, rows) => {
    const database = inMemory(
      `CREATE TABLE ${table} (n CHECK (n > 0)); PRAGMA ignore_check_constraints = ON; INSERT INTO ${table} VALUES ${rows}`,
    );
    expect(() =>
      copySoundParts(database, { finding: '', isCacheHit: false, isJournalHit: false, disordered: [] }),
    ).toThrow('invalid row');
  });

  it('cuts no journal short because the disk fails', () => {
    expect(() => copied(false, true, (before) => (before === 3 ? fail('storage_io') : undefined))).toThrow(
      'storage_io',
    );
  });
});

describe('the check in the background', () => {
  const TABLES = `CREATE TABLE a (n INTEGER); CREATE INDEX a_n ON a (n); INSERT INTO a SELECT value FROM ${numbers(40)};
    CREATE TABLE b (n INTEGER); INSERT INTO b VALUES (1)`;
  const stepsOf = (database: Database, from = {}, found: string[] = []) =>
    [...checkTables(database, from, (what) => found.push(what))]
      .filter(({ table }) => table?.length === 1)
      .map(({ table, after }) => `${table}${after}`);

  it('reads 32 rows at a time, and goes on where it was', () => {
    const database = inMemory(TABLES);
    expect(stepsOf(database)).toEqual(['a32', 'a40', 'b1']);
    expect(stepsOf(database, { table: 'a', after: [32n] })).toEqual(['a40', 'b1']);
    expect(stepsOf(database, { table: 'b' })).toEqual(['b1']);
    expect(stepsOf(database, { table: 'dropped', after: [32n] })).toEqual(['a32', 'a40', 'b1']);
  });

  it.each([
    ['INDEXED BY', () => [{ is_sound: 1 }, { is_sound: 0 }], 'an index of a', ['a32', 'a40', 'b1']],
    ['FROM "a"', () => fail('storage_damaged'), 'the table a', ['b1']],
    ['FROM "a"', () => fail('storage_io'), 'the table a', ['b1']],
  ])('tells a damaged index from a damaged table, and checks the rest (%#)', (part, damage, finding, steps) => {
    const found: string[] = [];
    const database = inMemory(TABLES, (sql) => (sql.includes(part) ? damage() : undefined));
    expect([stepsOf(database, {}, found), found]).toEqual([steps, [finding]]);
  });

  it('takes no other error for damage', () => {
    const database = inMemory(TABLES, (sql) => (sql.includes('FROM "a"') ? fail('storage_constraint') : undefined));
    expect(() => stepsOf(database)).toThrow('storage_constraint');
  });

  /** Each read of rows seems to take `tookMs`. */
  function checking({ tookMs = 0, pages = 1_025, isDamaged = false } = {}) {
    const [clock, messages] = [new VirtualClock(100_000_000), [] as string[]];
    let reads = 0;
    vi.spyOn(performance, 'now').mockImplementation(() => reads * tookMs);
    const database = inMemory(TABLES, (sql) => {
      if (/FROM "[ab]" a/.test(sql)) reads += 1;
      if (isDamaged && sql.includes('FROM "b"')) fail('storage_damaged');
      return sql === 'PRAGMA page_count' ? { pages } : undefined;
    });
    const stop = checkInBackground(database, (message) => messages.push(message), clock);
    const readsAfter = async (ms: number) => {
      clock.advance(ms);
      await drained();
      return reads;
    };
    return { stop, readsAfter, messages, clock };
  }
  const saved = () => (existsSync(`${path}.checked`) ? deserialize(readFileSync(`${path}.checked`)) : undefined);

  it('begins after a minute, and only in a file of more than 4 MiB', async () => {
    expect(await checking({ pages: 1_024 }).readsAfter(60_000)).toBe(0);
    const { readsAfter, stop, clock } = checking();
    expect([await readsAfter(59_999), await readsAfter(1)]).toEqual([0, 5]);
    stop();
    expect([saved(), clock.pending]).toEqual([{ endedAtMs: 100_060_000 }, 0]);
  });

  it.each([
    [86_399_999, 0],
    [86_400_000, 5],
    [-86_400_000, 5],
  ])('rests for a day: %i ms after the last check it makes %i reads', async (agoMs, reads) => {
    writeFileSync(`${path}.checked`, serialize({ endedAtMs: 100_060_000 - agoMs }));
    expect(await checking().readsAfter(60_000)).toBe(reads);
  });

  it.each([
    [2, 100],
    [2_000, 60_000],
  ])('pauses after %i ms of work for %i ms, and notes its place when it is stopped', async (tookMs, pauseMs) => {
    const { readsAfter, stop } = checking({ tookMs });
    expect([await readsAfter(60_000), await readsAfter(pauseMs - 1), await readsAfter(1)]).toEqual([1, 1, 2]);
    stop();
    expect([await readsAfter(pauseMs), saved()]).toEqual([2, { table: 'a', after: [40n] }]);
  });

  it.each([
    [199, undefined],
    [200, { table: 'a', after: [40n] }],
  ])('notes its place every 10 seconds (reads of %i ms)', async (tookMs, place) => {
    const { readsAfter } = checking({ tookMs });
    for (const ms of [60_000, tookMs * 50]) await readsAfter(ms);
    expect(saved()).toEqual(place);
  });

  it('reports damage, and has the next start check the whole file', async () => {
    const { readsAfter, messages } = checking({ isDamaged: true });
    await readsAfter(60_000);
    expect([messages, existsSync(`${path}.needs-check`)]).toEqual([[`${path} has damage in the table b`], true]);
  });
});
