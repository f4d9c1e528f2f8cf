/** Turns a step as a person writes it into the fields of its kind. */
import type { z } from 'zod';
import { camelCase, readFields } from '../../../common/input/field-values.ts';
import { plainName } from '../../../common/input/names.ts';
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
