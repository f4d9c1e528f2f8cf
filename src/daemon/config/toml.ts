/** Reads TOML that a person wrote. */
import { parse, type TomlError } from 'smol-toml';

type Table = Record<string, unknown>;

/** Finds the point and zeros of a number such as `2.000`. */
const POINT_THOUSANDS = /(?<=[=\s+][1-9][0-9]{0,2})\.000(?![\w.])/g;

/**
 * Returns the tables of a text. A number such as `2.000` stays text, so that its setting can refuse to guess. Throws
 * `TomlError`.
 */
export function parseToml(text: string): Table {
  const table = parse(text);
  // The parser does not tell how a number was written. Those that change with the text were written so.
  const changed = text.replaceAll(POINT_THOUSANDS, '.001');
  return changed === text ? table : withThousandsAsText(table, parse(changed));
}

function withThousandsAsText(table: Table, changed: Table): Table {
  const entries = Object.entries(table).map(([key, value]) => {
    const other = changed[key];
    if (typeof value === 'number' && Number.isInteger(value) && value !== other) return [key, `${value}.000`];
    return [key, isTable(value) && isTable(other) ? withThousandsAsText(value, other) : value];
  });
  return Object.fromEntries(entries) as Table;
}

const isTable = (value: unknown): value is Table =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date);

/** The usual slips in a line, of which the parser says only that the value is invalid. */
const SLIPS: readonly (readonly [line: RegExp, cause: string])[] = [
  [
    /^[^=]*=\s*[0-9]+(?:[,'’\s][0-9]+|(?:\.[0-9]{3}){2})[0-9,.'’\s]*(?:#.*)?$/,
    'expected a number in digits alone, without commas, points or spaces',
  ],
  [
    /^[^=]*=\s*[0-9][0-9_.]*\s*(?:m?sats?|btc|ppm|%)\s*(?:#.*)?$/i,
    'expected a number without a unit, or an amount in quotes, such as "0.1 btc"',
  ],
  [/^[^=]*=\s*#[0-9a-f]{6}\b/i, 'expected a colour in quotes, since # begins a comment'],
  [/^[^="']*=\s*\[?\s*[“”„‘’]/, 'expected straight quotes (")'],
  [/^[^"'#]*\u00a0/, 'expected a plain space, got a no-break space'],
];

/**
 * Returns line, column and reason of a syntax error. The parser's own message quotes the lines around it, which may
 * have a password. Its reasons have no digits, except where they quote a wrong date.
 */
export function tomlFault({ line, column, message }: TomlError, text: string): string {
  const [first = ''] = message.replace(/^Invalid TOML document: /, '').split('\n', 1);
  const written = (text.split('\n')[line - 1] ?? '').trimEnd().slice(0, 200);
  const slip = SLIPS.find(([pattern]) => pattern.test(written))?.[1];
  return `line ${line}, column ${column}: ${slip ?? (/[0-9]/.test(first) ? 'invalid date or time' : first)}`;
}
