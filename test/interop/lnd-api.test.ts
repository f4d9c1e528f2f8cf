/**
 * Runs one script on two Runnel nodes, and compares the answers with those recorded from two lnd nodes: fields, order of
 * events, codes and error texts. Only the differences in the reference's table are allowed.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { calls } from '../../src/features/lnd/calls.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { lnd } from '../harness/foreign/programs.ts';
import { startLndPair, startRunnelPair, type Pair } from '../harness/lnd-api/pairs.ts';
import { runScript } from '../harness/lnd-api/script.ts';
import { differences, type Difference, type Steps } from '../harness/lnd-api/transcript.ts';

const RECORD = join(import.meta.dirname, '../harness/lnd-api/recorded.json');
const page = readFileSync(join(import.meta.dirname, '../../docs/reference/lnd-api.md'), 'utf8');

const sectionOf = (title: string): string => page.split(/^#+ /m).find((section) => section.startsWith(`${title}\n`))!;
const codeIn = (text: string): string[] => [...text.matchAll(/`(.+?)`/g)].map(([, code]) => code!);

/** A row names calls or single steps, or none for all calls, and fields at any depth. */
const allowed = [...sectionOf('Differences from lnd').matchAll(/^\| (.*?) \| (`.*?`) \|/gm)].flatMap(
  ([, steps, fields]) => codeIn(fields!).map((field) => ({ steps: codeIn(steps!), field })),
);
const allows = ({ steps, field }: (typeof allowed)[number], difference: Difference): boolean =>
  (steps.length === 0 || steps.some((step) => `${difference.step}:`.startsWith(`${step}:`))) &&
  `.${difference.field}.`.includes(`.${field}.`);
const unexplained = (found: readonly Difference[]): Difference[] =>
  found.filter((difference) => !allowed.some((row) => allows(row, difference)));

const recorded = (): Steps => JSON.parse(readFileSync(RECORD, 'utf8'));

async function answersOf(pair: Pair): Promise<Steps> {
  try {
    return await runScript(pair);
  } finally {
    await pair.stop();
  }
}

it.skipIf(lnd.path === undefined || bitcoind === undefined)('lnd answers as recorded', async () => {
  const steps = await answersOf(await startLndPair(lnd.path!));
  const lines = Object.entries(steps).map(([step, answer]) => `${JSON.stringify(step)}: ${JSON.stringify(answer)}`);
  if (process.env.RUNNEL_WRITE_DOCS === '1') writeFileSync(RECORD, `{\n${lines.join(',\n')}\n}\n`);
  expect(unexplained(differences(recorded(), steps))).toEqual([]);
});

it('Runnel answers as lnd does, except as the reference says', async () => {
  const found = differences(recorded(), await answersOf(await startRunnelPair()));
  expect(unexplained(found)).toEqual([]);
  expect(allowed.filter((row) => !found.some((difference) => allows(row, difference)))).toEqual([]);
});

it('the reference lists exactly the calls that are served', () => {
  const listed = [...sectionOf('Calls').matchAll(/^\| `(.+?)` \| (.*) \|$/gm)].flatMap(([, service, names]) =>
    codeIn(names!).map((name) => `${service}.${name}`),
  );
  expect(listed.toSorted()).toEqual(calls.map(({ method }) => `${method.parent.typeName}.${method.name}`).toSorted());
});
