// @module-tag long
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Worker } from 'node:worker_threads';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { CopyFile } from '../../../../src/adapters/sqlite/copy-file.ts';
import { imageOf } from '../../../../src/adapters/sqlite/database-image.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { TableThreads } from '../../../../src/adapters/sqlite/table-threads.ts';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import { lastRowId, dryRun, type Database } from '../../../../src/common/storage/database.ts';
import { decodeStatements, encodeStatements } from '../../../../src/common/storage/statements.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { signerOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { digestOf } from '../../../../src/features/failover/dump.ts';
import type { Host } from '../../../../src/features/failover/host.ts';
import { TablesDifferError } from '../../../../src/features/failover/log-store.ts';
import { LoggedDatabase } from '../../../../src/features/failover/logged-database.ts';
import { moveFromLog, moveToLog } from '../../../../src/features/failover/move.ts';
import { openRecord, replay, sealRecord, type SealedRecord } from '../../../../src/features/failover/record.ts';
import { makeSnapshot, restoreSnapshot } from '../../../../src/features/failover/snapshots.ts';
import { emptyTables, frozenTables, tablesOf } from '../../../../src/features/failover/tables.ts';
import { WorkingCopy } from '../../../../src/features/failover/working-copy.ts';
import { MemoryLog } from '../../../harness/failover/memory-log.ts';

const random = new Seeded('records');
const secrets = { cipher: signerOf('alice').log, randomBytes: (size: number) => random.bytes(size) };
const START = { position: 1, hash: '00' };
const { signal } = new AbortController();

const SCHEMA = `
  CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT UNIQUE, real REAL, big_u64 INTEGER, blob BLOB) STRICT;
  CREATE TABLE b (x INTEGER REFERENCES c, y TEXT, PRIMARY KEY (y, x)) STRICT, WITHOUT ROWID;
  CREATE TABLE c (id INTEGER PRIMARY KEY, twice INTEGER AS (2 * id)) STRICT;
  CREATE TABLE plain (name TEXT) STRICT;
  CREATE TRIGGER counted BEFORE INSERT ON a BEGIN INSERT INTO plain VALUES (new.text); END;`;

describe('a record', () => {
  it('keeps every kind of parameter', async () => {
    const value = fc.oneof(
      fc.constant(null),
      fc.boolean(),
      fc.double({ noNaN: true, noDefaultInfinity: true }).map((number) => number + 0),
      fc.bigInt(),
      fc.string({ unit: 'binary' }),
      fc.uint8Array(),
    );
    const statement = fc.record({ sql: fc.string(), parameters: fc.array(value), outcome: fc.nat() });
    await fc.assert(
      fc.property(fc.array(statement), (all) => void expect(decodeStatements(encodeStatements(all))).toEqual(all)),
    );
  });

  it('opens only after the record that it followed, and only with the key for logs', () => {
    const { bytes } = sealRecord(secrets, [], START);
    expect(openRecord(secrets, bytes, START)).toEqual([]);
    expect(openRecord(secrets, bytes, { ...START, hash: '01' })).toBeUndefined();
    expect(openRecord(secrets, bytes, { ...START, position: 2 })).toBeUndefined();
    expect(openRecord(secrets, bytes.subarray(0, 5), START)).toBeUndefined();
    expect(openRecord({ ...secrets, cipher: signerOf('alice').backup }, bytes, START)).toBeUndefined();
  });
});

describe("a leader's database", () => {
  it('records what commits and nothing else', async () => {
    const records: SealedRecord[] = [];
    const copy = WorkingCopy.begin(openDatabase({ path: ':memory:' }), START);
    const database = new LoggedDatabase(copy, secrets, { acknowledged: START, add: (record) => records.push(record) });
    database.migrate('test', [{ name: 'tables', sql: SCHEMA }]);
    database.run('INSERT INTO a (id, text) VALUES (?, ?)', 77, 'first');
    expect(lastRowId(database)).toBe(77);
    dryRun(database, () => database.run('DELETE FROM a'));
    database.transaction(() => database.get('SELECT 1'));
    database.transaction(() => {
      // The trigger's row stays, although the statement fails.
      expect(() => database.run('INSERT OR FAIL INTO a (text) VALUES (?)', 'first')).toThrow('UNIQUE');
    });
    database.close();
    database.run('DELETE FROM a');
    expect(records).toHaveLength(3);

    const standby = openDatabase({ path: ':memory:' });
    for (const [index, { bytes }] of records.entries())
      standby.transaction(() => replay(standby, openRecord(secrets, bytes, records[index - 1] ?? START)!));
    expect(standby.all('SELECT * FROM plain')).toHaveLength(2);
    expect(await digestOf(standby)).toBe(await digestOf(copy.database));
    expect(copy.recordsAfter(records[0]!, secrets)).toEqual(records.slice(1));
    expect(copy.recordsAfter({ ...records[0]!, hash: 'ff' }, secrets)).toBeUndefined();
  });
});

describe('a snapshot of a file', () => {
  function hostInFolder() {
    const path = mkdtempSync(join(tmpdir(), 'runnel-copy-'));
    const folder = new CopyFile(join(path, 'runnel.db'), 1_024);
    onTestFinished(() => {
      folder.close();
      rmSync(path, { recursive: true });
    });
    const host = {
      ...secrets,
      folder,
      store: new MemoryLog(),
      clock: systemClock,
      logger: { info() {} },
    } as unknown as Host;
    return { path, folder, host };
  }

  function fill(database: Database): void {
    database.execute(SCHEMA);
    database.transaction(() => {
      for (let id = 1; id <= 1_500; id++) {
        database.run(
          'INSERT INTO a VALUES (?, ?, ?, ?, ?)',
          3 * id,
          `ü${id}`,
          id / 2,
          -(2n ** 63n) + BigInt(id),
          random.bytes(id % 900),
        );
        database.run('INSERT INTO c (id) VALUES (?)', id);
        database.run('INSERT INTO b VALUES (?, ?)', id, `y${id % 7}`);
      }
      database.run('DELETE FROM a WHERE id > 4000');
      database.run('DELETE FROM plain WHERE rowid % 3 = 0');
    });
  }

  it('holds the tables as they were when it began, with rowids and counters, and replaces the file', async () => {
    const { path, folder, host } = hostInFolder();
    fill(folder.open());
    const before = imageOf(folder.open());
    const frozen = folder.freeze();
    const making = makeSnapshot(host, tablesOf(frozen), START, signal);
    folder.open().run('DELETE FROM b');
    const snapshot = await making;
    frozen.close();
    expect(snapshot.chunks).toBeGreaterThan(3);

    (await restoreSnapshot(host, snapshot, signal)).adopt();
    expect(imageOf(folder.open())).toEqual(before);
    expect(() => folder.open().run('INSERT INTO b VALUES (0, ?)', 'orphan')).toThrow('FOREIGN KEY');
    expect(openDatabase({ path: join(path, 'runnel.db.replaced'), readonly: true }).all('SELECT * FROM b')).toEqual([]);

    // The driver closes the former file only now, and must not take the new one's write-ahead log with it.
    folder.open().run('INSERT INTO plain VALUES (?)', 'after');
    setFlagsFromString('--expose-gc');
    (runInNewContext('gc') as () => void)();
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(readdirSync(path)).toContain('runnel.db-wal');
    const reader = openDatabase({ path: join(path, 'runnel.db'), readonly: true });
    expect(reader.get("SELECT name FROM plain WHERE name = 'after'")).toBeDefined();
  });

  it('is the same when threads make it, which leave no file behind', async () => {
    const { path, folder, host } = hostInFolder();
    fill(folder.open());
    const digest = await digestOf(folder.open());
    const source = new URL('../../../../src/adapters/sqlite/tables-worker.ts', import.meta.url);
    const execArgv = ['--import', new URL('../../../harness/loader/register.mjs', import.meta.url).href];
    const start = (workerData: unknown): Worker => new Worker(source, { workerData, execArgv });
    Object.assign(folder, { threads: new TableThreads({ path: folder.open().path, pageBytes: 1_024 }, start) });
    const making = makeSnapshot(host, frozenTables(folder), START, signal);
    folder.open().run('DELETE FROM b');
    expect(await making).toMatchObject({ digest });

    const empty = emptyTables(folder);
    const record = encodeStatements([{ sql: 'DELETE FROM b', parameters: [], outcome: 1 }]);
    await expect(empty.replay([record])).rejects.toThrow(TablesDifferError);
    empty.close();
    await expect.poll(() => readdirSync(path).filter((name) => name.includes('snapshot'))).toEqual([]);
    await expect(empty.digest()).rejects.toThrow('the thread has ended');
  });

  it("takes a released version's database to a log and back, whole", async () => {
    const { path, folder, host } = hostInFolder();
    const archive = join(import.meta.dirname, '../../../released/ecc8e56.tar.gz');
    execFileSync('tar', ['-xzf', archive, '-C', path, '--wildcards', '--transform=s|.*/||', '*mesh/alice/runnel.db*']);
    const before = imageOf(folder.open());
    expect(before.tables.map(({ name }) => name)).toEqual(expect.arrayContaining(['channels', 'journal', 'payments']));
    await moveToLog(host, folder.open());

    const other = hostInFolder();
    await moveFromLog({ ...other.host, store: host.store });
    const after = imageOf(other.folder.open());
    expect(after.tables).toEqual(expect.arrayContaining(before.tables.filter(({ name }) => name !== 'migrations')));
    expect(after.schema).toEqual(expect.arrayContaining([...before.schema]));
  });

  it('is refused if chunks are missing or swapped, and leaves no file behind', async () => {
    const { path, folder, host } = hostInFolder();
    fill(folder.open());
    const snapshot = await makeSnapshot(host, tablesOf(folder.open()), START, signal);
    const damaged = { code: 'log_damaged' };
    await expect(restoreSnapshot(host, { ...snapshot, chunks: 2 }, signal)).rejects.toMatchObject(damaged);
    await host.store.putChunk(snapshot.id, 1, (await host.store.chunk(snapshot.id, 2))!);
    await expect(restoreSnapshot(host, snapshot, signal)).rejects.toMatchObject(damaged);
    expect(readdirSync(path).filter((name) => name.includes('restoring'))).toEqual([]);
  });
});
