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

/** Splits an answer into its long lists and the rest. The first item stays in the rest, for a list that must not be empty. */
function split({ shape }: z.ZodObject, value: unknown): { lists: ReturnType<typeof longListsOf>; rest: object } {
  const lists = longListsOf(value).filter(([name]) => name in shape);
  const starts = Object.fromEntries(lists.map(([name, items]) => [name, items.slice(0, 1)]));
  return { lists, rest: { ...(value as object), ...starts } };
}

/** Like `outputJson`, but converts the long lists of an answer in steps. */
export function* outputJsonSteps(schema: z.ZodType, value: unknown): Steps<unknown> {
  if (!(schema instanceof z.ZodObject)) return outputJson(schema, value);
  const { lists, rest } = split(schema, value);
  const json = outputJson(schema, rest) as Record<string, unknown>;
  for (const [name, items] of lists) {
    const converted: unknown[] = (json[name] = []);
    yield* inPieces(items, (piece) => converted.push(...(outputJson(schema.shape[name], piece) as unknown[])));
  }
  return json;
}

/** Tells whether `outputJsonSteps` would accept an answer. */
export function* fitsSchema(schema: z.ZodObject, value: unknown): Steps<boolean> {
  const { lists, rest } = split(schema, value);
  for (const [name, items] of lists) {
    const verdicts = yield* inPieces(items, (piece) => safeEncode(schema.shape[name], piece).success);
    if (verdicts.includes(false)) return false;
  }
  return safeEncode(schema, rest).success;
}
