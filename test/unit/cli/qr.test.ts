// @module-tag long
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { qrPath } from '../../../src/common/qr.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { dataDir, fake, makeFolder, run, runnel, start, stop } from '../../harness/cli/in-process.ts';
import { scanPng, scanTerminal } from '../../harness/qr.ts';

beforeEach(makeFolder);
afterEach(stop);

const made = exampleOutput('invoice');
const INVOICE = made.invoice.toUpperCase();
const inTerminal = (columns: number, rows: number) =>
  run(['invoice', '--qr'], { isOutputShown: true, terminal: { columns, rows, write() {} } });

it.each([
  ['invoice 1000', INVOICE],
  ['invoices', INVOICE],
  ['holdinvoice 1000', INVOICE],
  ['offer', exampleOutput('offer').offer.toUpperCase()],
  ['offers', exampleOutput('offer').offer.toUpperCase()],
  ['payout 1000 coffee', exampleOutput('payout').request!.toUpperCase()],
  ['payouts', exampleOutput('payout').request!.toUpperCase()],
  ['newaddress', exampleOutput('newaddress').address.toUpperCase()],
  ['receive 1000', exampleOutput('receive').uri],
  ['getinfo', `${exampleOutput('getinfo').nodeId}@127.0.0.1:9735`],
])('`runnel %s --qr` adds a code that scans on a light and on a dark terminal', async (words, text) => {
  await start();
  const { status, stdout } = await runnel(...words.split(' '), '--qr');
  expect([status, scanTerminal(stdout, 'light'), scanTerminal(stdout, 'dark')]).toEqual([0, text, text]);
  expect(stdout).toContain((await runnel(...words.split(' '))).stdout);
});

it('`runnel qr` needs no node, and keeps the case of a text', async () => {
  expect(scanTerminal((await runnel('qr', '₿Alice@example.com')).stdout)).toBe('₿Alice@example.com');
});

const { address } = exampleOutput('newaddress');

it.each([
  [[`BITCOIN:${address.toUpperCase()}?AMOUNT=0.00029&LIGHTNING=${INVOICE}`], { amountSat: 29_000n }],
  [[`bitcoin:${address}?message=amount%3D5&amount=1.000`], { amountSat: 100_000_000n }],
  [[`bitcoin:${address}?amount=1`, '700'], { amountSat: 700n }],
  [[`bitcoin:${address}?amount=1`, '--all'], { all: true }],
])('`runnel withdraw` reads the scanned link of %j', async (words, input) => {
  await start();
  await runnel('withdraw', ...words);
  expect(fake.calls.find(({ name }) => name === 'withdraw')?.input).toEqual({ address, ...input });
});

it.each(['1,5', '1e3', '-1', '.', '0.000000001', '1&amount=2', '1&req-more=1'])(
  '`runnel withdraw` does not guess what amount=%s means',
  async (amount) => {
    expect(await runnel('withdraw', `bitcoin:${address}?amount=${amount}`)).toMatchObject({ status: 2 });
  },
);

it('keeps the code out of JSON', async () => {
  await start();
  const { stdout, stderr } = await runnel('invoice', '--qr', '--json');
  expect([JSON.parse(stdout).invoice, scanTerminal(stderr)]).toEqual([made.invoice, INVOICE]);
});

it('says so if the terminal is too small, and draws no code whose lines would wrap', async () => {
  await start();
  const { size } = qrPath(INVOICE);
  const narrow = await inTerminal(size - 1, 100);
  expect(narrow.stderr).toContain(`needs ${size} columns, and this terminal has ${size - 1}`);
  expect(narrow.stdout).toBe((await runnel('invoice')).stdout);
  expect((await inTerminal(size, 10)).stderr).toContain('this terminal has 10. Zoom out');
  for (const { stdout, stderr } of [await inTerminal(size, 100), await inTerminal(0, 0)])
    expect([scanTerminal(stdout), stderr]).toEqual([INVOICE, '']);
});

it('writes a PNG or an SVG, and refuses other files before it makes anything', async () => {
  await start();
  const file = (ending: string) => join(dataDir, `code.${ending}`);
  expect(await runnel('invoice', '--qr-file', file('jpg'))).toMatchObject({ status: 2 });
  expect(fake.calls).toEqual([]);
  await runnel('invoice', '--qr-file', file('PNG'));
  expect(scanPng(readFileSync(file('PNG')))).toBe(INVOICE);
  await runnel('invoice', '--qr-file', file('svg'));
  expect(readFileSync(file('svg'), 'utf8')).toContain(`<path d="${qrPath(INVOICE).path}"/>`);
});

it('still prints a text that is too long for any code', async () => {
  const invoice = `lnbc1${'q'.repeat(5_000)}`;
  await start({ invoice: async () => ({ ...made, invoice }) });
  expect(await runnel('invoice', '--qr')).toEqual({
    status: 1,
    stdout: expect.stringContaining(invoice),
    stderr: expect.stringContaining('5005 characters are too many'),
  });
});

it.each([[[made, made]], [[{ ...made, status: 'paid' as const }]]])('shows only one open invoice', async (invoices) => {
  await start({ invoices: async () => ({ total: invoices.length, invoices }) });
  expect(await runnel('invoices', '--qr')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('name one open'),
  });
});
