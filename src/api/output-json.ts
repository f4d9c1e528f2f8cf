import type { z } from 'zod';
import { safeEncode } from './compiled.ts';
import { addIsoTimes } from './iso-times.ts';

/** Returns the JSON of an answer or event, with only the fields of its schema. Throws if it does not fit, which is a bug. */
export function outputJson(schema: z.ZodType, value: unknown): unknown {
  const { data, error } = safeEncode(schema, value);
  if (error !== undefined) throw error;
  return addIsoTimes(schema, data);
}
