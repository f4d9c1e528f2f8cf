import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { dataDir, fake, makeFolder, runnel, start, stop, type Result } from '../../harness/cli/in-process.ts';

beforeEach(async () => {
  makeFolder();
  await start();
});
afterEach(stop);

function openMany(text: string): Promise<Result> {
  const file = join(dataDir, 'peers.csv');
  writeFileSync(file, text);
  return runnel('open', '--many', file, '--yes');
}

it.each([
  ['bob,100000\n,\n', 'bob', 100_000n],
  ['node,amount\rbob,100000\r', 'bob', 100_000n],
  ['"bob","100000"', 'bob', 100_000n],
  ['bob 100000 # the shop, since 2026', 'bob', 100_000n],
  ['sep=;\r\nNode;Capacity;\r\n;;\r\nbob;100 000;\r\n', 'bob', 100_000n],
  ['node,BTC\nbob,0.001', 'bob', 100_000n],
  ['node,amount_msat\nbob,100000000', 'bob', 100_000n],
  ['my friend\t100000', 'my friend', 100_000n],
  ['"Bob, ""the"" shop","1,000,000"', 'Bob, "the" shop', 1_000_000n],
  ['bob,1,000,000', 'bob', 1_000_000n],
  ['bob 1,000,000', 'bob', 1_000_000n],
  ['bob 1 000 000 sat', 'bob', 1_000_000n],
  ['shop 24,100000', 'shop 24', 100_000n],
  ['shop #2 = 100000', 'shop #2', 100_000n],
])('%j opens a channel to %s', async (text, nodeId, amountSat) => {
  expect(await openMany(text)).toMatchObject({ status: 0, stderr: '' });
  expect(fake.calls).toEqual([{ name: 'openmany', input: { channels: [{ nodeId, amountSat }] } }]);
});

it.each([
  ['bob 0,01 btc', 'decimals follow a point, not a comma'],
  ['bob 100,000', 'line 1: Expected digits without a comma'],
  ['bob,100,000', 'line 1: Expected digits without a comma'],
  ['node;amount\nbob;100.000', 'line 2: Expected a whole number of sat without a point'],
  ['bob,100000,5000', 'line 1: expected a node id and an amount, such as 02ab…=100000, got 3 columns'],
  ['My channels\nbob,100000', 'a title begins with #'],
  ['amount,node\n100000,bob', 'The node comes first'],
  ['node,mBTC\nbob,5', 'line 2: Expected an amount in sat'],
  ['node,amount\n', 'got none'],
])('%j is refused with its cause', async (text, cause) => {
  expect(await openMany(text)).toMatchObject({ status: 2, stderr: expect.stringContaining(cause) });
  expect(fake.calls).toEqual([]);
});
