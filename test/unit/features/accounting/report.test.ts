/** `runnel audit report` without a file, as people type it. */
// @module-tag long
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sumOf } from '../../../../protocols/units.ts';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { readPeriod, type PeriodOptions } from '../../../../src/features/accounting/commands/period.ts';
import { parseCsv } from '../../../harness/cli/csv.ts';
import { run } from '../../../harness/cli/in-process.ts';
import { PAIR } from '../../../harness/mesh/test-meshes.ts';

describe('the period of the books', () => {
  const NOW = Date.parse('2026-07-01T23:30:00Z');
  const berlin = (options: PeriodOptions) => readPeriod({ zone: 'Europe/Berlin', ...options }, NOW);

  it.each<[PeriodOptions, string, string]>([
    [{ from: '2026-01-01', to: '2026-03-31' }, '2026-01-01T00:00+01:00', '2026-04-01T00:00+02:00'],
    [{ from: '2026-1-1', to: ' “2026/3/31” ' }, '2026-01-01T00:00+01:00', '2026-04-01T00:00+02:00'],
    [{ period: '2026-q1' }, '2026-01-01T00:00+01:00', '2026-04-01T00:00+02:00'],
    [{ period: 'Q4 2025' }, '2025-10-01T00:00+02:00', '2026-01-01T00:00+01:00'],
    [{ from: 'Feb 2024', to: 'february 2024' }, '2024-02-01T00:00+01:00', '2024-03-01T00:00+01:00'],
    [{ period: '2026-10-25' }, '2026-10-25T00:00+02:00', '2026-10-26T00:00+01:00'],
    [{ period: 'today' }, '2026-07-02T00:00+02:00', '2026-07-03T00:00+02:00'],
    [{ from: '2026-10-25 02:30', to: '2026-10-25 02:29:59+01:00' }, '2026-10-25T00:30Z', '2026-10-25T01:30Z'],
    [{ from: '2026-03-29 02:30', to: '2026' }, '2026-03-29T03:30+02:00', '2027-01-01T00:00+01:00'],
    [{ period: '2026-09-06', zone: 'america/santiago' }, '2026-09-06T01:00-03:00', '2026-09-07T00:00-03:00'],
    [{ period: '2026-01', zone: 'Asia/Kathmandu' }, '2026-01-01T00:00+05:45', '2026-02-01T00:00+05:45'],
    [{ period: '2026', zone: 'utc' }, '2026-01-01T00:00Z', '2027-01-01T00:00Z'],
  ])('is read from %j', (options, first, next) => {
    expect(berlin(options)).toMatchObject({ since: Date.parse(first), until: Date.parse(next) - 1 });
  });

  it.each<[PeriodOptions, RegExp]>([
    [{ from: '01/02/2026' }, /^--from: countries differ .* such as 2026-03-31$/],
    [{ to: '31.03.2026' }, /^--to: .* write year-month-day/],
    [{ to: '2026-02-30' }, /the calendar has no "2026-02-30"/],
    [{ period: '2026-Q5' }, /^--period: expected a date such as/],
    [{ period: '7d' }, /is one moment/],
    [{ from: '2026-04', to: '2026-03' }, /^--to \(2026-03-31 23:59:59\+02:00\) is before --from/],
    [{ period: '2026', to: '2026' }, /leave out --from and --to/],
    [{ to: '1926' }, /ends before 2009/],
    [{ zone: 'BST' }, /expected the IANA name/],
    [{ zone: 'new york' }, /write America\/New_York$/],
  ])('refuses %j', (options, message) => expect(() => berlin(options)).toThrow(message));
});

/** Returns each line by the names in the first. */
function readCsv(text: string): Record<string, string>[] {
  const [titles = [], ...lines] = parseCsv(text.slice(1));
  expect(new Set(lines.map((line) => line.length))).toEqual(new Set([titles.length]));
  return lines.map((line) => Object.fromEntries(titles.map((title, index) => [title, line[index]!])));
}

describe('runnel audit report', () => {
  const DESCRIPTION = '=1+1, "<script>alert(1)</script>"\n;@x';
  let started: Awaited<ReturnType<typeof startInProcess>>;
  let folder: string;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'runnel-books-'));
    started = await startInProcess(topologyOf({ channels: PAIR }), { seed: 'report', date: START_MS });
    const { invoice } = await started.mesh.node('bob').invoice({ amountMsat: 1_234_567n, description: DESCRIPTION });
    await started.mesh.node('alice').pay({ invoice });
  });
  afterAll(async () => {
    await started.mesh.stop();
    rmSync(folder, { recursive: true });
  });

  function report(...args: string[]) {
    const { url, token } = started.mesh.node('alice');
    const environment = { RUNNEL_DIR: folder, RUNNEL_HOST: url, RUNNEL_TOKEN: token };
    return run(['audit', 'report', '--from', '2023-11-01', '--to', '2023-11-30', '--zone', 'Asia/Tokyo', ...args], {
      environment,
    });
  }

  it('shows the sums, with the zone of each date', async () => {
    const { status, stdout } = await report();
    expect(status).toBe(0);
    expect(stdout).toMatch(/From +2023-11-01 00:00:00\+09:00\nTo +2023-11-30 23:59:59\+09:00/);
    expect(stdout).toMatch(/Payment +1 +0 sat +-1\u202f234\.567 sat +-1\u202f234\.567 sat\n/);
    expect(stdout).toContain('The accounts balance to the millisatoshi.');
  });

  it('prints CSV whose amounts lead from balance to balance, and whose texts are no formulas', async () => {
    const lines = readCsv((await report('--csv')).stdout);
    const total = (rows: typeof lines, column: string) => sumOf(rows.map((row) => BigInt(row[column]!)));
    const balance = (kind: string) =>
      total(
        lines.filter((line) => line.kind === kind),
        'balance_msat',
      );
    expect(balance('openingBalance') + total(lines, 'amount_msat')).toBe(balance('closingBalance'));
    expect(lines.find(({ kind }) => kind === 'payment')).toMatchObject({
      time: expect.stringMatching(/^2023-11-15T..:..:..\+09:00$/),
      amount_msat: '-1234567',
      alias: 'bob',
      description: `'=1+1, "<script>alert(1)</script>"\n;'@x`,
    });
    const parties = readCsv((await report('--by', 'counterparty')).stdout);
    expect(total(parties, 'net_msat')).toBe(total(lines, 'amount_msat'));
  });

  it('dates the closing balances of a period that is not over by the day of the report', async () => {
    const closing = readCsv((await report('--csv')).stdout).find(({ kind }) => kind === 'closingBalance');
    const [sums] = readCsv((await report('--by', 'account')).stdout);
    for (const time of [closing?.time, sums?.to]) expect(time).toMatch(/^2023-11-15T/);
  });

  it('writes a page in which texts are no markup', async () => {
    const path = join(folder, 'books.html');
    expect((await report('--html', '--out', path)).stdout).toContain(`The report is in ${path}`);
    const page = readFileSync(path, 'utf8');
    expect(page).toContain('&lt;script&gt;alert(1)');
    expect(page).not.toMatch(/<script|src=|href=|url\(/);
  });

  it.each([
    [['--csv', '--html'], /two formats/],
    [['--out', 'books.xlsx'], /end the name in \.html or \.csv/],
    [['--json', '--out', 'books.json'], /does not tell the format/],
    [['--from', '2023-11-20'], /the period begins at 2023-11-20 00:00:00\+09:00, but/],
    [['--csv', 'books.csv'], /name the file to write with --out/],
  ])('refuses %j', async (args, message) => {
    expect(await report(...args)).toMatchObject({ status: 2, stderr: expect.stringMatching(message) });
  });

  it('shows a remainder in each form, and fails', async () => {
    const { database } = started.host.simulated('alice');
    database.run("UPDATE payments SET state = 'failed'");
    const [text, csv] = [await report(), await report('--csv')];
    database.run("UPDATE payments SET state = 'succeeded'");
    expect([text.status, csv.status]).toEqual([1, 1]);
    expect(text.stdout).toContain('the entries leave a remainder in 1 account');
    expect(readCsv(csv.stdout).filter(({ kind }) => kind === 'remainder')).toMatchObject([{ amount_msat: '-1234567' }]);
  });

  it('has plain digits in the notes of the CSV', async () => {
    const { mesh } = started;
    const paymentHash = 'ab'.repeat(32);
    const { invoice } = await mesh.node('bob').holdinvoice({ amountMsat: 25_000_000n, paymentHash });
    const paying = mesh.node('alice').pay({ invoice });
    await expect
      .poll(async () => (await mesh.node('bob').invoices({ paymentHash })).invoices[0]?.status)
      .toBe('accepted');
    const { stdout } = await report('--csv');
    await mesh.node('bob').cancelinvoice({ paymentHash });
    await paying;
    expect(stdout).toContain('includes 25000 sat in outgoing HTLCs');
  });
});
