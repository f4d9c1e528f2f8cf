/**
 * Reads the keys and values of settings, topologies and scenarios. The last word of a key names its unit, as in
 * `pauseMs` or `keep_hot_sat`, and a text may name another.
 */
import { z } from 'zod';
import { readAmountIn, thousandsProblem, type Ambiguity } from './amounts.ts';
import { parseMilliseconds, parseWholeSeconds } from './durations.ts';
import { InputError } from './errors.ts';
import { readKbps, readShare } from './link-figures.ts';
import { readParts, readPpm, readWhole } from './whole-numbers.ts';

/** `fee_ppm`, `fee-ppm` and `feePpm` are one key. */
export const camelCase = (key: string): string =>
  key.replace(/(?<=[a-z0-9])[-_]([a-z])/g, (_, letter: string) => letter.toUpperCase());

const unitOf = (key: string): string => /[A-Z]?[a-z]*$/.exec(key.slice(-16))?.[0].toLowerCase() ?? '';

const SWITCH_WORDS: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'on', '1'].map((word) => [word, true] as const),
  ...['false', 'no', 'off', '0'].map((word) => [word, false] as const),
]);

/** Returns undefined for a word that is neither a yes nor a no. */
export const readSwitch = (text: string): boolean | undefined => SWITCH_WORDS.get(text.trim().toLowerCase());

type NumberReader = readonly [read: (text: string) => number | undefined, expected: string];
const SHARE: NumberReader = [readShare, 'a share such as 0.01 or 1%'];
const NUMBER_READERS: ReadonlyMap<string, NumberReader> = new Map([
  ['ms', [parseMilliseconds, 'milliseconds, or a duration such as 150ms or 2s']],
  ['seconds', [parseWholeSeconds, 'whole seconds, or a duration such as 90s, 15m or 2h']],
  ['percent', [(text) => readWhole(text.replace(/\s?%$/, '')), 'a whole percentage such as 90 or 90%']],
  ['ppm', [readPpm, 'whole millionths without a comma or a point, such as 500 or 500 ppm, or a share such as 0.05%']],
  ['ppb', [(text) => readParts(text, 'ppb'), 'whole billionths without a comma or a point, such as 15 or 15 ppb']],
  ['kbps', [readKbps, 'a bandwidth such as 256 or 2Mbit/s']],
  ['share', SHARE],
  ['stall', SHARE],
]);

/** Tells whether the values of this key may be written with a unit. */
export const hasUnit = (key: string): boolean => /^m?sat$/.test(unitOf(key)) || NUMBER_READERS.has(unitOf(key));

function readNumber(key: string, text: string): number | string {
  const problem = thousandsProblem(text);
  if (problem !== undefined) throw new InputError('invalid_value', problem);
  const [read = readWhole, expected] = NUMBER_READERS.get(unitOf(key)) ?? [];
  const number = read(text.trim().replace(/^-/, ''));
  if (number !== undefined) return text.trim().startsWith('-') ? -number : number;
  if (expected === undefined) return text;
  throw new InputError('invalid_value', `expected ${expected}`);
}

/**
 * Returns a text as the number, the switch or the choice that `schema` takes. Any other value stays, for the schema to
 * judge. Throws `InputError` for a text that is ambiguous, or does not fit the unit of its key.
 */
export function readValue(key: string, schema: unknown, value: unknown): unknown {
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault) return readValue(key, schema.unwrap(), value);
  if (typeof value !== 'string') return value;
  if (schema instanceof z.ZodBoolean) return readSwitch(value) ?? value;
  if (schema instanceof z.ZodNumber) return readNumber(key, value);
  if (!(schema instanceof z.ZodEnum)) return value;
  return schema.options.find((choice) => String(choice).toLowerCase() === value.trim().toLowerCase()) ?? value;
}

/** Reads a setting like `readValue`, and an amount as digits in the unit of its key. Throws `InputError`. */
export function readSetting(key: string, schema: unknown, value: unknown): unknown {
  const unit = unitOf(key);
  if (typeof value !== 'string' || (unit !== 'sat' && unit !== 'msat')) return readValue(key, schema, value);
  const problem = thousandsProblem(value);
  if (problem !== undefined) throw new InputError('invalid_amount', problem);
  return String(readAmountIn(unit, value, refuse));
}

/** A daemon has nobody to ask. */
function refuse({ amountMsat }: Ambiguity): never {
  const message = `expected ${amountMsat} msat or ${amountMsat} sat, since some people write thousands with a point`;
  throw new InputError('invalid_amount', message);
}

/**
 * Returns an object with the keys of `shape` in their own spelling, and with their values read. Other keys stay as they
 * are. `onProblem` hears of each value that cannot be read, and of each key that is there in two spellings.
 */
export function readFields(
  shape: z.ZodRawShape,
  given: unknown,
  onProblem: (key: string, message: string) => void,
): unknown {
  if (typeof given !== 'object' || given === null || Array.isArray(given)) return given;
  const read = new Map<string, unknown>();
  for (const [written, value] of Object.entries(given)) {
    const key = Object.hasOwn(shape, camelCase(written)) ? camelCase(written) : written;
    if (read.has(key)) onProblem(written, `${key} is given twice, in two spellings: remove one`);
    try {
      read.set(key, readValue(key, shape[key], value));
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      onProblem(written, error.message);
    }
  }
  return Object.fromEntries(read);
}
