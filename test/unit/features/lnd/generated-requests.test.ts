/**
 * Sends Runnel the generated requests whose verdicts were recorded from lnd. It must accept what lnd has accepted, unless
 * the reference lists the refusal. `test/interop/lnd-api.test.ts` records the verdicts.
 */
// @module-tag long
import { beforeAll, expect, test } from 'vitest';
import { calls } from '../../../../src/features/lnd/calls.ts';
import { startRunnelPair } from '../../../harness/lnd-api/pairs.ts';
import { codeIn, sectionOf } from '../../../harness/lnd-api/reference.ts';
import { EXCLUDED } from '../../../harness/lnd-api/subjects.ts';
import { recordedVerdicts, verdictsOf, type Verdict } from '../../../harness/lnd-api/verdicts.ts';

const lnd = recordedVerdicts();
const listed = [...sectionOf('Refused fields').matchAll(/^\| (`.*?`) \| (`.*?`) \|/gm)].flatMap(([, names, fields]) =>
  codeIn(names!).flatMap((name) => codeIn(fields!).map((field) => `${name} ${field}`)),
);
const callOf = (subject: string): string => subject.split(' ')[0]!;
/** A row that names a message stands for its fields too. */
const covers = (row: string, { subject, variation }: Verdict): boolean =>
  `${callOf(subject)} ${/^[\w.]+/.exec(variation)}.`.startsWith(`${row}.`);

let verdicts: Verdict[];
let refusals: Verdict[];
let ownRefusals: Verdict[];
beforeAll(async () => {
  verdicts = await verdictsOf(await startRunnelPair());
  refusals = verdicts.filter(({ refusal }) => refusal !== undefined);
  ownRefusals = refusals.filter(({ subject, variation }) => lnd[subject]?.accepted.includes(variation));
}, 300_000);

test('every call that has fields is a subject, or is excluded with a reason', () => {
  const tried = new Set(verdicts.map(({ method }) => method));
  const untried = calls.map(({ method }) => method).filter((each) => each.input.fields.length > 0 && !tried.has(each));
  expect(untried.map(({ parent, name }) => `${parent.typeName}.${name}`).toSorted()).toEqual(
    Object.keys(EXCLUDED).toSorted(),
  );
});

test('lnd has judged the same requests, and has accepted each unchanged one', () => {
  const judged = Object.entries(lnd).flatMap(([subject, { accepted, refused }]) =>
    [...accepted, ...refused].map((variation) => `${subject}: ${variation}`),
  );
  expect(verdicts.map(({ subject, variation }) => `${subject}: ${variation}`).toSorted()).toEqual(judged.toSorted());
  expect(Object.keys(lnd).filter((subject) => !lnd[subject]!.accepted.includes('unchanged'))).toEqual([]);
});

test('Runnel accepts what lnd accepts, except for the fields in the reference', () => {
  const unlisted = ownRefusals.filter((verdict) => !listed.some((row) => covers(row, verdict)));
  expect(unlisted.map(({ subject, variation, refusal }) => `${subject}: ${variation}: ${refusal}`)).toEqual([]);
});

test('no request meets a bug', () => {
  expect(refusals.filter(({ refusal }) => refusal!.includes('a bug')).map(({ variation }) => variation)).toEqual([]);
});

test('of those fields, it refuses only these values', async () => {
  const lines = ownRefusals.map(({ subject, variation }) => `${subject}: ${variation}\n`);
  await expect(lines.join('')).toMatchFileSnapshot('../../../harness/lnd-api/refusals.txt');
});

test('the reference lists every field that is refused whatever its value, and none that is never refused', () => {
  const unread = calls.flatMap(({ method, fields = [] }) =>
    method.input.fields
      .filter((field) => !fields.includes((field.oneof ?? field).localName))
      .map((field) => `${method.name} ${field.name}`),
  );
  const tried = (row: string): boolean => verdicts.some(({ subject }) => callOf(subject) === callOf(row));
  expect(unread.filter((row) => !listed.includes(row))).toEqual([]);
  // Some values are too hard to make for lnd to accept them. Runnel then refuses their fields by name.
  const isNamed = ({ refusal = '' }: Verdict): boolean => refusal.includes('cannot honour');
  const shown = [...ownRefusals, ...refusals.filter(isNamed)];
  expect(listed.filter((row) => tried(row) && !shown.some((verdict) => covers(row, verdict)))).toEqual([]);
});
