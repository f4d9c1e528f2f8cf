/** Made by a model. Flips one bit in the file of a stopped node, and opens and checks the file as a start does. */
// @module-tag long
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { hexOf } from '../../protocols/hex.ts';
import { openNodeDatabase } from '../../src/adapters/sqlite/node-database.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { noteDamage } from '../../src/adapters/sqlite/start-check.ts';
import { atOnce } from '../../src/common/runtime/slices.ts';
import { StorageError, type Database } from '../../src/common/storage/database.ts';
import { ChecksummedDatabase } from '../../src/common/storage/row-checksums/checksummed-database.ts';
import { PAGE_BYTES } from '../../src/daemon/data-files.ts';
import { checkDatabase } from '../../src/daemon/doctor/database-check.ts';
import { NODE_CHECKSUMS, NODE_MIGRATIONS } from '../../src/features/all/node.ts';

const hashOf = (name: string): Uint8Array => sha256(Buffer.from(name));
const MASKS = [1, 2, 4, 8, 16, 32, 64, 128];

/** Makes a file with a node's schema and checksums. `select` reads the rows that must survive. */
function nodeFile(select: string, ...fills: ((database: Database) => void)[]) {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-sixth-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'runnel.db');
  const database = new ChecksummedDatabase(openDatabase({ path, pageBytes: PAGE_BYTES }), NODE_CHECKSUMS);
  for (const [component, migrations] of Object.entries(NODE_MIGRATIONS)) database.migrate(component, migrations);
  database.cover();
  for (const fill of fills) database.transaction(() => fill(database));
  const rowsIn = (file: Database): string[] => file.all(select).map((row) => Object.values(row).join());
  const rows = rowsIn(database);
  const pages = database.all<{ name: string; page: number; type: string }>(
    'SELECT name, pageno AS page, pagetype AS type FROM dbstat ORDER BY name, path',
  );
  database.close();
  const bytes = readFileSync(path);

  /** Returns a folder with the damaged file, which a query or the background check has noticed. */
  function flipped(at: number, mask: number): string {
    const [copy, damaged] = [mkdtempSync(join(folder, 'copy-')), Buffer.from(bytes)];
    damaged[at]! ^= mask;
    writeFileSync(join(copy, 'runnel.db'), damaged);
    noteDamage(join(copy, 'runnel.db'));
    return copy;
  }

  /** Returns `whole` if the node starts with all rows, and else what has gone wrong. */
  function startWith(at: number, mask: number): string {
    const copy = join(flipped(at, mask), 'runnel.db');
    try {
      const file = new ChecksummedDatabase(openNodeDatabase(copy, PAGE_BYTES, NODE_CHECKSUMS).database, NODE_CHECKSUMS);
      atOnce(file.check());
      const kept = new Set(rowsIn(file));
      file.close();
      const { length } = rows.filter((row) => !kept.has(row));
      return length === 0 ? 'whole' : `starts with ${length} of ${rows.length} rows lost or wrong`;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return `does not start: ${error.message.replaceAll(copy, 'runnel.db')}`;
    }
  }

  const pagesOf = (tree: string, type?: string): number[] =>
    pages.flatMap((each) => (each.name === tree && each.type === (type ?? each.type) ? each.page : []));
  function cellsOf(page: number, headerBytes = 8): number[] {
    const start = (page - 1) * PAGE_BYTES;
    const length = bytes.readUInt16BE(start + 3);
    return Array.from({ length }, (_, cell) => start + bytes.readUInt16BE(start + headerBytes + 2 * cell));
  }
  /** Lists the flips that make the page number at `at`, of four bytes, name one of `targets`. */
  const flipsTo = (at: number, targets: readonly number[]): [at: number, mask: number][] =>
    [2, 3].flatMap((byte) =>
      MASKS.filter((mask) => targets.includes(bytes.readUInt32BE(at) ^ (mask << (8 * (3 - byte))))).map(
        (mask): [number, number] => [at + byte, mask],
      ),
    );
  return { bytes, pagesOf, cellsOf, flipsTo, flipped, startWith };
}

const isHarmful = (outcome: string): boolean => outcome.startsWith('starts with');
const addChannel = (database: Database): unknown =>
  database.run("INSERT INTO channels (channel_index, peer, row, ended) VALUES (0, x'02', '', 0)");
const addSweep = (database: Database, count: number, size: number): unknown =>
  database.run(
    'INSERT INTO sweeps VALUES (?, ?, 1, 253, 1, 1, NULL)',
    hexOf(hashOf(`sweep ${count}`)),
    new Uint8Array(size).fill(7),
  );

it("does not start with deleted rows in place of a table's own if its root page has become a free page", () => {
  const sql = "INSERT INTO nwc_requests VALUES (?, 1, ?, 'pay_invoice', 'nip44_v2', NULL, ?)";
  const file = nodeFile(
    'SELECT * FROM nwc_requests',
    (database) => {
      for (let count = 0; count < 3_000; count++) database.run(sql, `request ${count}`, count, 'a'.repeat(300));
    },
    // Old requests are pruned, which leaves free pages.
    (database) => database.run('DELETE FROM nwc_requests WHERE created_at < 2990'),
  );
  // In its row of `sqlite_schema`, the number follows the names. This is the higher of its two bytes.
  const names = 'tablenwc_requestsnwc_requests';
  const cells = file.pagesOf('sqlite_schema', 'leaf').flatMap((page) => file.cellsOf(page));
  const cell = cells.find((start) => file.bytes.subarray(start, start + 45).includes(names))!;
  const at = file.bytes.indexOf(names, cell) + names.length;
  expect(file.bytes.readUInt16BE(at)).toBe(file.pagesOf('nwc_requests')[0]);
  expect([2, 4].map((mask) => file.startWith(at, mask)).filter(isHarmful)).toEqual([]);
});

it("does not start with a wrong row if the row's overflow page has become a page of the table's own index", () => {
  const file = nodeFile('SELECT txid, hex(raw), fee_sat, feerate_per_kw, first_height FROM sweeps', (database) => {
    for (let count = 0; count < 30; count++) addSweep(database, count, 1_200);
  });
  const leaves = file.pagesOf('sweeps', 'leaf');
  // The number of the overflow page follows the part of the row that is in the leaf.
  const flips = file.pagesOf('sweeps', 'overflow').flatMap((page) => {
    const end = Buffer.of(7, 7, 0, 0, page >> 8, page % 256);
    const at = leaves.map((leaf) => file.bytes.indexOf(end, (leaf - 1) * PAGE_BYTES)).find((place) => place >= 0)!;
    return file.flipsTo(at + 2, file.pagesOf('sqlite_autoindex_sweeps_1'));
  });
  expect(flips).not.toEqual([]);
  expect(flips.map((flip) => file.startWith(...flip)).filter(isHarmful)).toEqual([]);
});

it("salvages the journal if one of its page numbers has come to name a page of the journal's index", () => {
  const file = nodeFile('SELECT sequence, hex(hash) FROM journal WHERE sequence >= 390', (database) => {
    addChannel(database);
    for (let count = 0; count < 400; count++)
      database.run('INSERT INTO journal VALUES (0, ?, ?, ?, NULL, 1)', count, hashOf(`${count}`), 'a'.repeat(100));
    database.run('INSERT INTO journal_checkpoints VALUES (0, 390)');
  });
  const cells = file.cellsOf(file.pagesOf('journal', 'internal')[0]!, 12).slice(0, 40);
  const flips = cells.flatMap((cell) => file.flipsTo(cell, file.pagesOf('sqlite_autoindex_journal_1', 'leaf')));
  expect(flips).not.toEqual([]);
  expect(new Set(flips.slice(0, 6).map((flip) => file.startWith(...flip)))).toEqual(new Set(['whole']));
});

it('does not delete a past HTLC whose values are all intact, and whose key no other row has', () => {
  const file = nodeFile('SELECT id_u64, hex(payment_hash) FROM past_htlcs', (database) => {
    addChannel(database);
    for (let id = 2; id < 5; id++)
      database.run("INSERT INTO past_htlcs VALUES (0, ?, 'offered', 5000000, ?, 500, 2, 3, 9)", id, hashOf(`${id}`));
  });
  // In the row's header, 76 stands for a blob of 32 bytes, and 77 for a text of that size.
  const at = file.bytes.indexOf(76, file.cellsOf(file.pagesOf('past_htlcs')[0]!)[1]! + 2);
  expect([file.startWith(at, 1)].filter(isHarmful)).toEqual([]);
});

it('lets the doctor promise a repair only if the start makes it', async () => {
  const file = nodeFile('SELECT txid FROM sweeps', (database) => addSweep(database, 0, 32));
  const at = file.bytes.indexOf(76, file.cellsOf(file.pagesOf('sweeps')[0]!)[0]! + 2);
  const advice = JSON.stringify(await checkDatabase(file.flipped(at, 1), () => {}));
  const outcome = file.startWith(at, 1);
  expect(advice.includes('which repairs this'), outcome).toBe(outcome === 'whole');
});
