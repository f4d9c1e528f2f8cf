/** Made by a model. The search flips a bit by SQL, which also updates the indexes. A disk leaves them as they were. */
// @module-tag long
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { imageOf, restoreImage } from '../../src/adapters/sqlite/database-image.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import type { Database } from '../../src/common/storage/database.ts';
import { applyFlips } from '../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { channelOf } from '../harness/endings/endings.ts';
import { heldForward } from '../harness/endings/faults.ts';
import { restart } from '../harness/losses/attacks.ts';

const outgoingOf = (database: Database): number | undefined =>
  database.get<{ value: number }>('SELECT outgoing_channel AS value FROM circuits NOT INDEXED')?.value;

function flipBySql(database: Database): void {
  const value = String(outgoingOf(database)! ^ 1);
  applyFlips(database, [{ table: 'circuits', column: 'outgoing_channel', value, where: '1', name: '' }]);
}

/** The channel's index has two bytes here, and is the only such value after the payment hash. */
function flipInFile(database: Database): void {
  database.get('PRAGMA wal_checkpoint(TRUNCATE)');
  const { page, size, hash } = database.get<{ page: number; size: number; hash: Uint8Array }>(
    `SELECT rootpage AS page, page_size AS size, payment_hash AS hash FROM sqlite_schema, pragma_page_size, circuits
       WHERE name = 'circuits'`,
  )!;
  const [bytes, index] = [readFileSync(database.path), outgoingOf(database)!];
  const start = bytes.indexOf(hash, (page - 1) * size) + hash.length;
  bytes[bytes.indexOf(Uint8Array.of(index >> 8, index), start) + 1]! ^= 1;
  writeFileSync(database.path, bytes);
  database.get('PRAGMA shrink_memory');
}

it.each([
  ['by SQL (control)', flipBySql],
  ['in the file', flipInFile],
])('settles a forward after a discarded turn, if its outgoing channel has flipped %s', async (_, flip) => {
  const { mesh, payer, forwarder: node, payee, holder, hash } = await heldForward();
  const folder = mkdtempSync(join(tmpdir(), 'runnel-index-'));
  const database = openDatabase({ path: join(folder, 'runnel.db') });
  onTestFinished(() => {
    node.crash();
    database.close();
    rmSync(folder, { recursive: true });
  });
  node.crash();
  restoreImage(database, imageOf(node.database));
  node.database = database;
  await restart(mesh, node);
  await mesh.until('both peers are back', () => [payer, payee].every((peer) => channelOf(node, peer).isUsable));

  flip(database);
  expect(outgoingOf(database)).toBe(channelOf(node, payee).index ^ 1);
  node.failCommit(1, 'storage_constraint');
  await mesh.mine(1);
  await mesh.runFor(60_000);
  const counts = (): number[] => [payer, payee].map((peer) => channelOf(node, peer).htlcs.size);
  expect(counts()).toEqual([1, 1]);
  const { toLocalMsat } = channelOf(node, payer).data;
  await holder.answer(mesh, hash);
  await mesh.runFor(60_000);
  expect([node.isUp, counts()]).toEqual([true, [0, 0]]);
  expect(channelOf(node, payer).data.toLocalMsat - toLocalMsat).toBeGreaterThan(100_000_000n);
});
