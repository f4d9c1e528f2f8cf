/**
 * Gives each time in the API's JSON a second field, in ISO 8601. `createdAt`, in seconds, has `createdAtIso` beside it.
 * `timeMs`, in milliseconds, has `timeIso`. The contract declares both with `withIso`, and the node's answers and events
 * get the second one when they are encoded.
 */
import { z } from 'zod';
import { isoTime } from '../common/iso-time.ts';

const isoField = z.iso
  .datetime()
  .optional()
  .meta({ description: 'The same time in ISO 8601, in UTC; absent after the year 9999' });

type IsoName<Name> = Name extends `${infer Stem}Ms` ? `${Stem}Iso` : `${Name & string}Iso`;
const isoName = (name: string): string => `${name.replace(/Ms$/, '')}Iso`;

/** Returns the given fields, which are times, each followed by its field in ISO 8601. */
export function withIso<const Times extends z.ZodRawShape>(
  times: Times,
): Times & { readonly [Name in keyof Times as IsoName<Name>]: typeof isoField } {
  const fields = Object.entries(times).flatMap(([name, schema]) => [
    [name, schema],
    [isoName(name), isoField],
  ]);
  return Object.fromEntries(fields) as ReturnType<typeof withIso<Times>>;
}

/** Returns the JSON of an answer or event, with its times in ISO 8601 as well. */
export function addIsoTimes<Json>(schema: z.core.$ZodType, json: Json): Json {
  return ((fillers.get(schema) ?? fillerOf(schema))?.(json) ?? json) as Json;
}

/** Returns a copy of JSON with the missing fields. */
type Filler = (json: unknown) => unknown;

const fillers = new Map<z.core.$ZodType, Filler | undefined>();

/** Returns undefined for a schema without times, so that large parts of an answer need no look. */
function fillerOf(schema: z.core.$ZodType): Filler | undefined {
  if (schema instanceof z.ZodOptional) return fillerOf(schema.unwrap());
  if (schema instanceof z.ZodArray) {
    const fill = fillerOf(schema.element);
    return fill && ((items) => (items as unknown[]).map(fill));
  }
  if (schema instanceof z.ZodUnion) {
    const fills = schema.options.flatMap((option) => fillerOf(option) ?? []);
    return fills.length === 0 ? undefined : (json) => fills.reduce((filled, fill) => fill(filled), json);
  }
  if (!(schema instanceof z.ZodObject)) return undefined;
  if (!fillers.has(schema)) {
    // A schema may contain itself.
    fillers.set(schema, (json) => fillers.get(schema)?.(json) ?? json);
    fillers.set(schema, objectFiller(schema.shape));
  }
  return fillers.get(schema);
}

function objectFiller(shape: z.core.$ZodShape): Filler | undefined {
  const times = new Map<string, string>();
  const inner = new Map<string, Filler>();
  for (const [name, schema] of Object.entries(shape)) {
    const fill = fillerOf(schema);
    if (fill !== undefined) inner.set(name, fill);
    if (shape[isoName(name)] === isoField) times.set(name, isoName(name));
  }
  if (times.size === 0 && inner.size === 0) return undefined;
  return (json) => {
    const filled: Record<string, unknown> = {};
    for (const name of Object.keys(json as object)) {
      const value = (json as Record<string, unknown>)[name];
      filled[name] = value === undefined ? value : (inner.get(name)?.(value) ?? value);
      const field = times.get(name);
      if (field === undefined || typeof value !== 'number') continue;
      const iso = isoTime(name.endsWith('Ms') ? value : value * 1_000);
      if (iso !== undefined) filled[field] = iso;
    }
    return filled;
  };
}
