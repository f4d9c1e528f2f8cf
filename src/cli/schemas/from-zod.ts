/** Turns a zod schema into plain data, for `plain-schema.ts`. Whatever this file does not know becomes `needsZod`. */
import { z } from 'zod';
import { ruleOf } from '../../api/text-rules.ts';
import type { Check, Part, PlainSchema } from './plain-schema.ts';

type Schema = z.core.$ZodType;

/** The node has cleaned the texts of a response by the same schema, so `isResponse` leaves that step out. */
export function plainSchemaOf(whole: Schema, { isResponse = false } = {}): PlainSchema {
  const parts: Part[] = [];
  const indexes = new Map<Schema, number>();
  function indexOf(schema: Schema): number {
    if (schema instanceof z.ZodLazy) return indexOf(schema.unwrap());
    const known = indexes.get(schema);
    if (known !== undefined) return known;
    const index = indexes.size;
    indexes.set(schema, index);
    // A format, such as `z.int()`, is its own first check.
    const checks = [...(schema instanceof z.core.$ZodCheck ? [schema] : []), ...(schema._zod.def.checks ?? [])]
      .map((check) => (check as z.core.$ZodChecks)._zod.def)
      .filter(({ check }) => !isResponse || check !== 'overwrite')
      .map(checkOf);
    const part = structureOf(schema, indexOf);
    // Of a codec, zod checks the value and not the JSON, in both directions.
    parts[index] = checks.length === 0 ? part : { ...part, checks: part.type === 'decimal' ? [['needsZod']] : checks };
    return index;
  }
  indexOf(whole);
  return parts;
}

function structureOf(schema: Schema, indexOf: (inner: Schema) => number): Part {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  if ('coerce' in def && def.coerce === true) return { type: 'needsZod' };
  switch (def.type) {
    case 'string':
    case 'number':
    case 'bigint':
    case 'boolean':
    case 'unknown':
      return { type: def.type };
    case 'enum':
    case 'literal':
      return { type: 'enum', values: [...(schema._zod.values ?? [])] };
    case 'optional':
    case 'nullable':
      return { type: def.type, inner: indexOf(def.innerType) };
    case 'array':
      return { type: 'array', inner: indexOf(def.element) };
    case 'union':
      return { type: 'union', options: def.options.map(indexOf) };
    case 'record':
      // A record with an enumeration for its keys must have all of them.
      if (def.keyType._zod.values !== undefined && !('partial' in def)) return { type: 'needsZod' };
      return { type: 'record', key: indexOf(def.keyType), inner: indexOf(def.valueType) };
    case 'object': {
      const isStrict = def.catchall instanceof z.ZodNever;
      if (def.catchall !== undefined && !isStrict) return { type: 'needsZod' };
      const fields = Object.entries(def.shape).map(([key, field]) => [key, indexOf(field)] as const);
      return { type: 'object', fields: Object.fromEntries(fields), isStrict };
    }
    case 'pipe':
      // In the API, a text that stands for a bigint is always decimal.
      if (def.in._zod.def.type !== 'string' || def.out._zod.def.type !== 'bigint') return { type: 'needsZod' };
      return { type: 'decimal', text: indexOf(def.in), value: indexOf(def.out) };
    default:
      return { type: 'needsZod' };
  }
}

type CheckDef = z.core.$ZodChecks['_zod']['def'] | z.core.$ZodCustomDef;

function checkOf(def: CheckDef): Check {
  switch (def.check) {
    case 'greater_than':
    case 'less_than':
      return def.inclusive ? [def.check === 'less_than' ? 'max' : 'min', String(def.value)] : ['needsZod'];
    case 'min_length':
      return ['minLength', def.minimum];
    case 'max_length':
      return ['maxLength', def.maximum];
    case 'number_format':
      return [def.format === 'safeint' ? 'integer' : 'needsZod'];
    case 'string_format': {
      const { format, pattern } = def;
      const isPattern = pattern !== undefined && (format === 'regex' || format === 'datetime');
      return isPattern ? ['pattern', pattern.source, pattern.flags] : ['needsZod'];
    }
    case 'overwrite':
    case 'custom': {
      const rule = ruleOf(def.check === 'custom' ? def.fn : def.tx);
      return rule === undefined ? ['needsZod'] : [def.check === 'custom' ? 'test' : 'clean', ...rule];
    }
    default:
      return ['needsZod'];
  }
}
