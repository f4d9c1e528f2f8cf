/** Derives requests from a valid one, each of which changes one field. The descriptors see to it that none is forgotten. */
import { ScalarType, type DescField, type DescMessage, type JsonObject, type JsonValue } from '@bufbuild/protobuf';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';

export interface Variation {
  /** Begins with the path of the field, such as `route.hops.expiry=1`. */
  readonly name: string;
  apply(request: JsonObject): JsonObject;
}

export const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

const RANGES: Partial<Record<ScalarType, readonly JsonValue[]>> = {
  [ScalarType.BOOL]: [true],
  [ScalarType.DOUBLE]: [-1, 0.5, 2],
  [ScalarType.INT32]: [-1, 1, 2 ** 31 - 1],
  [ScalarType.UINT32]: [1, 2 ** 32 - 1],
  [ScalarType.INT64]: [-1, 1, `${2n ** 63n - 1n}`],
  [ScalarType.UINT64]: [1, `${2n ** 64n - 1n}`],
  [ScalarType.STRING]: ['x'],
};

/** A name does not depend on the order of the fields, so a new field leaves the recorded verdicts valid. */
function valuesOf(field: DescField, path: string): [name: string, value: JsonValue][] {
  const random = new Seeded(path);
  if (field.fieldKind === 'map')
    return field.mapKey === ScalarType.STRING || field.scalar !== ScalarType.BYTES
      ? [['an entry', { 65_537: field.message ? {} : 1 }]]
      : [65_535, 65_537].map((key) => [`type ${key}`, { [key]: base64(random.bytes(4)) }]);
  if (field.message !== undefined) return [['empty', {}]];
  if (field.enum !== undefined)
    return [...new Set(field.enum.values.slice(1).map((each) => each.number)), 99].map(named);
  if (field.scalar !== ScalarType.BYTES) return (RANGES[field.scalar] ?? []).map(named);
  return [1, 32].map((size) => [`${size} bytes`, base64(random.bytes(size))]);
}

const named = (value: JsonValue): [string, JsonValue] => [`${value}`, value];

/** Sets a field, in place of the other cases of its oneof. A list keeps its items, so that the new one is among valid ones. */
function withValue(message: JsonObject, field: DescField, value: JsonValue): JsonObject {
  const rivals = field.oneof?.fields.map(({ name }) => name) ?? [];
  const rest = Object.fromEntries(Object.entries(message).filter(([name]) => !rivals.includes(name)));
  return { ...rest, [field.name]: field.fieldKind === 'list' ? [value, message[field.name] ?? []].flat() : value };
}

/** `sample` says which lists have items whose fields can be varied. `kept` are the paths that stay as they are. */
export function variationsOf(
  schema: DescMessage,
  sample: JsonObject,
  kept: readonly string[],
  prefix = '',
): Variation[] {
  return schema.fields.flatMap((field) => {
    const path = prefix + field.name;
    if (kept.includes(path)) return [];
    const own = valuesOf(field, path).map(([name, value]) => ({
      name: `${path}=${name}`,
      apply: (request: JsonObject) => withValue(request, field, value),
    }));
    const item = (message: JsonObject) => [message[field.name] ?? []].flat().at(-1) as JsonObject | undefined;
    if (field.message === undefined || (field.fieldKind !== 'message' && item(sample) === undefined)) return own;
    const nested = variationsOf(field.message, item(sample) ?? {}, kept, `${path}.`).map(({ name, apply }) => ({
      name,
      apply: (request: JsonObject) => withValue({ ...request, [field.name]: [] }, field, apply(item(request) ?? {})),
    }));
    return [...own, ...nested];
  });
}
