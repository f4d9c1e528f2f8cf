/** Made by a model. Flips one bit in the file of a stopped node, and opens and checks the file as a start does. */
// @module-tag long
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { hexOf } from '../../protocols/hex.ts';
import { openNodeDatabase } from '../../src/adapters/sqlite/node-database.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { atOnce } from '../../src/common/runtime/slices.ts';
import type { Database } from '../../src/common/storage/database.ts';
import { ChecksummedDatabase } from '../../src/common/storage/row-checksums/checksummed-database.ts';
import { PAGE_BYTES } from '../../src/daemon/data-files.ts';
import { NODE_CHECKSUMS, NODE_MIGRATIONS } from '../../src/features/all/node.ts';

const txidOf = (name: string): string => hexOf(sha256(Buffer.from(name)));

/** Makes a file with a node's schema and checksums. */
function nodeFile(table: string, order: string, fill: (database: Database) => void) {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-rows-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'runnel.db');
  const database = new ChecksummedDatabase(openDatabase({ path, pageBytes: PAGE_BYTES }), NODE_CHECKSUMS);
  for (const [component, migrations] of Object.entries(NODE_MIGRATIONS)) database.migrate(component, migrations);
  database.cover();
  database.transaction(() => fill(database));
  const rowsIn = (file: Database): string[] =>
    file.all(`SELECT * FROM ${table} ORDER BY ${order}`).map((row) => Object.values(row).join());
  const rows = rowsIn(database);
  const pages = database.all<{ name: string; page: number; type: string }>(
    'SELECT name, pageno AS page, pagetype AS type FROM dbstat ORDER BY name, path',
  );
  database.close();
  const bytes = readFileSync(path);
  let numCopies = 0;

  /** Returns `whole` if the node starts with all rows of the table, and else what has gone wrong. */
  function startWith(at: number, mask: number): string {
    const copy = join(mkdtempSync(join(folder, `${numCopies++}-`)), 'runnel.db');
    writeFileSync(copy, bytes.with(at, bytes[at]! ^ mask));
    try {
      const file = new ChecksummedDatabase(openNodeDatabase(copy, PAGE_BYTES, NODE_CHECKSUMS).database, NODE_CHECKSUMS);
      atOnce(file.check());
      const kept = new Set(rowsIn(file));
      file.close();
      const { length } = rows.filter((row) => !kept.has(row));
      return length === 0 ? 'whole' : `starts without ${length} of ${rows.length} rows`;
    } catch (error) {
      return `does not start: ${(error as Error).message.replaceAll(copy, 'runnel.db')}`;
    }
  }

  const pagesOf = (tree: string, type?: string): number[] =>
    pages.flatMap((each) => (each.name === tree && each.type === (type ?? each.type) ? each.page : []));
  /** Returns the places of a page's cells in the file. */
  function cellsOf(page: number, headerBytes = 8): number[] {
    const start = (page - 1) * PAGE_BYTES;
    const length = bytes.readUInt16BE(start + 3);
    return Array.from({ length }, (_, cell) => start + bytes.readUInt16BE(start + headerBytes + 2 * cell));
  }
  /** Lists the rowids, which must be below 128. Each follows the size of its row, of one or two bytes. */
  const rowids = pagesOf(table, 'leaf').map((page) => cellsOf(page).map((cell) => cell + (bytes[cell]! < 128 ? 1 : 2)));
  const placeOf = (rowid: number): number => rowids.flat().find((at) => bytes[at] === rowid)!;
  return { bytes, rows, pagesOf, cellsOf, rowids, placeOf, startWith };
}

describe('one flipped bit in the key of a row of wallet_inputs', () => {
  it.each([
    ['the 13th row (control)', 12],
    ['the 97th row', 96],
    ['the 100th row, which ends a batch of the copy', 99],
    ['the 151st row', 150],
  ])('is corrected if it is %s', (_, place) => {
    const file = nodeFile('wallet_inputs', 'spent_txid, spent_index, txid', (database) => {
      for (let count = 0; count < 250; count++) {
        const txid = txidOf(`spender ${count}`);
        database.run('INSERT INTO wallet_transactions (txid, block_height, is_coinbase) VALUES (?, 1, 0)', txid);
        database.run('INSERT INTO wallet_inputs VALUES (?, ?, 0)', txid, txidOf(`spent ${count}`));
      }
    });
    const key = file.rows[place]!.split(',')[1]!;
    const cells = [
      ...file.pagesOf('wallet_inputs', 'leaf').flatMap((page) => file.cellsOf(page)),
      ...file.pagesOf('wallet_inputs', 'internal').flatMap((page) => file.cellsOf(page, 12)),
    ];
    // The key follows the few bytes of the cell's header.
    const cell = cells.find((start) => file.bytes.subarray(start, start + 80).includes(key))!;
    expect(file.startWith(file.bytes.indexOf(key, cell), 0x40)).toBe('whole');
  });
});

describe('one flipped bit in a rowid does not keep the node from starting', () => {
  it.each([
    ['other values (control)', 'unconfirmed'],
    ['the same values', 'suspect'],
  ])("if it makes the key that of the next row, which has %s, as two unverified channels' rows do", (_, state) => {
    const file = nodeFile('doubted_channels', 'channel_index', (database) => {
      database.run("INSERT INTO doubted_channels VALUES (2, 'suspect', 100), (3, ?, 100)", state);
    });
    expect(file.startWith(file.placeOf(2), 1)).toBe('whole');
  });

  it.each([
    ['a neighbour is left (control)', '3'],
    ['the rows around it have been deleted', '3, 5'],
  ])('if the row is a sweep, whose rowid means nothing, and %s', (_, deleted) => {
    const file = nodeFile('sweeps', 'txid', (database) => {
      for (let count = 1; count <= 6; count++)
        database.run("INSERT INTO sweeps VALUES (?, x'00', 1, 253, 1, 1, NULL)", txidOf(`sweep ${count}`));
      database.run(`DELETE FROM sweeps WHERE rowid IN (${deleted})`);
    });
    expect(file.startWith(file.placeOf(4), 64)).toBe('whole');
  });

  it('if the rows are still in order, and only the parent page disagrees', () => {
    const file = nodeFile('channels', 'channel_index', (database) => {
      const sql = "INSERT INTO channels (channel_index, peer, row, ended) VALUES (?, x'02', ?, 0)";
      for (let index = 2; index <= 20; index += 2) database.run(sql, index, 'a'.repeat(400));
    });
    // The parent page has the last rowid of each leaf. This one becomes the unused number after it.
    expect(file.startWith(file.rowids[0]!.at(-1)!, 1)).toBe('whole');
  });
});

it('starts after one bit of a page number in an index has flipped, since every table is intact', () => {
  const index = 'sqlite_autoindex_sweeps_1';
  const file = nodeFile('sweeps', 'txid', (database) => {
    for (let count = 0; count < 40; count++)
      database.run("INSERT INTO sweeps VALUES (?, x'00', 1, 253, 1, 1, NULL)", txidOf(`sweep ${count}`));
  });
  // A cell of an interior page begins with the number of its child page, in four bytes.
  const [cell] = file.cellsOf(file.pagesOf(index, 'internal')[0]!, 12);
  const outcomes = [2, 3].flatMap((byte) =>
    [1, 2, 4, 8, 16, 32, 64, 128].map((mask) => file.startWith(cell! + byte, mask)),
  );
  expect(outcomes.filter((outcome) => outcome !== 'whole')).toEqual([]);
});

it("starts after one bit of an index's root page number has flipped, since every table is intact", () => {
  const index = 'sqlite_autoindex_sweeps_1';
  const file = nodeFile('sweeps', 'txid', (database) => {
    database.run("INSERT INTO sweeps VALUES (?, x'00', 1, 253, 1, 1, NULL)", txidOf('sweep'));
  });
  const [root] = file.pagesOf(index);
  // In its row of `sqlite_schema`, the number follows the names, in one or two bytes.
  const names = `index${index}sweeps`;
  const start = file.bytes.indexOf(names) + names.length;
  const at = root! < 128 ? start : start + 1;
  expect(file.bytes[at]).toBe(root! % 256);
  const outcomes = [1, 2, 4, 8, 16, 32, 64].map((mask) => file.startWith(at, mask));
  expect(outcomes.filter((outcome) => outcome !== 'whole')).toEqual([]);
});
