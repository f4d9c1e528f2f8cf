import { expect, it } from 'vitest';
import { reportDamage } from '../../../src/common/storage/damaged-rows.ts';
import { contract } from '../../../src/features/all/contract.ts';
import { withSkippedRows } from '../../../src/node/skipped-rows.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { fake } from '../../harness/fakes.ts';

it.each([
  ['utxos', 'wallet_outputs'],
  ['graph', 'gossip_nodes'],
] as const)('%s names its own damaged row, and none that other work meets between its slices', async (name, table) => {
  const database = fake({});
  const call = async () => {
    await Promise.resolve();
    reportDamage(database, [table, 1], 'it cannot be decoded');
    return exampleOutput(name);
  };
  const responding = withSkippedRows({ [name]: call }, contract, database)[name]?.();
  reportDamage(database, ['payments', 2], 'it cannot be decoded');
  expect(await responding).toMatchObject({ skippedRows: [`${table}/1`] });
});
