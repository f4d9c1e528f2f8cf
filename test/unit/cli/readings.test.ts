/** The command line says how it has read an ambiguous amount or a faulty link, before whole nodes or a fake one. */
// @module-tag long
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { BOB, HASH } from '../../../src/api/contract/examples.ts';
import { dataDir, fake, makeFolder, run, runnel, server, start, stop } from '../../harness/cli/in-process.ts';
import { meshFor } from '../../harness/mesh/test-meshes.ts';
import { ADDRESS, invoiceFor, offerFor } from '../common/input/link-samples.ts';

beforeEach(makeFolder);
afterEach(stop);

async function answering(answer: string, args: readonly string[]) {
  const questions: string[] = [];
  const result = await run(args, { ask: async (question) => (questions.push(question), answer) });
  return { questions, ...result };
}

const inputOf = (method: string): unknown => fake.calls.findLast(({ name }) => name === method)?.input;

describe('the amount 12.500', () => {
  const WARNING =
    'Warning: 12.500 is read as 12.5 sat, which is less than 13 sat. If the point stands for thousands, write 12500.\n';

  it.each([
    'order 12.500',
    'invoice 12.500 sats',
    'offer 12.500 lamp',
    `keysend ${BOB} 12.500`,
    `keysend ${BOB} 1000 --max-fee 12.500`,
    `open ${BOB} 100000 --push-msat 12.500sat`,
    'fetch URL --max-sat 12.500',
    'proxy --to URL --listen 127.0.0.1:0 --price 12.500',
    'proxy --to URL --listen 127.0.0.1:0 --price 1 --credit 12.500',
    'proxy --to URL --listen 127.0.0.1:0 --prices FILE',
    'cluster add-channel alice bob --push 12.500 --cluster FILE',
  ])('is asked about on a terminal before `runnel %s` does anything', async (line) => {
    await start();
    const file = join(dataDir, 'prices.yaml');
    writeFileSync(file, '/*: 12.500\n');
    const args = line.split(' ').map((word) => ({ FILE: file, URL: `http://127.0.0.1:${server?.port}` })[word] ?? word);
    expect(await answering('', args)).toMatchObject({ status: 1, questions: [`${WARNING}Continue? [y/N] `] });
    expect(fake.calls).toEqual([]);
  });

  it('is 12.5 sat after a yes, and with a warning where nobody can be asked', async () => {
    const { shop } = await meshFor({ channels: [['buyer', 'shop']] });
    await start({ order: (input) => shop.order(input) });
    const warned = await runnel('order', '12.500');
    expect(warned).toMatchObject({ status: 0, stderr: WARNING, stdout: expect.stringMatching(/amount +12\.5 sat\n/) });
    expect(await answering('y', ['order', '12.500'])).toMatchObject({ status: 0, stderr: '' });
    const asJson = await answering('', ['order', '12.500', '--json']);
    expect(asJson).toMatchObject({ status: 0, stderr: WARNING, questions: [] });
    expect(await answering('', ['order', '12.5'])).toMatchObject({ status: 0, stderr: '', questions: [] });
    expect((await shop.invoices({})).invoices.map(({ amountMsat }) => amountMsat)).toEqual(Array(4).fill(12_500n));
  });

  it('leaves an error in JSON as it is', async () => {
    expect(JSON.parse((await runnel('order', '12.500', '--json')).stderr)).toHaveProperty('code');
  });
});

it.each([
  ['offer 250 msat tea', { amountMsat: 250n, description: 'tea' }],
  ['offer 0.001 BTC --description tea', { amountMsat: 100_000_000n, description: 'tea' }],
  ['payout 1.5k sat tea', { amountMsat: 1_500_000n, description: 'tea' }],
  ['offer 1000 sats', { amountMsat: 1_000_000n, description: 'sats' }],
])('`runnel %s` takes the unit as part of the amount, unless it changes nothing', async (line, input) => {
  await start();
  const [verb = '', ...words] = line.split(' ');
  await runnel(verb, ...words);
  expect(inputOf(verb)).toEqual(input);
});

describe('a link', () => {
  const LINK = `bitcoin:${ADDRESS}?amount=0.00021`;

  it('is paid with its amount if its code has none, and as `receive` has made it', async () => {
    const { payer, payee } = await meshFor({ channels: [['payer', 'payee']] });
    await start({ pay: (input) => payer.pay(input), decode: (input) => payer.decode(input) });
    const links = [
      `${LINK}&label=Lunch&lno=${(await payee.offer({ description: 'Lunch' })).offer}`,
      `${LINK}&lightning=${(await payee.invoice({})).invoice}`,
      (await payee.receive({ amountMsat: 20_999_001n })).uri,
    ];
    for (const link of links) expect(await runnel('pay', link)).toMatchObject({ status: 0, stderr: '' });
    const { invoices } = await payee.invoices({ status: 'paid' });
    expect(invoices.map(({ receivedMsat }) => receivedMsat).toSorted()).toEqual([
      20_999_001n,
      21_000_000n,
      21_000_000n,
    ]);
  });

  const [amountMsat, amountSat] = [21_000_000n, 21_000n];
  const verbs: [string, string, object?][] = [
    ['pay LINK', 'pay', { amountMsat }],
    ['pay LINK --amount 5', 'pay', { amountMsat: 5_000n }],
    ['probe LINK', 'probe', { amountMsat }],
    ['fetchinvoice LINK', 'fetchinvoice', { amountMsat }],
    ['withdraw LINK', 'withdraw', { amountSat }],
    ['splice out bob LINK', 'spliceOut', { amountSat }],
    ['estimatefee withdraw --address LINK', 'estimatefee', { amountSat }],
    ['decode LINK', 'decode'],
    [`refund ${HASH} LINK`, 'refund'],
    ['close bob --address LINK', 'close'],
    [`open ${BOB} 100000 --close-to LINK`, 'open'],
  ];
  const argsOf = (line: string, codes: string): string[] =>
    line.split(' ').map((word) => (word === 'LINK' ? `${LINK}&${codes}` : word));

  it.each(verbs)('gives `runnel %s` its amount, or says why not', async (line, method, input) => {
    await start();
    const { stderr } = await runnel(...argsOf(line, `lightning=${invoiceFor()}&lno=${offerFor()}`));
    expect(inputOf(method)).toMatchObject(input ?? {});
    expect(stderr.includes('Warning: the link asks for 21\u202f000 sat, ')).toBe(input === undefined);
  });

  it.each(verbs)('that contradicts itself is named as such by `runnel %s`', async (line, method) => {
    await start();
    const args = argsOf(line, `lightning=${invoiceFor(210_000_000n)}&lno=${offerFor()}`);
    const said = 'the link contradicts itself: its amount says 21\u202f000 sat, and its invoice says 210\u202f000 sat';
    const { questions } = await answering('', args);
    const isRead = method === 'decode';
    expect([questions, fake.calls.length]).toEqual(isRead ? [[], 1] : [[expect.stringContaining(said)], 0]);
    expect((await runnel(...args)).stderr).toContain(said);
    expect(inputOf(method)).toBeDefined();
  });
});
