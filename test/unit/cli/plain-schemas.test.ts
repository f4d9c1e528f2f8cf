import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { MethodSpec } from '../../../src/api/method.ts';
import { plainSchemaOf } from '../../../src/cli/schemas/from-zod.ts';
import { methods, streams } from '../../../src/cli/schemas/methods.ts';
import { decoded, encoded, responseJson, type PlainSchema } from '../../../src/cli/schemas/plain-schema.ts';
import { json } from '../../../src/common/text.ts';
import { contract, methodNames } from '../../../src/features/all/contract.ts';

const WRONG = [
  undefined,
  null,
  true,
  -1,
  0,
  0.5,
  2 ** 32,
  '',
  '0',
  '01',
  ' AB12 ',
  '9'.repeat(20),
  '😀'.repeat(99),
  [],
  {},
];

/** Yields copies of JSON with one value replaced, or with one more field. */
function* variantsOf(value: unknown): Generator<unknown> {
  yield* WRONG;
  if (Array.isArray(value)) for (const first of variantsOf(value[0])) yield [first];
  else if (typeof value === 'object' && value !== null) {
    yield { ...value, unknownField: 1 };
    for (const [key, field] of Object.entries(value))
      for (const each of variantsOf(field)) yield { ...value, [key]: each };
  }
}

const needsZod = (schema: PlainSchema): boolean => JSON.stringify(schema).includes('needsZod');

/** Returns the values that the plain schema accepts, and for which zod gives anything else. */
function disagreements(schema: z.ZodType, plain: PlainSchema, values: Iterable<unknown>): unknown[] {
  return [...values].filter((value) => {
    const own = decoded(plain, value);
    return own !== undefined && json(own.data) !== json(schema.safeParse(value).data ?? 'refused');
  });
}

describe('plain schemas', () => {
  it('accept no input that zod refuses or reads otherwise', () => {
    for (const name of methodNames) {
      const { input, example }: MethodSpec = contract[name];
      const empty = Object.fromEntries(Object.keys(input.shape).map((key) => [key, undefined]));
      const values = [example.input, ...variantsOf({ ...empty, ...example.input })];
      expect(disagreements(input, methods[name].input, values), name).toEqual([]);
      const value = input.parse(example.input);
      const own = encoded(methods[name].input, value);
      if (own !== undefined) expect(own.data, name).toStrictEqual(z.encode(input, value));
    }
  });

  it('decode and print the example of each response as zod does, in the same order', () => {
    for (const name of methodNames) {
      const { output, example }: MethodSpec = contract[name];
      const [plain, value] = [methods[name].output, output.parse(example.output)];
      if (!needsZod(plain)) expect(decoded(plain, example.output)?.data, name).toStrictEqual(value);
      expect(json(responseJson(plain, value)), name).toBe(json(z.encode(output, value)));
    }
  });

  it.each(['getinfo', 'channels', 'pay', 'pending'] as const)('accept no response of %s that zod refuses', (name) => {
    const { output, example }: MethodSpec = contract[name];
    expect(disagreements(output, methods[name].output, variantsOf(example.output))).toEqual([]);
  });

  it('know the structure of every response, and all of every event, since these cannot wait for zod', () => {
    expect(methodNames.filter((name) => methods[name].output.some(({ type }) => type === 'needsZod'))).toEqual([]);
    expect(needsZod(streams.events)).toBe(false);
  });

  it('leave a union to zod if its first option has an unknown check', () => {
    const schema = z.union([z.object({ a: z.string().refine(() => true) }), z.object({})]);
    expect(decoded(plainSchemaOf(schema), { a: 'x' })).toBeUndefined();
  });
});
