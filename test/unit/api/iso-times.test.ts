import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { unixMs, unixSeconds } from '../../../src/api/fields.ts';
import { addIsoTimes, withIso } from '../../../src/api/iso-times.ts';
import { describeApi } from '../../../src/api/openapi.ts';
import { contract, methodNames } from '../../../src/features/all/contract.ts';
import { isTime, isoName, objectsIn, timesWithoutIso } from '../../harness/api/iso-times.ts';

type Json = Readonly<Record<string, unknown>>;

describe('times in ISO 8601', () => {
  it.each(methodNames)('are beside every time in the answer of %s', (name) => {
    expect(timesWithoutIso(contract[name].example.output)).toEqual([]);
  });

  it('are described for every time that an answer or an event may have', () => {
    const { paths, components } = describeApi(contract, '1.2.3') as { readonly paths: Json; readonly components: Json };
    const shapes = [
      ...objectsIn(Object.values(paths).flatMap((path) => Object.values(path as Json))),
      ...objectsIn(components),
    ]
      .filter(({ type }) => type === 'object')
      .map(({ properties = {} }) => properties as Readonly<Record<string, Json>>);
    const missing = shapes.flatMap((fields) =>
      Object.entries(fields)
        .filter(([name, { type, description }]) => {
          const isUnixTime = type === 'integer' && (isTime(name) || String(description).startsWith('Unix time'));
          return isUnixTime && !(isoName(name) in fields);
        })
        .map(([name]) => name),
    );
    expect(missing).toEqual([]);
    expect(shapes.flatMap(Object.keys).filter((name) => name.endsWith('Iso')).length).toBeGreaterThan(20);
  });

  const times = withIso({ paidAt: unixSeconds.nullable().optional(), sinceMs: unixMs.optional() });
  const schema: z.ZodType = z.object({
    ...times,
    get parts() {
      return z.array(schema).optional();
    },
  });

  it.each([
    ['the first second', { paidAt: 0 }, { paidAtIso: '1970-01-01T00:00:00.000Z' }],
    ['a millisecond', { sinceMs: 1_795_000_000_123 }, { sinceIso: '2026-11-18T11:06:40.123Z' }],
    ['the last second of the year 9999', { paidAt: 253_402_300_799 }, { paidAtIso: '9999-12-31T23:59:59.000Z' }],
    ['a later one', { paidAt: 253_402_300_800 }, {}],
    ['the largest number', { paidAt: Number.MAX_SAFE_INTEGER, sinceMs: Number.MAX_SAFE_INTEGER }, {}],
    ['null', { paidAt: null }, {}],
    ['undefined', { paidAt: undefined, parts: undefined }, {}],
    ['no time', {}, {}],
  ])('are right for %s, at every depth', (_, numbers, iso) => {
    const filled = { ...numbers, ...iso };
    const json = { ...numbers, parts: [numbers, { parts: [numbers] }] };
    expect(addIsoTimes(schema, json)).toStrictEqual({ ...filled, parts: [filled, { parts: [filled] }] });
    expect(z.decode(schema, filled)).toEqual(filled);
  });

  it('come right after the number', () => {
    const [forward = {}] = contract.forwards.example.output.forwards;
    const fields = ['createdAtMs', 'createdAtIso', 'finishedAtMs', 'finishedAtIso'];
    expect(Object.keys(forward).slice(-4)).toEqual(fields);
  });
});
