// @module-tag long
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { csvLine } from '../../../src/cli/csv/csv.ts';
import { contract } from '../../../src/features/all/contract.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { parseCsv } from '../../harness/cli/csv.ts';
import { fake, makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';

describe('a line of CSV', () => {
  it('keeps numbers as they are, and texts as texts', () => {
    expect(csvLine([-5n, 7, undefined, 'coffee', '=1+1', '-5', '+49 30', '@home', '\tx', '\rx'])).toBe(
      `-5,7,,coffee,'=1+1,'-5,'+49 30,'@home,"'\tx","'\rx"\r\n`,
    );
  });

  it('has no formula where a spreadsheet takes the semicolon for the end of a cell', () => {
    expect(csvLine(['a;=1+1', 'b;c'])).toBe(`"a;'=1+1","b;c"\r\n`);
    // Such a spreadsheet reads `""=1+1` as `=1+1`.
    expect(csvLine(['a;"=1+1;b'])).toBe(`"a;'""=1+1;b"\r\n`);
  });

  it('has no characters that control a terminal, and keeps line ends', () => {
    expect(csvLine(['\u001b[2Jred\r\nfox\u202e'])).toBe('"\ufffd[2Jred\r\nfox\ufffd"\r\n');
  });

  it('gives a strict reader the same cells again', async () => {
    const texts = fc.array(fc.string({ unit: 'grapheme' }), { minLength: 1 });
    await fc.assert(
      fc.property(texts, (cells) => {
        const [read = [], ...others] = parseCsv(csvLine(cells));
        expect(others).toEqual([]);
        // Only apostrophes were added, before formulas.
        expect(read.map((text) => text.replaceAll("'", ''))).toEqual(cells.map((text) => text.replaceAll("'", '')));
        for (const text of read) expect(text).not.toMatch(/^[=+\-@\t\r]/);
      }),
      { seed: 17 },
    );
  });
});

describe('a list as CSV', () => {
  beforeEach(makeFolder);
  afterEach(stop);

  it.each(['payments', 'invoices', 'forwards', 'transactions'] as const)('%s: one line each', async (verb) => {
    await start();
    const { status, stdout, stderr } = await runnel(verb, '--csv');
    expect([status, stderr]).toEqual([0, '']);
    expect(stdout.startsWith('\ufeff')).toBe(true);
    const [titles = [], first = [], ...others] = parseCsv(stdout.slice(1));
    expect(others).toEqual([]);
    expect(first).toHaveLength(titles.length);
    const entry = (contract[verb].example.output as unknown as Record<string, Record<string, string>[]>)[verb]?.[0];
    expect(first).toContain(entry?.paymentHash ?? entry?.txid);
    for (const [index, title] of titles.entries()) {
      if (/_m?sat$/.test(title)) expect(first[index]).toMatch(/^(-?\d+)?$/);
      if (/^(created|paid|finished|time)$/.test(title))
        expect(first[index]).toMatch(/^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d[+-]\d\d:\d\d)?$/);
    }
  });

  it('has plain digits in the amounts of a failure', async () => {
    const [payment] = exampleOutput('payments').payments;
    const failure = { code: 'no_route', message: 'No route for 1\u202f250\u202f000 sat' };
    await start({ payments: async () => ({ total: 1, payments: [{ ...payment!, failure }] }) });
    expect((await runnel('payments', '--csv')).stdout).toContain(',No route for 1250000 sat,');
  });

  it('has every page, with the filters of the table', async () => {
    const [payment] = exampleOutput('payments').payments;
    let page = 0;
    await start({
      payments: async () => ({
        total: 3,
        payments: [{ ...payment!, description: `=${++page}` }],
        ...(page < 3 && { next: `${page}.${page}.3` }),
      }),
    });
    const { stdout } = await runnel('payments', '--csv', '--status', 'succeeded', '--since', '1795000000');
    expect(parseCsv(stdout.slice(1)).map((cells) => cells[5])).toEqual(['description', "'=1", "'=2", "'=3"]);
    const common = { status: 'succeeded', since: 1_795_000_000_000, limit: 1_000 };
    expect(fake.calls.map(({ input }) => input)).toEqual([
      common,
      { ...common, cursor: '1.1.3', offset: 0 },
      { ...common, cursor: '2.2.3', offset: 0 },
    ]);
  });

  it('has the purchases and sales of strangers as texts, and their sums', async () => {
    const purchase = exampleOutput('updatepurchase');
    const sale = { shop: '=1+1', route: '@/a,b', time: 1_795_000_500, requests: 2, amountMsat: 500n };
    await start({
      purchases: async ({ by }) =>
        by === undefined
          ? { total: 1, purchases: [{ ...purchase, url: '=HYPERLINK("x")' }] }
          : exampleOutput('purchases'),
      sales: async ({ by }) => (by === undefined ? { total: 1, sales: [sale] } : exampleOutput('sales')),
    });
    const csvOf = async (...args: string[]) => parseCsv((await runnel(...args, '--csv')).stdout.slice(1));
    const time = expect.stringMatching(/^2026-/);
    const costs = ['amount_msat', 'fee_msat', 'requests', 'spent_msat', 'left_msat'];
    expect(await csvOf('purchases')).toEqual([
      ['created', 'finished', 'status', 'url', ...costs, 'payment_hash'],
      [time, time, 'succeeded', `'=HYPERLINK("x")`, '10000', '0', '12', '3000', '7000', purchase.paymentHash],
    ]);
    expect(await csvOf('purchases', '--by', 'host')).toEqual([
      ['host', 'purchases', ...costs],
      ['api.example', '2', '20000', '0', '52', '13000', '7000'],
    ]);
    expect(await csvOf('sales')).toEqual([
      ['time', 'shop', 'route', 'requests', 'amount_msat'],
      [time, "'=1+1", "'@/a,b", '2', '500'],
    ]);
    expect(await csvOf('sales', '--by', 'route')).toEqual([
      ['shop', 'route', 'requests', 'amount_msat'],
      ['quotes', 'GET /quote', '4210', '1052500'],
    ]);
  });

  it('is not mixed with JSON', async () => {
    await start();
    expect(await runnel('payments', '--csv', '--json')).toMatchObject({ status: 2, stdout: '' });
  });
});
