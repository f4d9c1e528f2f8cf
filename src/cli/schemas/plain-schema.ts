/**
 * Converts between JSON and values by a schema that is plain data. To load zod and build the contract's schemas takes
 * longer than all the rest of a command.
 *
 * This file only ever accepts. Where a value is wrong, or a schema has a check that data cannot express, the result is
 * undefined, and the caller asks zod. So zod alone refuses a value, and words the error.
 */
import { textRules, type Rule } from '../../api/text-rules.ts';

export type Check =
  | readonly [kind: 'pattern', source: string, flags: string]
  /** The bounds are inclusive. They are texts, since JSON has no bigint. */
  | readonly [kind: 'min' | 'max', bound: string]
  | readonly [kind: 'minLength' | 'maxLength', length: number]
  | readonly [kind: 'integer']
  | readonly [kind: 'clean' | 'test', ...rule: Rule]
  | readonly [kind: 'needsZod'];

/** A number names another part of the same schema. */
export type Part = { readonly checks?: readonly Check[] } & (
  | { readonly type: 'string' | 'number' | 'bigint' | 'boolean' | 'unknown' | 'needsZod' }
  | { readonly type: 'enum'; readonly values: readonly unknown[] }
  | { readonly type: 'decimal'; readonly text: number; readonly value: number }
  | { readonly type: 'optional' | 'nullable' | 'array'; readonly inner: number }
  | { readonly type: 'record'; readonly key: number; readonly inner: number }
  | { readonly type: 'object'; readonly fields: Readonly<Record<string, number>>; readonly isStrict: boolean }
  | { readonly type: 'union'; readonly options: readonly number[] }
);

/** The first part is the whole. Parts may be shared, and may contain themselves. */
export type PlainSchema = readonly Part[];

type Converted = { readonly data: unknown } | undefined;

/** Gives the data of `z.safeDecode`, or undefined. */
export const decoded = (schema: PlainSchema, json: unknown): Converted => new Conversion(schema, 'decode').of(json);

/** Gives the data of `z.safeEncode`, or undefined. */
export const encoded = (schema: PlainSchema, value: unknown): Converted => new Conversion(schema, 'encode').of(value);

/** Returns the JSON of a response, whose fields were checked when it arrived. Throws if it has another structure. */
export function responseJson(schema: PlainSchema, value: unknown): unknown {
  const converted = new Conversion(schema, 'print').of(value);
  if (converted === undefined) throw new TypeError('the response does not fit its schema');
  return converted.data;
}

const MISFIT = Symbol('misfit');

const patterns = new Map<Check, RegExp>();

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

class Conversion {
  readonly #schema: PlainSchema;
  readonly #mode: 'decode' | 'encode' | 'print';
  /** A union must not take its next option for the right one, if only zod can judge an earlier one. */
  #needsZod = false;

  constructor(schema: PlainSchema, mode: 'decode' | 'encode' | 'print') {
    this.#schema = schema;
    this.#mode = mode;
  }

  of(value: unknown): Converted {
    const data = this.#convert(0, value);
    return data === MISFIT || this.#needsZod ? undefined : { data };
  }

  #convert(index: number, given: unknown): unknown {
    const part = this.#schema[index] as Part;
    let value = this.#structure(part, given);
    if (this.#mode === 'print') return value;
    for (const check of part.checks ?? []) if (value !== MISFIT) value = this.#checked(check, value);
    return value;
  }

  #structure(part: Part, value: unknown): unknown {
    switch (part.type) {
      case 'string':
      case 'bigint':
      case 'boolean':
        return typeof value === part.type ? value : MISFIT;
      case 'number':
        return Number.isFinite(value) ? value : MISFIT;
      case 'unknown':
        return value;
      case 'enum':
        return part.values.includes(value) ? value : MISFIT;
      case 'decimal': {
        const [from, to, cast] =
          this.#mode === 'decode' ? [part.text, part.value, BigInt] : [part.value, part.text, String];
        const checked = this.#convert(from, value);
        return checked === MISFIT ? MISFIT : this.#convert(to, cast(checked as string));
      }
      case 'optional':
        return value === undefined ? value : this.#convert(part.inner, value);
      case 'nullable':
        return value === null ? value : this.#convert(part.inner, value);
      case 'array': {
        const items = Array.isArray(value) ? value.map((item) => this.#convert(part.inner, item)) : [MISFIT];
        return items.includes(MISFIT) ? MISFIT : items;
      }
      case 'record': {
        if (!isObject(value) || Object.hasOwn(value, '__proto__')) return MISFIT;
        const entries = Object.entries(value).map(([key, each]) => [
          this.#convert(part.key, key),
          this.#convert(part.inner, each),
        ]);
        return entries.flat().includes(MISFIT) ? MISFIT : Object.fromEntries(entries);
      }
      case 'object':
        return isObject(value) ? this.#object(part, value) : MISFIT;
      case 'union':
        for (const option of part.options) {
          const converted = this.#convert(option, value);
          if (converted !== MISFIT) return converted;
        }
        return MISFIT;
      case 'needsZod':
        this.#needsZod = true;
        return MISFIT;
    }
  }

  #object({ fields, isStrict }: Extract<Part, { type: 'object' }>, given: Readonly<Record<string, unknown>>): unknown {
    if (isStrict && Object.keys(given).some((key) => !Object.hasOwn(fields, key))) return MISFIT;
    const object: Record<string, unknown> = {};
    for (const key in fields) {
      const value = this.#convert(fields[key] as number, given[key]);
      if (value === MISFIT) return MISFIT;
      if (key in given) object[key] = value;
    }
    return object;
  }

  #checked(check: Check, value: unknown): unknown {
    if (check[0] === 'clean') return textRules[check[1]](value as string, check[2]);
    return this.#passes(check, value) ? value : MISFIT;
  }

  #passes(check: Check, value: unknown): boolean {
    switch (check[0]) {
      case 'pattern':
        if (!patterns.has(check)) patterns.set(check, new RegExp(check[1], check[2]));
        return patterns.get(check)?.test(value as string) === true;
      case 'min':
        return (value as bigint) >= (typeof value === 'bigint' ? BigInt(check[1]) : Number(check[1]));
      case 'max':
        return (value as bigint) <= (typeof value === 'bigint' ? BigInt(check[1]) : Number(check[1]));
      // As in zod, the length of a text is the number of its code points.
      case 'minLength':
        return (value as string).length >= 2 * check[1] || [...(value as string)].length >= check[1];
      case 'maxLength':
        return (value as string).length <= check[1] || [...(value as string)].length <= check[1];
      case 'integer':
        return Number.isSafeInteger(value);
      case 'clean':
      case 'test':
        return textRules[check[1]](value as string, check[2]) === true;
      case 'needsZod':
        this.#needsZod = true;
        return false;
    }
  }
}
