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
import { codeIn, sectionOf } from '../harness/lnd-api/reference.ts';
import { runScript } from '../harness/lnd-api/script.ts';
import { differences, type Difference, type Steps } from '../harness/lnd-api/transcript.ts';
import { recordedVerdicts, recordOf, VERDICTS_PATH, verdictsOf } from '../harness/lnd-api/verdicts.ts';

const RECORD = join(import.meta.dirname, '../harness/lnd-api/recorded.json');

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

function recordIfAsked(path: string, record: object): void {
  const lines = Object.entries(record).map(([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`);
  if (process.env.RUNNEL_WRITE_DOCS === '1') writeFileSync(path, `{\n${lines.join(',\n')}\n}\n`);
}

async function answersOf(pair: Pair): Promise<Steps> {
  try {
    return await runScript(pair);
  } finally {
    await pair.stop();
  }
}

it.skipIf(lnd.path === undefined || bitcoind === undefined)('lnd answers as recorded', async () => {
  const steps = await answersOf(await startLndPair(lnd.path!));
  recordIfAsked(RECORD, steps);
  expect(unexplained(differences(recorded(), steps))).toEqual([]);
});

it.skipIf(lnd.path === undefined || bitcoind === undefined)(
  'lnd judges the generated requests as recorded',
  { timeout: 900_000 },
  async () => {
    const record = recordOf(await verdictsOf(await startLndPair(lnd.path!)));
    recordIfAsked(VERDICTS_PATH, record);
    expect(record).toEqual(recordedVerdicts());
  },
);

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
