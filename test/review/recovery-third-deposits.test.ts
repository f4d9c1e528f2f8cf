/** Made by a model. Flips a bit in a watched script between giving out its address and the deposit. */
// @module-tag long
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import type { Database } from '../../src/common/storage/database.ts';
import { applyFlips } from '../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { NodeOnFiles } from '../harness/storage/node-on-files.ts';

/** Flips the last bit of `key` in the pages of one table or index. A page may also hold earlier forms of a row. */
function flipInFile(database: Database, tree: string, key: Uint8Array): void {
  database.get('PRAGMA wal_checkpoint(TRUNCATE)');
  const [before, bytes] = [readFileSync(database.path), readFileSync(database.path)];
  const sql = 'SELECT pgoffset AS start, pgsize AS size FROM dbstat WHERE name = ?';
  for (const { start, size } of database.all<{ start: number; size: number }>(sql, tree)) {
    const page = bytes.subarray(start, start + size);
    for (let at = page.indexOf(key); at >= 0; at = page.indexOf(key, at + 1)) page[at + key.length - 1]! ^= 1;
  }
  expect(bytes.equals(before)).toBe(false);
  writeFileSync(database.path, bytes);
  database.get('PRAGMA shrink_memory');
}

async function nodeOnFiles() {
  const mesh = await Mesh.create({ seed: 'keys', nodes: ['alice'], isStrict: false });
  const files = new NodeOnFiles(mesh, 'bob');
  onTestFinished(() => {
    files.remove();
    mesh.end();
  });
  await files.start({});
  return { mesh, files, alice: mesh.named('alice'), bob: files.self };
}

type Flip = (database: Database, script: Uint8Array) => void;

const flipBySql: Flip = (database, script) => {
  const [where, value] = [`script = x'${hexOf(script)}'`, `x'${hexOf(script.with(21, script[21]! ^ 1))}'`];
  expect(applyFlips(database, [{ table: 'wallet_scripts', column: 'script', value, where, name: '' }])).toBe(1);
};

it.each<[string, Flip]>([
  ['in the pages of the table (control)', (database, script) => flipInFile(database, 'wallet_scripts', script)],
  [
    'in the pages of the index',
    (database, script) => flipInFile(database, 'sqlite_autoindex_wallet_scripts_1', script),
  ],
  ['by SQL, as in the search', flipBySql],
])('finds a deposit whose script has flipped %s', async (_, flip) => {
  const { mesh, files, bob } = await nodeOnFiles();
  const { script } = bob.node.wallet.newAddress();
  flip(bob.options.database!, script);
  mesh.chain.fund([{ script, amountSat: 777_777n }]);
  await mesh.mine(2);
  await mesh.runFor(120_000);
  await files.start(await files.stop());
  await mesh.mine(2);
  expect(bob.node.wallet.balance().confirmedSat).toBe(777_777n);
});
