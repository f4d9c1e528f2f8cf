import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { recipientsOfFile } from '../../../src/cli/lists/recipient-list.ts';
import { dataDir, fake, makeFolder, run, runnel, start, stop } from '../../harness/cli/in-process.ts';

const A = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const B = 'mipcBbFg9gMiCh81Kj8tqqdgoZub1ZJRfn';
const recipients = [
  { address: A, amountSat: 100_000n },
  { address: B, amountSat: 2_500n },
];

beforeAll(async () => {
  makeFolder();
  await start({ estimatewithdrawal: async () => ({ feeSat: 51_250n, amountSat: 102_500n }) });
});
beforeEach(() => void (fake.calls.length = 0));
afterAll(stop);

const filled = (text: string): string => text.replaceAll('<A>', A).replaceAll('<B>', B);

function saved(text: string, encoding: BufferEncoding = 'utf8'): string {
  const file = join(dataDir, 'list.csv');
  writeFileSync(file, filled(text), encoding);
  return file;
}

function read(text: string) {
  const warnings: string[] = [];
  return { recipients: recipientsOfFile(saved(text), (warning) => warnings.push(warning)), warnings };
}

it.each([
  '<A> 100000',
  '100000,<A>',
  'Ann M. Lee,<A>,100000,March fee',
  '\ufeffsep=;\r\nName;BTC address;Amount (BTC);Invoice\r\n\r\nAnn;<A>;0,001;1042\r\n',
  'Email address,Wallet address,Sats\nann@example.com,<A>,"100,000"',
  'address\tamount\n<A>\t100 000',
  'address,bitcoin\n<A>,"0,001"',
  'address,amount (sat),note\n<A>,100000,"two\r\nlines, $80"',
  'name,address,amount\nAnn,<A>,100000\nTotal,,100000',
  'address,amount,date\n<A>,100000,05.01.2027',
  'address,BTC,invoice\n<A>,0.001,1042',
  '<A>,1e+05',
  'address,BTC\n<A>,1.00000E-03',
  'bitcoin:<A>?amount=0.001&label=Ann',
  'address,amount\nbitcoin:<A>?amount=0.001,',
  'bitcoin:<A>?amount=0.001;100000',
  `${A.toUpperCase()}=100k`,
])('%j pays 100,000 sat', (text) => {
  expect(read(text)).toEqual({ recipients: [{ address: A, amountSat: '100000' }], warnings: [] });
});

it.each([
  ['<A>;1,000', 'line 1: Expected digits without a comma'],
  ['<A>,1,000', 'line 1: Expected digits without a comma'],
  ['\n<A>;1.000', 'line 2: Expected a whole number of sat'],
  ['<A>,0.001', 'line 1: Expected a whole number of sat'],
  ['address;BTC\n<A>;1,500', 'line 2: Expected digits without a comma'],
  ['address;BTC\n<A>;1.500', 'line 2: Expected 1.5000 or 1500'],
  ['address,BTC,note\n<A>,1,5', 'line 2: "5" in column 3'],
  ['address,BTC,note\n<A>,1.500,25', 'line 2: "25" in column 3'],
  ['<A>,1.00E+05', 'may have rounded'],
  ['address,BTC\n<A>,1.23E+00', 'may have rounded'],
  ['address,amount,id,ref\n<A>,500,123,456', 'line 2: "500,123,456" could be one amount or several columns'],
  ['address,amount (CHF)\n<A>,5000', 'says chf'],
  ['address,amount (USDT)\n<A>,5000', 'says usdt'],
  ['address CHF\n<A> 5000', 'line 1: This title says chf'],
  ['<A>,5000,CHF', 'Expected the unit sat, msat or BTC'],
  ['address,amount,note\n<A>,5000,in thousands', 'line 2: "in thousands"'],
  ['address,amount (sat),amount (BTC)\n<A>,5000,1', 'one column of amounts'],
  ['7,<A>,5000', '"5000" in column 3 could be an amount'],
  ['bitcoin:<A>?amount=0.001,5000', 'line 1: The link asks for 100'],
  ['bitcoin:<A>?amount=1e3', 'line 1: expected one amount in BTC'],
  ['bitcoin:<A>?amount=0.001&req-x=1', 'line 1: the link requires a parameter'],
  ['<A>,5000\n<B>', 'line 2: expected an address and an amount'],
  ['<A>,5000,"a\nb"\nbob,5000', 'line 3: Expected a whole bitcoin address'],
  ['address,amount,note\n<A>,5000,"a\n<B>,6000,b"', 'line 2: Expected one address in a row'],
  [`<A>,5000\n<B>,5000\n${A.toUpperCase()},5000`, /line 3: \w+ is also in .*line 1/],
  ['<A>,5000\nTotal,6000', 'line 2: this total is 6'],
])('%j is refused with its cause', (text, cause) => {
  expect(() => read(text)).toThrow(cause);
});

it('a list that is too long is refused before its rows are read', () => {
  expect(() => read('<A>,x\n'.repeat(1_001))).toThrow('expected at most 1000 rows in one transaction, got 1001');
  expect(() => read('a,1\n'.repeat(20_001))).toThrow('expected at most 20000 lines');
});

it.each([
  ['<A>,5000\n#2,<B>,5000', 'line 2: a line that begins with # is a comment'],
  ['address,amount,paid\n<A>,5000,yes', 'the column "paid" is ignored, so every row is paid'],
])('%j gets a warning', (text, warning) => {
  expect(read(text).warnings).toEqual([expect.stringContaining(warning)]);
});

it.each(['<A> 0.001 btc <B> 2500', 'bitcoin:<A>?amount=0.001 <B> 2.5k'])('`withdraw %s` pays both', async (words) => {
  expect(await runnel('withdraw', ...filled(words).split(' '), '--yes')).toMatchObject({ status: 0, stderr: '' });
  expect(fake.calls).toEqual([{ name: 'withdraw', input: { recipients } }]);
});

it.each([
  ['<A> 100 000', 'recipient 2: Expected a whole bitcoin address'],
  ['<A> 5000 <B>', 'recipient 2: expected an address and an amount'],
  ['<A> 5000 <B> all', 'got all'],
  ['<A> 5000 <B> 5000 --all', 'expected no address, amount or all beside recipients'],
  ['<A> 5000 --file list.csv', 'either addresses or --file'],
  ['list.csv', 'a list after --file'],
])('`withdraw %s` is refused', async (words, cause) => {
  const result = await runnel('withdraw', ...filled(words).split(' '));
  expect(result).toMatchObject({ status: 2, stderr: expect.stringContaining(cause) });
  expect(fake.calls).toEqual([]);
});

it('a high fee is asked about, and a dry run shows the list and sends nothing', async () => {
  const words = ['withdraw', '--file', saved('\ufeff<A>\t100000\r\n<B>\t2500\r\n', 'utf16le')];
  const questions: string[] = [];
  const ask = async (question: string): Promise<undefined> => void questions.push(question);
  expect(await run(words, { ask })).toMatchObject({ status: 1 });
  const dry = await run([...words, '--dry-run'], { ask });
  expect(dry).toMatchObject({ status: 0, stdout: expect.stringMatching(/102\s500 sat/) });
  expect(dry.stderr).toMatch(new RegExp(`${B} +2\\s500 sat`));
  expect(questions).toEqual([expect.stringMatching(/50 % of 102\s500 sat/)]);
  const estimate = { name: 'estimatewithdrawal', input: { recipients } };
  expect(fake.calls).toEqual([estimate, estimate]);
});
