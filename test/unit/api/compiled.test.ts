// @module-tag long
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { mirrorOf, safeDecode, safeEncode } from '../../../src/api/compiled.ts';
import { contract, methodNames } from '../../../src/features/all/contract.ts';

const ODD = [undefined, null, true, -1, 1.5, 2 ** 53, -1n, 5n, 2n ** 64n, '', '5', ` ${'AB'.repeat(32)} `, [], {}];

/** Yields the value, and copies in which one part is odd, missing or too much. */
function* variants(value: unknown): Generator<unknown> {
  yield value;
  yield* ODD;
  if (Array.isArray(value)) {
    for (const first of variants(value[0])) yield [first];
  } else if (typeof value === 'object' && value !== null) {
    yield { ...value, secretKey: '00' };
    for (const name of Object.keys(value)) {
      const { [name]: field, ...others } = value as Record<string, unknown>;
      yield others;
      for (const variant of variants(field)) yield { ...others, [name]: variant };
    }
  }
}

/** Text shows the order of fields too. */
const textOf = ({ data, error }: z.ZodSafeParseResult<unknown>): string =>
  JSON.stringify({ data, issues: error?.issues }, (_, value: unknown) =>
    typeof value === 'bigint' ? `${value}n` : value,
  );

describe('compiled schemas', () => {
  it.each(methodNames)('of %s give what zod gives, for right and wrong values', (name) => {
    for (const side of ['input', 'output'] as const) {
      const schema: z.ZodType = contract[name][side];
      const example = contract[name].example[side];
      for (const json of variants(example))
        expect(textOf(safeDecode(schema, json))).toBe(textOf(z.safeDecode(schema, json)));
      for (const value of variants(schema.parse(example))) {
        expect(textOf(safeEncode(schema, value))).toBe(textOf(z.safeEncode(schema, value)));
      }
    }
  });

  it.each(['invoice', 'pay', 'keysend'] as const)('exist for %s, in both directions', (name) => {
    for (const schema of [contract[name].input, contract[name].output]) {
      for (const each of [schema, mirrorOf(schema)!]) expect(() => z.compile(each, { strict: true })).not.toThrow();
    }
  });
});
