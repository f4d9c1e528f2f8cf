import { z } from 'zod';
import type { Steps } from '../common/runtime/slices.ts';
import { safeEncode } from './compiled.ts';
import { addIsoTimes } from './iso-times.ts';
import { inPieces, longListsOf } from './long-lists.ts';

/** Returns the JSON of an answer or event, with only the fields of its schema. Throws if it does not fit, which is a bug. */
export function outputJson(schema: z.ZodType, value: unknown): unknown {
  const { data, error } = safeEncode(schema, value);
  if (error !== undefined) throw error;
  return addIsoTimes(schema, data);
}

/** Like `outputJson`, but converts the long lists of an answer in steps. */
export function* outputJsonSteps(schema: z.ZodType, value: unknown): Steps<unknown> {
  if (!(schema instanceof z.ZodObject)) return outputJson(schema, value);
  const lists = longListsOf(value).filter(([name]) => name in schema.shape);
  // The first item stays, for a list that must not be empty.
  const starts = Object.fromEntries(lists.map(([name, items]) => [name, items.slice(0, 1)]));
  const json = outputJson(schema, { ...(value as object), ...starts }) as Record<string, unknown>;
  for (const [name, items] of lists) {
    const converted: unknown[] = (json[name] = []);
    yield* inPieces(items, (piece) => converted.push(...(outputJson(schema.shape[name], piece) as unknown[])));
  }
  return json;
}
