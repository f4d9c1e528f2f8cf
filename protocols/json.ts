import { hexToBytes } from '@noble/hashes/utils.js';
import { RunnelError } from './errors.ts';
import { hexOf } from './hex.ts';

export { parseJson } from './parse-json.ts';

/** Deeper nesting is a cycle or an attack. The code below is recursive. */
const MAX_DEPTH = 256;
/** No amount has more digits, and to read millions of them takes a minute. */
const MAX_DIGITS = 80;
const FEW_KEYS = 16;
/** The names of fields come again and again, so their texts are kept. */
const keyTexts = new Map<string, string>();
const MAX_KEY_TEXTS = 1_000;
const TOO_LARGE = 10n ** BigInt(MAX_DIGITS);
const NUMBER = new RegExp(`^(?:0|-?[1-9]\\d{0,${MAX_DIGITS - 1}})$`);

/** A value has no JSON form here (`json_unsupported`), or `encodeJson` did not write the text (`json_malformed`). */
export class JsonError extends RunnelError {
  declare readonly code: 'json_unsupported' | 'json_malformed';
}

/** Holds the texts of objects that were written before. */
export type KnownTexts = WeakMap<object, string>;

/**
 * Writes plain data as JSON. It differs from `JSON.stringify` in that a bigint becomes `{"$n":"123"}` and a Uint8Array
 * `{"$x":"hex"}`, and that keys are sorted. So equal values give equal texts. Throws `JsonError` for a value that would
 * not come back the same: Map, Set, Date and other instances, NaN, Infinity, functions, symbols, keys that begin with
 * `$`, and undefined. Only a property may be undefined, and is left out.
 *
 * With `known`, an object is written only once, and must not be changed afterwards.
 */
export function encodeJson(value: unknown, known?: KnownTexts): string {
  return write(value, 0, known);
}

/** Reads what `encodeJson` wrote. Throws `JsonError` for anything that is not JSON, or uses `$` keys in another way. */
export function decodeJson(text: string): unknown {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    throw new JsonError('json_malformed', `expected JSON: ${(error as Error).message}`, {}, { cause: error });
  }
  return revive(parsed, 0);
}

function write(value: unknown, depth: number, known: KnownTexts | undefined): string {
  switch (typeof value) {
    case 'string':
      return writeString(value);
    case 'number':
      if (!Number.isFinite(value)) throw unsupported(String(value));
      return Object.is(value, -0) ? '-0' : String(value);
    case 'boolean':
      return value ? 'true' : 'false';
    case 'bigint':
      if (value <= -TOO_LARGE || value >= TOO_LARGE) throw unsupported(`a number of more than ${MAX_DIGITS} digits`);
      return `{"$n":"${value}"}`;
    case 'object': {
      if (value === null) return 'null';
      const text = known?.get(value) ?? writeObject(value, depth, known);
      known?.set(value, text);
      return text;
    }
    default:
      throw unsupported(typeof value);
  }
}

/** Most strings are names that need no escape. They are written without the call, which is faster. */
function writeString(value: string): string {
  return /^[\w ./:-]*$/.test(value) ? `"${value}"` : JSON.stringify(value);
}

function writeObject(value: object, depth: number, known: KnownTexts | undefined): string {
  if (depth === MAX_DEPTH) throw unsupported(`nesting deeper than ${MAX_DEPTH}`);
  if (value instanceof Uint8Array) return `{"$x":"${hexOf(value)}"}`;
  if (Array.isArray(value)) return writeArray(value, depth, known);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) {
    throw unsupported(`an instance of ${value.constructor?.name ?? 'a class'}`);
  }
  let text = '';
  for (const key of sortedKeys(value)) {
    const item = (value as Record<string, unknown>)[key];
    if (item === undefined) continue;
    text += `${text === '' ? '' : ','}${writeKey(key)}${write(item, depth + 1, known)}`;
  }
  return `{${text}}`;
}

function writeKey(key: string): string {
  const known = keyTexts.get(key);
  if (known !== undefined) return known;
  if (key.startsWith('$')) throw unsupported(`key ${JSON.stringify(key)}`);
  const text = `${writeString(key)}:`;
  if (keyTexts.size < MAX_KEY_TEXTS && /^[a-z]{1,40}$/i.test(key)) keyTexts.set(key, text);
  return text;
}

/** Most objects have few keys, which are sorted by insertion before `sort` has even begun. */
function sortedKeys(value: object): string[] {
  const keys = Object.keys(value);
  if (keys.length > FEW_KEYS) return keys.sort();
  for (let next = 1; next < keys.length; next++) {
    const key = keys[next] as string;
    let at = next;
    for (; at > 0 && (keys[at - 1] as string) > key; at--) keys[at] = keys[at - 1] as string;
    keys[at] = key;
  }
  return keys;
}

function writeArray(items: readonly unknown[], depth: number, known: KnownTexts | undefined): string {
  let text = '';
  for (let i = 0; i < items.length; i++) text += `${i === 0 ? '' : ','}${write(items[i], depth + 1, known)}`;
  return `[${text}]`;
}

/** Replaces the `$` objects in the result of JSON.parse. It does so in place, since nobody else holds that result. */
function revive(value: unknown, depth: number): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (depth === MAX_DEPTH) throw malformed(`nesting deeper than ${MAX_DEPTH}`);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) value[i] = revive(value[i], depth + 1);
    return value;
  }
  const object = value as Record<string, unknown>;
  const keys = Object.keys(object);
  for (const key of keys) {
    if (key.startsWith('$')) return reviveTagged(object, keys);
    object[key] = revive(object[key], depth + 1);
  }
  return object;
}

function reviveTagged(object: Record<string, unknown>, keys: readonly string[]): bigint | Uint8Array {
  const { $n, $x } = object;
  if (keys.length === 1) {
    if (typeof $n === 'string' && NUMBER.test($n)) return BigInt($n);
    if (typeof $x === 'string' && /^(?:[0-9a-f]{2})*$/.test($x)) return hexToBytes($x);
  }
  throw malformed(`an object with the keys ${keys.map((key) => JSON.stringify(key)).join(', ')}`);
}

function unsupported(what: string): JsonError {
  return new JsonError('json_unsupported', `expected plain data, got ${what}`);
}

function malformed(what: string): JsonError {
  return new JsonError('json_malformed', `expected JSON as encodeJson writes it, got ${what}`);
}
