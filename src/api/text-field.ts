/** Converts text from a URL or a command line to the JSON value that a field expects. This file needs no schemas. */
import type { TimeEdge, Unit } from './fields.ts';

/** Describes a field of a method's input, for URLs and command lines. */
export interface Field {
  readonly type: 'text' | 'integer' | 'boolean' | 'list' | 'object';
  readonly unit: Unit | undefined;
  /** Present for a time: which end of a day is meant where only the day is given. */
  readonly timeEdge: TimeEdge | undefined;
  readonly optional: boolean;
  readonly description: string;
  /** The values of an enumeration. */
  readonly choices: readonly string[] | undefined;
}

/**
 * Converts text to the field's type. A list has commas between its items. Text of another type stays text, which the
 * schema then refuses with its own message.
 */
export function jsonFromText(field: Pick<Field, 'type'>, text: string): unknown {
  if (field.type === 'integer' && /^-?[0-9]{1,15}$/.test(text)) return Number(text);
  if (field.type === 'boolean' && (text === 'true' || text === 'false')) return text === 'true';
  if (field.type === 'list') return text.split(',').map((item) => item.trim());
  return text;
}
