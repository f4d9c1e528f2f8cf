/** Renders the fields of messages and events for people. */

import { grouped } from '../../common/amounts.ts';
import { harmless } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

type Decoded = Output<'moment'>['event'];

/** Renders a message or an event field by field. Nested fields are indented. */
export function renderDecoded({ fields }: Pick<Decoded, 'fields'>): string {
  const lines = linesOf(fields, '');
  const width = Math.max(0, ...lines.map(([name]) => name.length));
  return lines.length === 0
    ? 'no fields'
    : lines.map(([name, value]) => harmless(`${name.padEnd(width)}  ${value}`)).join('\n');
}

function linesOf(fields: Decoded['fields'], indent: string): [string, string][] {
  return fields.flatMap(({ name, value, unit, fields: inner = [] }): [string, string][] => [
    [`${indent}${name}`, unit === undefined ? shortened(value) : `${grouped(value)} ${unit}`],
    ...linesOf(inner, `${indent}  `),
  ]);
}

/** Longer values are cut, since for example an onion packet means nothing to a person. */
const MAX_SHOWN = 160;
const shortened = (value: string): string =>
  value === ''
    ? '(empty)'
    : value.length <= MAX_SHOWN
      ? value
      : `${value.slice(0, MAX_SHOWN)}… (${value.length} characters)`;
