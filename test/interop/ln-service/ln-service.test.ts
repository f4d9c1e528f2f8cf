/** ln-service's own integration tests judge lnd's API. `files.txt` says which of them pass, and why the others do not. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isThorough } from '../../harness/effort.ts';
import { FOLDER, runFile } from './runner.ts';

const QUICK = [
  'integration/close_channel',
  'integration/get_channel',
  'invoicesrpc-integration/settle_invoice',
  'routerrpc-integration/multipath_payment',
  'routerrpc-integration/subscribe_to_payments',
];

const lines = readFileSync(new URL('files.txt', import.meta.url), 'utf8').matchAll(
  /^(\S+): (passes$|needs |fails, )/gm,
);
const verdicts = new Map(Array.from(lines, ([, name, verdict]) => [name!, verdict]));
const passing = [...verdicts.keys()].filter((name) => verdicts.get(name) === 'passes');
const fileOf = (name: string): string => `${name.replace('/', '/test_')}.js`;

test('the list has every file', () => {
  const files = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' }).filter((file) => file.includes('/test_'));
  expect([...verdicts.keys()].map(fileOf).toSorted()).toEqual(files.toSorted());
  expect(passing).toEqual(expect.arrayContaining(QUICK));
});

test.for(isThorough ? passing : QUICK)('%s passes', async (name) => {
  const { hasPassed, output } = await runFile(fileOf(name));
  expect(hasPassed, output).toBe(true);
});
