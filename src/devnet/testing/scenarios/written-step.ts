/** Turns a step as a person writes it into the fields of its kind. */
import type { z } from 'zod';
import { camelCase, readFields } from '../../../common/input/field-values.ts';
import { plainName } from '../../../common/input/names.ts';
import { amount } from '../../topology/fields.ts';
import { MeshError } from '../mesh-error.ts';
import type { Fields, StepKind } from './step.ts';
import { stepKinds } from './steps/kinds.ts';

/** These fields of a step name nodes. */
export const NODE_FIELDS = ['node', 'from', 'to', 'a', 'b', 'groups'];

/** `a` acts, and `b` is its peer. */
const ENDS: ReadonlyMap<string, string> = new Map([
  ['from', 'a'],
  ['to', 'b'],
]);

const shapeOf = (kind: StepKind | undefined): z.ZodRawShape =>
  (kind?.schema as { readonly shape?: z.ZodRawShape } | undefined)?.shape ?? {};

/**
 * Returns the fields that one value stands for, as in `kill: bob`, `mine: 6` or `wait: 2s`. If the kind has no such
 * short form, it returns what was expected.
 */
export function shortFields(name: string, value: unknown): Fields | string {
  if (name === 'wait')
    return /[a-z]/i.test(String(value)) ? { pauseMs: value } : 'expected a duration with its unit, such as 2s';
  const keys = Object.keys(shapeOf(stepKinds[camelCase(name)]));
  const [first] = keys;
  if (first !== undefined && (keys.length === 1 || first === 'node')) return { [first]: value };
  return `expected fields between { and }: ${[...keys, 'pauseMs'].join(', ')}`;
}

/** Returns the fields of one of Runnel's kinds in their own spelling. Throws `MeshError`. */
export function spelledFields(kind: StepKind, written: Fields): Fields {
  const shape = shapeOf(kind);
  const entries = Object.entries(written).map(([key, value]) => {
    const end = ENDS.get(key);
    const own = end !== undefined && end in shape && !(end in written) ? end : key;
    // The faucet's `to` may be an address, which is longer than any name.
    const isName = NODE_FIELDS.includes(own) && typeof value === 'string' && value.length <= 32;
    return [own, isName ? plainName(value) : value];
  });
  return readFields(shape, Object.fromEntries(entries), (key, message) => {
    throw new MeshError('invalid_scenario', `${key}: ${message}`);
  }) as Fields;
}

/** Finds the ends of `1000-5000`, `1k..5k` and `1 to 5 sat`. */
const RANGE = /^\s*([0-9][^-–]{0,40}?)\s*(?:-|–|\.\.|\sto\s)\s*([0-9].{0,40})$/;

/** Returns the ends of an amount that is written as `[min, max]` or `min-max`, in its key's unit. Throws `MeshError`. */
export function amountRange(key: string, value: unknown): readonly [min: bigint, max: bigint] | undefined {
  const unit = /[a-z](Msat|Sat)$/.exec(camelCase(key))?.[1]?.toLowerCase() as 'sat' | 'msat' | undefined;
  const ends = typeof value === 'string' ? RANGE.exec(value)?.slice(1) : value;
  if (unit === undefined || !Array.isArray(ends)) return undefined;
  const refusal = (message: string): MeshError => new MeshError('invalid_scenario', `${key}: ${message}`);
  // In `1000-5000 sat`, the unit is that of both ends.
  const [first, last] = ends.map(String);
  const shared = /(?:m?sats?|btc)$/i.exec(last ?? '')?.[0] ?? '';
  const isBare = !/(?:sat|satoshi|btc)s?$/i.test(first ?? '');
  const [min, max] = [isBare ? `${first} ${shared}` : first, last].map((end) => {
    const { data, error } = amount(unit, 0n, BigInt(Number.MAX_SAFE_INTEGER)).safeParse(end);
    if (ends.length === 2 && error !== undefined) throw refusal(error.issues[0]?.message ?? 'expected an amount');
    return data;
  });
  if (ends.length !== 2 || min === undefined || max === undefined)
    throw refusal('expected an amount, [min, max] without commas in the numbers, or { oneOf: [...] }');
  if (min > max) throw refusal('expected the smaller amount first');
  return [min, max];
}
