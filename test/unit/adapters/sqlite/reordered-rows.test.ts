import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { repairFile } from '../../../../src/adapters/sqlite/repair-file.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { ChecksummedDatabase } from '../../../../src/common/storage/row-checksums/checksummed-database.ts';

const [RULES, NUMBERED, NAMED] = [
  { items: {} },
  'id INTEGER PRIMARY KEY, name TEXT',
  'id INTEGER, name TEXT PRIMARY KEY',
];
const DENSE = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12];

/** Returns a file in which `mask` has changed the rowid `flipped`, and its rows before that. */
function damaged(columns: string, rowids: readonly number[], flipped: number, mask: number) {
  const path = join(mkdtempSync(join(tmpdir(), 'runnel-rowids-')), 'node.db');
  onTestFinished(() => rmSync(join(path, '..'), { recursive: true }));
  const database = new ChecksummedDatabase(openDatabase({ path }), RULES);
  database.execute(`CREATE TABLE items (${columns}) STRICT`);
  for (const id of rowids) database.run('INSERT INTO items (rowid, name) VALUES (?, ?)', id, `item ${id}.`);
  database.cover();
  database.close();
  const rows = () => {
    const file = openDatabase({ path, readonly: true });
    onTestFinished(() => file.close());
    return file.all('SELECT rowid AS position, * FROM items NOT INDEXED');
  };
  const [before, bytes] = [rows(), readFileSync(path)];
  // The rowid precedes a header of three bytes.
  const at = bytes.indexOf(`item ${flipped}.`) - 4;
  expect(bytes[at]).toBe(flipped);
  bytes[at]! ^= mask;
  writeFileSync(path, bytes);
  return { path, before, rows };
}

it.each([
  ['the key, to that of an earlier row', NUMBERED, DENSE, 10, 2],
  ['the key, to that of a later row', NUMBERED, DENSE, 8, 1],
  ['the key of the last row, which only its checksum tells', NUMBERED, [3, 40, 100], 100, 64],
  ['the key, if either of two rows could be the damaged one', NUMBERED, [1, 5, 7, 9], 7, 2],
  ['a rowid that only orders the rows', NAMED, DENSE, 5, 32],
  ['the last such rowid', NAMED, DENSE, 12, 8],
])('repairs a flipped bit in %s', (_, columns, rowids, flipped, mask) => {
  const { path, before, rows } = damaged(columns, rowids, flipped, mask);
  expect(repairFile(path, RULES)).toContain('out of order');
  expect([rows(), repairFile(path, RULES)]).toEqual([before, undefined]);
});

it('refuses a rowid that no single bit puts in order, and leaves the file as it is', () => {
  const { path } = damaged(NUMBERED, DENSE, 5, 0x70);
  const bytes = readFileSync(path);
  expect(() => repairFile(path, RULES)).toThrow('the rows of its table items are out of order');
  expect(readFileSync(path).equals(bytes)).toBe(true);
});
