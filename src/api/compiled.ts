/**
 * Converts between JSON and values by compiled schemas, with the same checks and errors as zod's own walk. A schema is
 * compiled at its first use, since most programs call few methods.
 */
import { z } from 'zod';

type Schema = z.core.$ZodType;

const decoders = new Map<z.ZodType, z.ZodType>();
const encoders = new Map<z.ZodType, z.ZodType | undefined>();

/** Gives the result of `z.safeDecode`. */
export function safeDecode<Type extends z.ZodType>(schema: Type, json: unknown): z.ZodSafeParseResult<z.output<Type>> {
  if (!decoders.has(schema)) decoders.set(schema, z.compile(schema));
  return (decoders.get(schema) as Type).safeParse(json);
}

/** Gives the result of `z.safeEncode`, which walks each checked field twice. */
export function safeEncode<Type extends z.ZodType>(schema: Type, value: unknown): z.ZodSafeParseResult<z.input<Type>> {
  if (!encoders.has(schema)) {
    const mirror = mirrorOf(schema) as z.ZodType | undefined;
    encoders.set(schema, mirror && z.compile(mirror));
  }
  const result = encoders.get(schema)?.safeParse(value) as z.ZodSafeParseResult<z.input<Type>> | undefined;
  return result?.success === true ? result : z.safeEncode(schema, value as z.output<Type>);
}

/** These types are the same in both directions. */
const PLAIN = new Set(['string', 'number', 'bigint', 'boolean', 'enum', 'literal', 'never']);
/** A list has the same length as JSON and as values. */
const LENGTH_CHECKS = new Set(['min_length', 'max_length']);

/**
 * Returns a schema that decodes as the given one encodes, since zod compiles only decoding. Returns undefined where that
 * is not certain: for a schema that contains itself, a rare type, or a check of the contents of an object or list, which
 * would see JSON in place of values.
 */
export function mirrorOf(schema: Schema, outer: readonly Schema[] = []): Schema | undefined {
  const { type, checks = [] } = schema._zod.def;
  if (PLAIN.has(type)) return schema;
  if (checks.some(({ _zod }) => !LENGTH_CHECKS.has(_zod.def.check)) || outer.includes(schema)) return undefined;
  const inner = (part: Schema): Schema | undefined => mirrorOf(part, [...outer, schema]);
  const isPlain = (part: Schema | undefined): boolean => part === undefined || PLAIN.has(part._zod.def.type);
  if (schema instanceof z.ZodCodec)
    return isPlain(schema.in) && isPlain(schema.out) ? z.invertCodec(schema) : undefined;
  if (schema instanceof z.ZodOptional) {
    const present = inner(schema.unwrap());
    return present && z.optional(present);
  }
  if (schema instanceof z.ZodArray) {
    const element = inner(schema.element);
    return element && schema.clone({ ...schema.def, element });
  }
  if (!(schema instanceof z.ZodObject) || !isPlain(schema.def.catchall)) return undefined;
  const fields = Object.entries<Schema>(schema.shape).map(([name, field]) => [name, inner(field)] as const);
  if (fields.some(([, field]) => field === undefined)) return undefined;
  return schema.clone({ ...schema.def, shape: Object.fromEntries(fields) });
}
