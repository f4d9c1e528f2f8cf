import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { Tasks } from '../../../../src/common/runtime/tasks.ts';
import { onDamagedRow } from '../../../../src/common/storage/damaged-rows.ts';
import type { Database } from '../../../../src/common/storage/database.ts';
import { RecordingDatabase } from '../../../../src/common/storage/recording-database.ts';
import { ChecksummedDatabase } from '../../../../src/common/storage/row-checksums/checksummed-database.ts';
import type { ChecksumRules } from '../../../../src/common/storage/row-checksums/covered-table.ts';
import { dropChecksums } from '../../../../src/common/storage/row-checksums/triggers.ts';
import { runAgain, type Statement } from '../../../../src/common/storage/statements.ts';
import { applyFlips, columnsOf, drawFlip } from '../../../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';

const SCHEMA = `
  CREATE TABLE utxos (txid TEXT, place INTEGER, amount_sat INTEGER, raw BLOB, note TEXT, PRIMARY KEY (txid, place)) STRICT;
  CREATE TABLE bills (hash BLOB NOT NULL UNIQUE, state TEXT NOT NULL, amount_msat INTEGER) STRICT;
  CREATE TABLE notes (text TEXT) STRICT;
  CREATE TABLE changes (total INTEGER) STRICT;
  INSERT INTO changes VALUES (0);
  CREATE TRIGGER counted AFTER UPDATE ON utxos BEGIN UPDATE changes SET total = total + 1; END;`;
const RULES: ChecksumRules = { utxos: {}, notes: {}, bills: { where: "$.state <> 'paid'", lazy: "$.state = 'open'" } };
const TABLES = ['utxos', 'bills', 'notes', 'changes', 'row_checksums'];

const files: Database[] = [];
afterEach(() => files.splice(0).forEach((file) => file.close()));

function opened(file: Database, rules = RULES) {
  const database = new ChecksummedDatabase(file, rules);
  const reports: string[] = [];
  onDamagedRow(database, ({ name, cause }) => reports.push(`${name}: ${cause}`));
  atOnce(database.check());
  database.migrate('test', [{ name: 'tables', sql: SCHEMA }]);
  database.cover();
  return { database, reports };
}

function filled(wrap = (file: Database) => file) {
  const file = openDatabase({ path: ':memory:' });
  files.push(file);
  const { database, reports } = opened(wrap(file));
  database.run('INSERT INTO utxos VALUES (?, 0, 500000, ?, ?)', 'aa', Uint8Array.of(0, 44, 255, 0, 7), 'café');
  database.run('INSERT INTO utxos VALUES (?, 300, ?, NULL, ?)', 'bb', 2n ** 62n, '');
  database.run("INSERT INTO bills VALUES (x'0100', 'held', 1), (x'0207', 'open', 70000), (x'04f0', 'paid', 5)");
  database.run("INSERT INTO notes VALUES ('one'), ('two')");
  return { file, database, reports };
}

const dump = (file: Database): unknown =>
  TABLES.map((table) => {
    const cells = columnsOf(file, table).map((column) => `typeof(${column}), hex(${column})`);
    return file.all(`SELECT concat_ws(' ', ${cells.join()}) AS text FROM ${table} ORDER BY 1`);
  });

const flip = (file: Database, table: string, column: string, value: string, where: string): number =>
  applyFlips(file, [{ table, column, value, where, name: '' }]);

describe('one flipped bit', () => {
  it.each(['utxos', 'notes', 'row_checksums'])('is corrected and reported once, in any column of %s', (table) => {
    const { file, database, reports } = filled();
    const [before, random] = [dump(file), new Seeded(table)];
    for (let round = 0; round < 12; round++) {
      for (const column of columnsOf(file, table)) {
        const drawn = drawFlip(file, random, table, column)!;
        if (applyFlips(file, [drawn]) === 0) continue;
        atOnce(database.check({ withLazy: true }));
        atOnce(database.check({ withLazy: true }));
        expect(dump(file), drawn.name).toEqual(before);
        const found = reports.splice(0);
        // A checksum that names another rowid looks like one of a copied table.
        if (!drawn.name.startsWith('row_checksums.k0') || found.length > 0)
          expect(found, drawn.name).toEqual([expect.stringMatching(/one bit was flipped/)]);
      }
    }
  });

  it('is corrected at the start, under the name that the row had', () => {
    const { file } = filled();
    flip(file, 'utxos', 'txid', "'ac'", "txid = 'aa'");
    expect(opened(file).reports).toEqual(['utxos/aa/0: one bit was flipped']);
  });

  it('is found beyond the first batch of rows', () => {
    const { file, database } = filled();
    for (let place = 0; place < 200; place++) database.run("INSERT INTO utxos VALUES ('cc', ?, 8, NULL, NULL)", place);
    flip(file, 'utxos', 'amount_sat', '9', 'place = 199');
    expect(opened(file).reports).toEqual(['utxos/cc/199: one bit was flipped']);
  });

  it('is corrected in a lazy row when that row is read, and not at the start', () => {
    const { file } = filled();
    flip(file, 'bills', 'amount_msat', '4464', "state = 'open'");
    const { database, reports } = opened(file);
    expect(reports).toEqual([]);
    database.checkRow('bills', Uint8Array.of(2, 7));
    expect(reports).toEqual(['bills/0207: one bit was flipped']);
    expect(file.get("SELECT amount_msat FROM bills WHERE state = 'open'")).toEqual({ amount_msat: 70_000n });
  });

  it('is corrected in a key before an upsert adds a second row', () => {
    const { file, database, reports } = filled();
    flip(file, 'utxos', 'place', '4', "txid = 'aa'");
    const upsert = () =>
      database.run("INSERT INTO utxos VALUES ('aa', 0, 1, NULL, 'new') ON CONFLICT DO UPDATE SET note = 'new'");
    expect(upsert).toThrow('its row was damaged');
    upsert();
    expect(reports).toEqual(['utxos/aa/0: one bit was flipped']);
    expect(file.all("SELECT place, amount_sat, note FROM utxos WHERE txid = 'aa'")).toEqual([
      { place: 0, amount_sat: 500_000n, note: 'new' },
    ]);
  });

  it('is corrected by the triggers of this version in a database that has those of an earlier one', () => {
    const { file } = filled();
    const { name } = file.get<{ name: string }>("SELECT name FROM sqlite_schema WHERE name GLOB '*utxos*_missing'")!;
    file.execute(`DROP TRIGGER ${name}; CREATE TRIGGER ${name} BEFORE INSERT ON utxos WHEN 0 BEGIN SELECT 1; END;`);
    const { database } = opened(file);
    const version = file.get('PRAGMA schema_version');
    opened(file);
    expect(file.get('PRAGMA schema_version')).toEqual(version);
    flip(file, 'utxos', 'place', '4', "txid = 'aa'");
    expect(() => database.run("INSERT INTO utxos VALUES ('aa', 0, 1, NULL, NULL)")).toThrow('its row was damaged');
  });

  it.each([
    ['a delete leaves its checksum behind', "DELETE FROM utxos WHERE txid = 'aa'"],
    ['an update gives it a second checksum', "UPDATE utxos SET note = 'new' WHERE txid = 'aa'"],
    ['it keeps another row out', "INSERT INTO utxos VALUES ('aa', 4, 1, NULL, NULL)"],
    ['it silently keeps another row out', "INSERT OR IGNORE INTO utxos VALUES ('aa', 4, 1, NULL, NULL)"],
    ['another row replaces it', "INSERT OR REPLACE INTO utxos VALUES ('aa', 4, 1, NULL, NULL)"],
  ])('is corrected in a key before %s', (_, sql) => {
    const { file, database, reports } = filled();
    flip(file, 'utxos', 'place', '4', "txid = 'aa'");
    expect(() => database.run(sql)).toThrow('its row was damaged');
    expect(database.run(sql).changes).toBe(1);
    atOnce(database.check());
    expect(reports).toEqual(['utxos/aa/0: one bit was flipped']);
  });

  it('in a foreign key does not keep a row beyond the deletion of its parent', () => {
    const { file } = filled();
    const { database, reports } = opened(file, { ...RULES, parts: {} });
    const sql = `CREATE TABLE wholes (id TEXT PRIMARY KEY) STRICT; INSERT INTO wholes VALUES ('a'), ('b');
      CREATE TABLE parts (id TEXT PRIMARY KEY REFERENCES wholes ON DELETE CASCADE, text TEXT) STRICT;
      INSERT INTO parts VALUES ('a', 'one'), ('b', 'two');`;
    database.migrate('parts', [{ name: 'parts', sql }]);
    flip(file, 'parts', 'id', "'e'", "id = 'a'");
    database.run("DELETE FROM wholes WHERE id = 'a'");
    for (const _ of [1, 2]) atOnce(database.check());
    expect([reports, file.all('SELECT id FROM parts')]).toEqual([['parts/a: one bit was flipped'], [{ id: 'b' }]]);
  });

  it('is corrected within an hour while the node runs', async () => {
    const { file, database, reports } = filled();
    const clock = new VirtualClock();
    database.checkRegularly(new Tasks(clock), { schedule: (run) => run(), logger: {} as never });
    flip(file, 'bills', 'hash', "x'0307'", "state = 'open'");
    await clock.run({ untilMs: clock.now() + 3_600_001 });
    expect(reports).toEqual(['bills/0207: one bit was flipped']);
  });

  it('is corrected before a write can give it a valid checksum', () => {
    const { file, database, reports } = filled();
    flip(file, 'utxos', 'amount_sat', '500001', "txid = 'aa'");
    const write = () => database.run("UPDATE utxos SET note = 'new' WHERE txid = 'aa'");
    expect(write).toThrow('its row was damaged');
    write();
    expect(reports).toEqual(['utxos/aa/0: one bit was flipped']);
    expect(file.get("SELECT amount_sat, note FROM utxos WHERE txid = 'aa'")).toEqual({
      amount_sat: 500_000n,
      note: 'new',
    });
  });

  it('is corrected in a key before an update can miss its row', () => {
    const { file, database, reports } = filled();
    flip(file, 'bills', 'hash', "x'0101'", "state = 'held'");
    const write = () => database.run("UPDATE bills SET state = 'paid' WHERE hash = x'0100'").changes;
    expect(write).toThrow('its row was damaged');
    expect([write(), reports]).toEqual([1, ['bills/0100: one bit was flipped']]);
  });

  /** Unlike SQL, the disk leaves the indexes as they were. */
  function flippedInFile(table: string, script: string) {
    const folder = mkdtempSync(join(tmpdir(), 'runnel-checksums-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const path = join(folder, 'test.db');
    const rules = { ...RULES, keys: {} };
    const first = opened(openDatabase({ path }), rules).database;
    first.execute(script);
    first.cover();
    first.close();
    const file = openDatabase({ path });
    files.push(file);
    const sound = readFileSync(path);
    const sql = 'SELECT (rootpage - 1) * page_size AS start FROM sqlite_schema, pragma_page_size WHERE name = ?';
    const place = sound.indexOf('marker', file.get<{ start: number }>(sql, table)!.start);
    writeFileSync(path, sound.with(place, sound[place]! ^ 4));
    file.get('PRAGMA shrink_memory');
    const database = new ChecksummedDatabase(file, rules);
    const [reports, fatal] = [[] as boolean[], [] as string[]];
    onDamagedRow(database, ({ isCorrected }) => reports.push(isCorrected));
    database.checkAfter(new Error('a discarded turn'), ({ message }) => fatal.push(message));
    return { file, reports, fatal };
  }

  it.each([
    ['note', "CREATE INDEX by_note ON utxos (note); INSERT INTO utxos VALUES ('aa', 0, 5, NULL, 'marker')"],
    ['txid', "INSERT INTO utxos VALUES ('marker', 0, 5, NULL, '')"],
  ])('is corrected although an index has another %s than the row', (column, script) => {
    const { file, ...outcome } = flippedInFile('utxos', script);
    expect(outcome).toEqual({ reports: [true], fatal: [] });
    expect(file.all(`SELECT ${column} AS value FROM utxos NOT INDEXED`)).toEqual([{ value: 'marker' }]);
    expect(file.get('PRAGMA integrity_check')).toEqual({ integrity_check: 'ok' });
  });

  it('stops a node that would reload it, if it has broken a constraint', () => {
    const script = "CREATE TABLE keys (name TEXT UNIQUE) STRICT; INSERT INTO keys VALUES ('iarker'), ('marker')";
    const { reports, fatal } = flippedInFile('keys', script);
    expect([reports, fatal]).toEqual([[false], [expect.stringContaining('in the table keys')]]);
  });

  it('is corrected by statements that a standby with a sound copy can replay', () => {
    const log: Statement[] = [];
    class Leader extends RecordingDatabase {
      transaction = <T>(work: () => T): T => this.recording(work, (statements) => log.push(...statements));
      close = () => {};
      protected kept = (parameters: Statement['parameters']) => parameters;
    }
    const { file, database } = filled((inner) => new Leader(inner));
    flip(file, 'utxos', 'txid', "'ac'", "txid = 'aa'");
    atOnce(database.check());
    database.run("UPDATE utxos SET amount_sat = 7 WHERE txid = 'aa'");
    const standby = openDatabase({ path: ':memory:' });
    files.push(standby);
    expect(runAgain(standby, log)).toBeUndefined();
    expect(dump(standby)).toEqual(dump(file));
  });
});

describe('more damage', () => {
  it('is reported at each start, and leaves the row as it is', () => {
    const { file } = filled();
    flip(file, 'utxos', 'amount_sat', '123', "txid = 'aa'");
    const damaged = dump(file);
    for (let start = 0; start < 2; start++)
      expect(opened(file).reports).toEqual(['utxos/aa/0: it does not match its checksum']);
    expect(dump(file)).toEqual(damaged);
  });

  it('outlasts a transaction that writes its row twice', () => {
    const { file, database, reports } = filled();
    flip(file, 'utxos', 'amount_sat', '123', "txid = 'aa'");
    const write = () =>
      database.transaction(() =>
        ['one', 'two'].map((note) => database.run("UPDATE utxos SET note = ? WHERE txid = 'aa'", note)),
      );
    expect(write).toThrow('its row was damaged');
    write();
    expect(opened(file).reports).toEqual(reports);
  });

  it('fails only the first write of its row, and outlasts the second', () => {
    const { file, database, reports } = filled();
    flip(file, 'utxos', 'amount_sat', '123', "txid = 'aa'");
    const write = () => database.run("UPDATE utxos SET note = 'new' WHERE txid = 'aa'").changes;
    expect(write).toThrow('its row was damaged');
    expect([write(), reports]).toEqual([1, ['utxos/aa/0: it does not match its checksum']]);
    expect(opened(file).reports).toEqual(reports);
  });

  it('to a key is reported as a missing row and a row without a checksum', () => {
    const { file } = filled();
    flip(file, 'utxos', 'txid', "'zz'", "txid = 'aa'");
    expect(opened(file).reports).toEqual(['utxos/zz/0: it has no checksum', 'utxos: a row is missing']);
  });
});

describe('no damage is reported', () => {
  it('after writes that change one bit, change a key, end a row or are rolled back', () => {
    const { file, database } = filled();
    database.run("UPDATE utxos SET amount_sat = 500001 WHERE txid = 'aa'");
    database.execute("UPDATE utxos SET txid = 'bc' WHERE txid = 'bb'; DELETE FROM notes WHERE text = 'one'");
    database.run("UPDATE bills SET state = iif(state = 'open', 'held', 'paid')");
    const failing = () => {
      database.run('DELETE FROM utxos');
      throw new Error('rolled back');
    };
    expect(() => database.transaction(failing)).toThrow('rolled back');
    const before = dump(file);
    expect([opened(file).reports, dump(file)]).toEqual([[], before]);
    expect(file.all('SELECT list FROM row_checksums').map(Object.values).join()).toBe('bills,notes,utxos,utxos');
  });

  it('after random transactions that write the same rows many times, whose checksums equal new ones', () => {
    const { file, database, reports } = filled();
    const random = new Seeded('many notes');
    const [place, hash] = [() => random.below(3), () => `x'0${random.below(3)}'`];
    const state = () => `'${random.pick(['open', 'held', 'paid'])}'`;
    const writes = [
      () =>
        `INSERT INTO utxos VALUES ('aa', ${place()}, 1, NULL, '') ON CONFLICT DO UPDATE SET amount_sat = ${place()}`,
      () => `INSERT OR REPLACE INTO utxos VALUES ('aa', ${place()}, ${place()}, x'', NULL)`,
      () => `UPDATE OR IGNORE utxos SET place = ${place()} WHERE place = ${place()}`,
      () => `DELETE FROM utxos WHERE place = ${place()}`,
      () => `INSERT OR IGNORE INTO bills VALUES (${hash()}, ${state()}, 1)`,
      () => `UPDATE bills SET state = ${state()}, amount_msat = amount_msat + 1 WHERE hash = ${hash()}`,
      () => `UPDATE OR IGNORE bills SET hash = ${hash()}, state = ${state()} WHERE hash = ${hash()}`,
      () => `DELETE FROM bills WHERE hash = ${hash()}`,
      () => `INSERT INTO notes VALUES (${random.pick(["''", 'NULL', "'a'"])})`,
      () => 'DELETE FROM notes WHERE rowid = (SELECT max(rowid) FROM notes)',
    ];
    for (let round = 0; round < 100; round++) {
      database.transaction(() => {
        for (let left = random.below(12); left > 0; left--) database.run(random.pick(writes)());
      });
      const written = dump(file);
      file.transaction(() => dropChecksums(file));
      database.cover();
      expect(written).toEqual(dump(file));
    }
    expect(reports).toEqual([]);
  });

  it('after another program has written rows, which then get checksums', () => {
    const { file } = filled();
    file.execute("UPDATE utxos SET amount_sat = 123; DELETE FROM notes; INSERT INTO notes VALUES ('three')");
    expect(opened(file).reports).toEqual([]);
    flip(file, 'utxos', 'amount_sat', '122', "txid = 'aa'");
    expect(opened(file).reports).toEqual(['utxos/aa/0: one bit was flipped']);
  });

  it('after the owner has repaired a row that the node could not correct', () => {
    const { file } = filled();
    flip(file, 'utxos', 'amount_sat', '123', "txid = 'aa'");
    expect(opened(file).reports).toEqual(['utxos/aa/0: it does not match its checksum']);
    file.execute("UPDATE utxos SET amount_sat = 500000 WHERE txid = 'aa'");
    const { database, reports } = opened(file);
    database.run("INSERT INTO notes VALUES ('three')");
    expect([reports, opened(file).reports]).toEqual([[], []]);
  });

  it('after a migration that changes one bit and drops a column', () => {
    const { file } = filled();
    const change = 'UPDATE utxos SET amount_sat = amount_sat + 1; ALTER TABLE utxos DROP COLUMN note';
    file.migrate('later', [{ name: 'change', sql: change }]);
    expect(opened(file).reports).toEqual([]);
    flip(file, 'utxos', 'amount_sat', '500000', "txid = 'aa'");
    expect(opened(file).reports).toEqual(['utxos/aa/0: one bit was flipped']);
  });

  it('after a rule has changed', () => {
    const { file } = filled();
    const rules = { ...RULES, utxos: { columns: ['txid', 'place'] } };
    expect([opened(file, rules).reports, opened(file, rules).reports]).toEqual([[], []]);
  });

  it('after a copy has renumbered the rows of a table without a key', () => {
    const { file } = filled();
    flip(file, 'notes', 'rowid', 'rowid + 10', '1');
    expect(opened(file).reports).toEqual([]);
  });
});
