/** Damages a key or a page number in a file, and repairs the file as a start does. */
// @module-tag long
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { repairFile } from '../../../../src/adapters/sqlite/repair-file.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { onDamagedRow } from '../../../../src/common/storage/damaged-rows.ts';
import { ChecksummedDatabase } from '../../../../src/common/storage/row-checksums/checksummed-database.ts';
import type { ChecksumRules } from '../../../../src/common/storage/row-checksums/covered-table.ts';

const PAGE_BYTES = 1_024;

function fileWith(script: string, rules: ChecksumRules = {}) {
  const path = join(mkdtempSync(join(tmpdir(), 'runnel-keys-')), 'node.db');
  onTestFinished(() => rmSync(join(path, '..'), { recursive: true }));
  const made = new ChecksummedDatabase(openDatabase({ path, pageBytes: PAGE_BYTES }), rules);
  made.execute(script);
  made.cover();
  const pages = made.all<{ name: string; page: number; type: string }>(
    'SELECT name, pageno AS page, pagetype AS type FROM dbstat',
  );
  made.close();
  const sound = readFileSync(path);

  /** Flips a byte that lies `offset` after the start of `text` in the pages of `table`. */
  function flip(table: string, text: string, offset: number, mask: number): void {
    const at = pages
      .filter(({ name }) => name === table)
      .map(({ page }) => sound.subarray(0, page * PAGE_BYTES).indexOf(text, (page - 1) * PAGE_BYTES, 'latin1'))
      .find((place) => place >= 0)!;
    writeFileSync(path, sound.with(at + offset, sound[at + offset]! ^ mask));
  }

  function start() {
    const repaired = repairFile(path, rules);
    const database = new ChecksummedDatabase(openDatabase({ path }), rules);
    const reports: string[] = [];
    onDamagedRow(database, ({ name }) => reports.push(name));
    atOnce(database.check());
    database.cover();
    const notes = database.all<{ note: string }>('SELECT note FROM items ORDER BY note').map(({ note }) => note);
    const numChecksums = 'items' in rules ? database.all('SELECT 1 FROM row_checksums').length : 0;
    database.close();
    expect(repairFile(path, rules)).toBeUndefined();
    return { repaired, notes, reports, numChecksums };
  }
  return { path, pages, flip, start };
}

const COVERED = { items: { where: "$.note = 'live'" } };

it.each([0, 98, 99, 100, 199, 249])(
  'keeps all 250 rows of a table without a rowid if key %i is out of order',
  (key) => {
    const file = fileWith(
      `CREATE TABLE items (name TEXT PRIMARY KEY, note TEXT) STRICT, WITHOUT ROWID;
     INSERT INTO items VALUES ${Array.from({ length: 250 }, (_, at) => `('m${1_000 + at}', '${at}')`).join()}`,
    );
    for (const mask of [0x08, 0x10]) {
      file.flip('items', `m${1_000 + key}`, 0, mask);
      expect(new Set(file.start().notes).size).toBe(250);
    }
  },
);

it('repairs a flipped rowid among sparse ones, which no neighbour or checksum names', () => {
  const file = fileWith(
    `CREATE TABLE items (id INTEGER PRIMARY KEY, note TEXT) STRICT;
     INSERT INTO items VALUES (10, 'first'), (20, 'second'), (30, 'third')`,
  );
  // The rowid precedes a header of three bytes.
  file.flip('items', 'second', -4, 64);
  const { repaired, notes } = file.start();
  expect([repaired, notes]).toEqual([expect.stringContaining('out of order'), ['first', 'second', 'third']]);
});

it('repairs a flipped rowid if two other rows have the same checksum, as is likely among 100,000', () => {
  const script = `CREATE TABLE items (note TEXT) STRICT; INSERT INTO items VALUES ('same'), ('other'), ('same')`;
  const file = fileWith(script, { items: {} });
  file.flip('items', 'other', -3, 64);
  expect(file.start()).toMatchObject({ notes: ['other', 'same', 'same'], reports: [] });
});

it.each([
  ['NULL', 8],
  ['an empty blob', 4],
])('restores a 0 that a bit in the header of its row has turned into %s', (_, mask) => {
  const file = fileWith(
    `CREATE TABLE items (note TEXT, count INTEGER NOT NULL) STRICT; INSERT INTO items VALUES ('first', 0)`,
  );
  file.flip('items', 'first', -1, mask);
  const { repaired, notes } = file.start();
  expect([repaired, notes]).toEqual([expect.stringContaining('value in items.count'), ['first']]);
});

it.each([
  ['its primary key', '(name TEXT PRIMARY KEY, note TEXT) STRICT, WITHOUT ROWID'],
  ['a unique index', '(name TEXT, note TEXT) STRICT; CREATE UNIQUE INDEX names ON items (name)'],
])('leaves out one of two records that have become equal in %s, and says so', (_, layout) => {
  const file = fileWith(
    `CREATE TABLE items ${layout}; INSERT INTO items VALUES ('key2', 'a'), ('key3', 'b'), ('key9', 'c')`,
  );
  file.flip('items', 'key2', 3, 1);
  expect(() => repairFile(file.path, {}, { needsAllRows: true })).toThrow('its table items has an invalid row');
  expect(readdirSync(join(file.path, '..'))).not.toContain('node.db.repairing');
  const { repaired, notes } = file.start();
  expect([repaired, notes]).toEqual([expect.stringContaining('lacks one row of items'), ['a', 'c']]);
});

it.each([
  ['an earlier', "('key2', 'done'), ('key3', 'live')"],
  ['a later', "('key3', 'live'), ('key2', 'done')"],
])('keeps the row with a checksum if %s record has got its key', (_, rows) => {
  const script = `CREATE TABLE items (name TEXT PRIMARY KEY, note TEXT) STRICT; INSERT INTO items VALUES ${rows}`;
  const file = fileWith(script, COVERED);
  file.flip('items', 'key2', 3, 1);
  expect(file.start()).toMatchObject({ notes: ['live'], reports: [] });
});

const TWO_LIVE = `CREATE TABLE items (name TEXT PRIMARY KEY, note TEXT) STRICT;
  INSERT INTO items VALUES ('key0', 'live'), ('key1', 'live'), ('key7', 'live')`;

it('refuses to leave out a row with a checksum', () => {
  const file = fileWith(TWO_LIVE, COVERED);
  file.flip('items', 'key0', 3, 7);
  expect(file.start).toThrow('invalid row');
});

it('computes the checksums again if the keys of two have become equal', () => {
  const file = fileWith(TWO_LIVE, COVERED);
  file.flip('row_checksums', 'key0', 3, 1);
  expect(file.start()).toMatchObject({ notes: ['live', 'live', 'live'], reports: [], numChecksums: 3 });
});

it('refuses a rowid that is out of order if another row has an earlier value, as in an outdated page', () => {
  const file = fileWith(
    `CREATE TABLE items (id INTEGER PRIMARY KEY, note TEXT) STRICT;
     INSERT INTO items VALUES (1, 'first'), (2, 'second'), (3, 'third'), (4, 'fourth')`,
    { items: {} },
  );
  file.flip('items', 'second', -4, 64);
  writeFileSync(file.path, readFileSync(file.path, 'latin1').replace('fourth', 'former'), 'latin1');
  expect(file.start).toThrow('the rows of its table items are out of order');
});

it("refuses a table without a rowid whose root page has become that of another table's index", () => {
  // The table has page 2, and the index page 6.
  const others = ['others', 'more', 'most'].map((name) => `CREATE TABLE ${name} (note TEXT);`).join('');
  const file = fileWith(
    `CREATE TABLE items (name TEXT PRIMARY KEY, note TEXT) WITHOUT ROWID; ${others}
     CREATE INDEX empty ON others (note); INSERT INTO items VALUES ('key', 'note')`,
  );
  file.flip('sqlite_schema', 'tableitemsitems', 'tableitemsitems'.length, 4);
  expect(file.start).toThrow('2nd reference to page 6');
});

it('loses no row of a table, whichever leaf a page number has come to name', () => {
  const rows = Array.from(
    { length: 60 },
    (_, at) => `('key ${1_000 + at}', 'a long note, number ${1_000 + at}')`,
  ).join();
  const file = fileWith(
    `CREATE TABLE items (name TEXT PRIMARY KEY, note TEXT) WITHOUT ROWID; CREATE INDEX own ON items (note);
     CREATE TABLE others (name TEXT, note TEXT); CREATE INDEX foreign_notes ON others (note);
     CREATE TABLE rates (name TEXT PRIMARY KEY, note TEXT) WITHOUT ROWID;
     ${['items', 'others', 'rates'].map((table) => `INSERT INTO ${table} VALUES ${rows};`).join('')}`,
  );
  const [sound, { notes }] = [readFileSync(file.path), file.start()];
  const repaired = new Set<string>();
  for (const parent of file.pages.filter(({ type }) => type === 'internal')) {
    // An interior page has the number of its last child at offset 8.
    const at = (parent.page - 1) * PAGE_BYTES + 8;
    for (const leaf of file.pages.filter(({ type, page }) => type === 'leaf' && page !== sound.readUInt32BE(at))) {
      const bytes = Buffer.from(sound);
      bytes.writeUInt32BE(leaf.page, at);
      writeFileSync(file.path, bytes);
      let kept;
      try {
        kept = file.start().notes;
      } catch (error) {
        expect(error).toMatchObject({ code: 'storage_damaged' });
        continue;
      }
      expect(kept, `${parent.name} names a leaf of ${leaf.name}`).toEqual(notes);
      repaired.add(`${parent.name} to ${leaf.name}`);
    }
  }
  expect([...repaired]).toEqual(
    expect.arrayContaining(['foreign_notes to items', 'foreign_notes to others', 'rates to items']),
  );
  expect([...repaired].filter((each) => /^(items|others) /.test(each))).toEqual([]);
});
