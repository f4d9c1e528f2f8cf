/** Defines the scalar fields of a topology. They take values as code, JSON, YAML and the command line give them. */
import { z } from 'zod';
import { MAX_SATOSHIS } from '../../../protocols/units.ts';
import { readAmountIn } from '../../common/input/amounts.ts';
import { InputError } from '../../common/input/errors.ts';
import { pathOf } from '../../common/input/field-problems.ts';
import { readFields } from '../../common/input/field-values.ts';
import { anyName } from '../../common/input/names.ts';

/** A cluster's folder and logs use these names for other things than nodes. */
const RESERVED_NAMES = ['attic', 'bin', 'chain', 'dashboard', 'logs'];

export const nodeName = anyName
  .refine((name) => !RESERVED_NAMES.includes(name), {
    error: `expected another name: a cluster itself uses ${RESERVED_NAMES.join(', ')}`,
  })
  .refine((name) => !name.endsWith('-cli'), {
    error: "expected another name: in a cluster, <name>-cli is the command line of another implementation's node",
  });

export const isNodeId = (input: unknown): boolean =>
  typeof input === 'string' && /^0[23][0-9a-f]{64}$/i.test(input.trim());

/** In a mesh with a graph, one end of a channel may be the id of a node in that graph. */
export const channelEnd = shortOrLong(isNodeId, z.string().trim().toLowerCase(), nodeName);

/** An amount is a bigint, a whole number, or a text such as `0.01 btc`. Without a unit it has that of its field. */
export type AmountInput = bigint | number | string;

/** Returns the schema of an amount in this unit, which is also the unit of `least`, `most` and the result. */
export function amount(unit: 'sat' | 'msat', least = 0n, most: bigint = MAX_SATOSHIS) {
  return z
    .union([z.string(), z.number(), z.bigint()], { error: `expected an amount, such as 50000 ${unit}` })
    .transform((input: AmountInput, context): bigint => {
      const refuse = (message: string): never => {
        context.issues.push({ code: 'custom', input, message });
        return z.NEVER;
      };
      try {
        const value = readAmountIn(unit, String(input));
        return value < least || value > most ? refuse(`expected ${least} to ${most} ${unit}, got ${value}`) : value;
      } catch (error) {
        if (!(error instanceof InputError)) throw error;
        return refuse(error.message);
      }
    });
}

/** Returns the schema of an object that also takes other spellings of its keys, and values with their units. */
export function asWritten<Schema extends z.ZodObject>(
  object: Schema,
): z.ZodType<z.output<Schema>, z.input<Schema>> & Pick<Schema, 'shape'> {
  const read = (input: unknown, context: z.RefinementCtx): unknown =>
    readFields(object.shape, input, (key, message) => context.addIssue({ code: 'custom', path: [key], message }));
  const schema = z.preprocess(read, object) as unknown as z.ZodType<z.output<Schema>, z.input<Schema>>;
  return Object.assign(schema, { shape: object.shape });
}

/** Returns a strict object whose error for a wrong key lists the right ones. */
export function fields<Shape extends z.ZodRawShape>(what: string, shape: Shape) {
  const keys = Object.keys(shape).join(', ');
  const object = z.strictObject(shape, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `${what} has no field ${issue.keys[0]}, only ${keys}`
        : `expected ${what}, with the fields ${keys}`,
  });
  return asWritten(object);
}

/** Lets a file have top-level keys that begin with `x-`, which only hold YAML anchors, as in Docker Compose. */
export function withAnchors<Schema extends z.ZodType>(schema: Schema): z.ZodType<z.output<Schema>, z.input<Schema>> {
  const read = (input: unknown): unknown =>
    isMap(input) ? Object.fromEntries(Object.entries(input).filter(([key]) => !key.startsWith('x-'))) : input;
  return z.preprocess(read, schema) as unknown as z.ZodType<z.output<Schema>, z.input<Schema>>;
}

export const isMap = (input: unknown): input is Readonly<Record<string, unknown>> =>
  typeof input === 'object' && input !== null && !Array.isArray(input);

/**
 * Returns a schema that takes either of two forms, told apart by `isShort`. A union would do the same, but its errors
 * do not name the field that is wrong.
 */
export function shortOrLong<Short extends z.ZodType, Long extends z.ZodType>(
  isShort: (input: unknown) => boolean,
  short: Short,
  long: Long,
): z.ZodType<z.output<Short> | z.output<Long>, z.input<Short> | z.input<Long>> {
  return z.custom<z.input<Short> | z.input<Long>>().transform((input, context) => {
    const result = (isShort(input) ? short : long).safeParse(input);
    if (result.success) return result.data;
    // Zod goes on after an unknown key. Later checks would then miss the value, and report what is not wrong.
    for (const issue of result.error.issues)
      context.issues.push({ code: 'custom', input, path: pathOf(issue), message: issue.message });
    return z.NEVER;
  });
}
