/** Made by a model. Flips a bit in a watched script between giving out its address and the deposit. */
// @module-tag long
import { expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import type { Database } from '../../src/common/storage/database.ts';
import { applyFlips } from '../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { flipInFile, nodeOnFiles } from '../harness/storage/file-flips.ts';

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
