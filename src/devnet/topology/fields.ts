/** Defines the scalar fields of a topology. They take values as code, JSON, YAML and the command line give them. */
import { z } from 'zod';
import { MAX_SATOSHIS } from '../../../protocols/units.ts';
import { readAmountMsat } from '../../common/input/amounts.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { InputError } from '../../common/input/errors.ts';

/** A cluster's folder and logs use these names for other things than nodes. */
const RESERVED_NAMES = ['attic', 'bin', 'chain', 'dashboard', 'logs'];

const notAName = { error: "expected a node's name, such as alice: up to 32 small letters and digits, a letter first" };

export const nodeName = z
  .string(notAName)
  .overwrite(pastedWord)
  .regex(/^[a-z][a-z0-9]{0,31}$/, notAName)
  .refine((name) => !RESERVED_NAMES.includes(name), {
    error: `expected another name: a cluster itself uses ${RESERVED_NAMES.join(', ')}`,
  });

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
        const amountMsat = readAmountMsat(String(input), { unit, isWholeSat: unit === 'sat' });
        const value = unit === 'sat' ? amountMsat / 1_000n : amountMsat;
        return value < least || value > most ? refuse(`expected ${least} to ${most} ${unit}, got ${value}`) : value;
      } catch (error) {
        if (!(error instanceof InputError)) throw error;
        return refuse(error.message);
      }
    });
}

/** Returns a strict object whose error for a wrong key lists the right ones. */
export function fields<Shape extends z.ZodRawShape>(what: string, shape: Shape) {
  const keys = Object.keys(shape).join(', ');
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `${what} has no field ${issue.keys[0]}, only ${keys}`
        : `expected ${what}, with the fields ${keys}`,
  });
}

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
    context.issues.push(...result.error.issues.map((issue) => ({ ...issue, input }) as z.core.$ZodRawIssue));
    return z.NEVER;
  });
}
