/** Made by a model. Flips a bit that a running validating signer cannot correct, and lets it discard a turn. */
// @module-tag long
import { expect, it, onTestFinished, vi } from 'vitest';
import type { ConnectedDatabase } from '../../src/adapters/sqlite/connected-database.ts';
import { MeshProcess } from '../../src/devnet/testing/simulated/process.ts';
import { Bench } from '../harness/signer/bench.ts';

/** Changes the table as a disk does, through a twin that has the same pages but no constraints and no triggers. */
function damage(database: ConnectedDatabase, change: string): void {
  database.editSchema(`INSERT INTO sqlite_schema SELECT type, 'twin', 'twin', rootpage,
    'CREATE TABLE twin (id INTEGER PRIMARY KEY, ' ||
      (SELECT group_concat(name) FROM pragma_table_info('wallet_state') WHERE NOT pk) || ')'
    FROM sqlite_schema WHERE name = 'wallet_state'`);
  expect(database.run(`UPDATE twin SET ${change}`).changes).toBe(1);
  database.editSchema("DELETE FROM sqlite_schema WHERE name = 'twin'");
}

it.each([
  ['goes on if it can correct the row', 'next_receive = next_receive | 64', []],
  ['goes on if the correction satisfies a CHECK constraint again', 'id = id | 2', []],
  [
    'stops if the bit has turned a required 0 into NULL',
    'restore_gap = NULL',
    [expect.stringMatching(/signer cannot go on: .*a bit has flipped in the table wallet_state/)],
  ],
])('a signer that discards a turn after a bit has flipped %s', async (_, change, problems) => {
  const open = vi.spyOn(MeshProcess.prototype, 'database');
  onTestFinished(() => open.mockRestore());
  const bench = await Bench.start();
  const { signer, mesh } = bench;
  damage(open.mock.lastCall?.[0] as ConnectedDatabase, change);

  const persist = vi.spyOn(bench.context.store, 'persist').mockThrowOnce(new Error('the turn fails'));
  const { request } = bench.draft({ by: 'peer' });
  signer.act((running) => void running.answer([request]).catch(() => {}));
  await mesh.runFor(1_000);

  expect(persist).toHaveBeenCalled();
  expect(mesh.problems.splice(0)).toEqual(problems);
  expect(signer.isUp).toBe(problems.length === 0);
});
