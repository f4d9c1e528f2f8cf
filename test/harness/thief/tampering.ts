/** Changes one field of a request. */
import type { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { fieldsIn, type Memory } from './memory.ts';

/** Returns the value with one of its fields replaced by another of the same kind that the thief has seen. */
export function withSeen<Value>(value: Value, memory: Memory, random: Seeded): Value {
  const field = random.pickIfAny(fieldsIn(value));
  // A recent value is more likely to be valid somewhere.
  const seen = field && memory.recall(field.kind, random.below(random.pick([4, 16, 1_000])));
  return field && seen ? (replaced(value, field.path, seen) as Value) : value;
}

function replaced(value: unknown, [name, ...rest]: readonly string[], other: unknown): unknown {
  if (name === undefined) return other;
  const copy = Array.isArray(value) ? [...value] : { ...(value as object) };
  return Object.assign(copy, { [name]: replaced(Reflect.get(copy, name), rest, other) });
}

const isChangeable = (value: unknown): boolean =>
  value !== undefined && typeof value !== 'string' && !(Array.isArray(value) && value.length === 0);

/** Returns the value with one of its numbers, flags or byte strings changed, or with one item of a list doubled or gone. */
export function tampered<Value>(value: Value, random: Seeded): Value {
  const changed = (): unknown => {
    if (typeof value === 'boolean') return !value;
    if (typeof value === 'number') return random.pick([value + 1, value - 1, 0, 100 * value]);
    if (typeof value === 'bigint') return random.pick([value + 1n, value - 1n, 0n, 4n * value]);
    if (value instanceof Uint8Array) return value.map((byte, place) => byte ^ Number(place === value.length - 1));
    if (Array.isArray(value) && random.chance(30)) return random.chance(50) ? value.slice(1) : [...value, ...value];
    const fields = Object.entries<unknown>(value ?? {}).filter(([, each]) => isChangeable(each));
    if (fields.length === 0) return value;
    const [key, field] = random.pick(fields);
    return Object.assign(Array.isArray(value) ? [...value] : { ...(value as object) }, {
      [key]: tampered(field, random),
    });
  };
  return changed() as Value;
}
