// @module-tag long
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
  ['bob,100000,my friend', 'bob', 100_000n],
  ['Alias,Capacity (sat),Pubkey,Note\nthe shop,100000,bob,since 2026; a=b', 'bob', 100_000n],
  ['amount,node\n100000,bob', 'bob', 100_000n],
  ['node\tamount\nbob\t\t100000', 'bob', 100_000n],
  ['```csv\nbob,100000\n```', 'bob', 100_000n],
  ['100000,bob', 'bob', 100_000n],
  ['Channels 2027\nExported,2027-01-01\n\n,node,amount\n,bob,100000', 'bob', 100_000n],
  ['amount (BTC);node\n0.001;bob', 'bob', 100_000n],
  ['bob 0,01 btc', 'bob', 1_000_000n],
  ['bob,0.001,BTC', 'bob', 100_000n],
  ['node,amount,unit\nbob,100000000,msat', 'bob', 100_000n],
  ['bob,1E+06', 'bob', 1_000_000n],
  ['bob,1.234567E+06', 'bob', 1_234_567n],
  ['node,BTC\nbob,1.5e-03', 'bob', 150_000n],
  ['bob,1000000.0', 'bob', 1_000_000n],
  ['bob,"250,000"', 'bob', 250_000n],
  ['node,amount\nbob,100000\nTotal,100000', 'bob', 100_000n],
])('%j opens a channel to %s', async (text, nodeId, amountSat) => {
  expect(await openMany(text)).toMatchObject({ status: 0, stderr: '' });
  expect(fake.calls).toEqual([{ name: 'openmany', input: { channels: [{ nodeId, amountSat }] } }]);
});

it.each([
  ['bob 1,500 btc', 'Expected digits without a comma'],
  ['bob 100,000', 'line 1: Expected digits without a comma'],
  ['bob,100,000', 'line 1: Expected digits without a comma'],
  ['node;amount\nbob;100.000', 'line 2: Expected a whole number of sat without a point'],
  ['bob,100000,5000', 'line 1: "5000" in column 3 could be an amount'],
  ['bob,100000,push half', '"push half" in column 3'],
  ['bob,100,thousand', '"thousand" in column 3'],
  ['node,amount,note\nbob,25000,50', 'line 2: "50" in column 3'],
  ['node,amount,push amount\nbob,100000,5000', 'line 1: A list gives only'],
  ['node,amount,private\nbob,100000,yes', 'the column "private" would be ignored'],
  ['node,amount (EUR)\nbob,100000', 'says eur'],
  ['node,amount (x1000)\nbob,100', 'says 1000'],
  ['node,amount (sat),unit\nbob,1,BTC', 'Expected one unit, got sat and btc'],
  ['node,BTC\nbob,"1,500"', 'Expected digits without a comma'],
  ['Amounts in msat\nnode,amount\nbob,100000000', 'line 1: This title says msat'],
  ['# in thousands\nbob,100000', 'line 1: This title says thousands'],
  ['bob,1.23457E+06', 'a spreadsheet may have rounded 1.23457E+06'],
  ['bob,100000\nTotal,300000', 'line 2: this total is 300'],
  ['carol\nbob,100000', 'line 1: expected a node id and an amount'],
  ['node,mBTC\nbob,5', 'line 2: Expected an amount in sat'],
  ['node,amount\n', 'got none'],
])('%j is refused with its cause', async (text, cause) => {
  expect(await openMany(text)).toMatchObject({ status: 2, stderr: expect.stringContaining(cause) });
  expect(fake.calls).toEqual([]);
});

it('a title above a list without a heading gets a warning, since it may be a node without an amount', async () => {
  expect(await openMany('My channels\nbob,100000')).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('line 1: "My channels" is read as a title'),
  });
  expect(fake.calls).toEqual([{ name: 'openmany', input: { channels: [{ nodeId: 'bob', amountSat: 100_000n }] } }]);
});
