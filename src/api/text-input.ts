import { z } from 'zod';
import type { TimeEdge, Unit } from './fields.ts';
import type { Field } from './text-field.ts';

/** Returns the description of a field from its schema. */
export function fieldOf(schema: z.core.$ZodType): Field {
  let inner = schema;
  let meta: Record<string, unknown> = {};
  let optional = false;
  for (;;) {
    meta = { ...z.globalRegistry.get(inner), ...meta };
    if (!(inner instanceof z.ZodOptional)) break;
    optional = true;
    inner = inner.def.innerType;
  }
  const types = { boolean: z.ZodBoolean, integer: z.ZodNumber, list: z.ZodArray, object: z.ZodObject } as const;
  const type = (Object.keys(types) as (keyof typeof types)[]).find((name) => inner instanceof types[name]);
  return {
    type: type ?? 'text',
    unit: meta['x-unit'] as Unit | undefined,
    timeEdge: meta['x-time'] as TimeEdge | undefined,
    optional,
    description: typeof meta.description === 'string' ? meta.description : '',
    choices: inner instanceof z.ZodEnum ? inner.options.map(String) : undefined,
  };
}
