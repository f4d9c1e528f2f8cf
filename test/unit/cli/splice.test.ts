// @module-tag long
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ApiError } from '../../../src/api/errors.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { fake, makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

const address = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';

it.each([
  [['in', 'bob', '0.01btc'], { amountSat: 1_000_000n }],
  [['in', 'bob', 'ALL'], { all: true }],
  [['in', 'bob', '--all', '--feerate', '2sat/vB'], { all: true, feeratePerKw: 500 }],
  [['out', 'bob', '50000'], { amountSat: 50_000n }],
  [['out', 'bob', '50000', address], { amountSat: 50_000n, address }],
  [['out', 'bob', address, '50000'], { amountSat: 50_000n, address }],
  [['out', 'bob', 'all', address], { all: true, address }],
  [['out', 'bob', '--all', address], { all: true, address }],
  [['out', 'bob', `bitcoin:${address}?amount=0.0005`], { amountSat: 50_000n, address }],
])('`splice %j` sends the matching request to the node', async (words, input) => {
  await start();
  expect(await runnel('splice', ...words)).toMatchObject({ status: 0, stderr: '' });
  const name = words[0] === 'in' ? 'spliceIn' : 'spliceOut';
  expect(fake.calls.at(-1)).toEqual({ name, input: { channel: 'bob', ...input } });
});

it.each([
  [['in', 'bob'], 'expected either an amount or all'],
  [['in', 'bob', '5000', '--all'], 'expected either an amount or all'],
  [['in', 'bob', '1.5'], 'a whole number of sat'],
  [['out', 'bob', 'half'], '<amount>: Expected an amount in sat'],
  [['out', 'bob', address], 'expected either an amount or all'],
  [['out', 'bob', '5000', 'home'], '<address>'],
])('splice %j asks the node nothing', async (words, message) => {
  await start();
  expect(await runnel('splice', ...words)).toMatchObject({ status: 2, stderr: expect.stringContaining(message) });
  expect(fake.calls).toEqual([]);
});

it('does not call a splice failed if the node stops during it', async () => {
  await start({
    spliceOut: () => Promise.reject(new ApiError('unavailable', 'node_stopping', 'the node is stopping')),
  });
  const stderr = expect.stringContaining('it is not known whether the channel was spliced');
  expect(await runnel('splice', 'out', 'bob', '50000')).toMatchObject({ status: 5, stderr });
});

it('--wait fails if the channel no longer has the splice', async () => {
  await start({ channel: async () => ({ ...exampleOutput('channel'), error: 'the peer closed the channel' }) });
  const stderr = expect.stringContaining('the splice did not confirm: the peer closed the channel');
  expect(await runnel('splice', 'in', 'bob', '50000', '--wait')).toMatchObject({ status: 1, stderr });
});
