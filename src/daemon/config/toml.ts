/** Reads TOML that a person wrote. */
import { parse, TomlError } from 'smol-toml';
import { hasUnit, readSwitch } from '../../common/input/field-values.ts';

type Table = Record<string, unknown>;

/** Finds the point and zeros of a number such as `2.000`. */
const POINT_THOUSANDS = /(?<=[=\s+][1-9][0-9]{0,2})\.000(?![\w.])/g;

/**
 * Returns the tables of a text. A number such as `2.000` stays text, so that its setting can refuse to guess. Throws
 * `TomlError`.
 */
export function parseToml(written: string): Table {
  const [text, table] = parseWithQuotes(written);
  // The parser does not tell how a number was written. Those that change with the text were written so.
  const changed = text.replaceAll(POINT_THOUSANDS, '.001');
  return changed === text ? table : withThousandsAsText(table, parse(changed));
}

/** Splits a line whose value has no quotes into what stands before the value, the key, the value, and a comment. */
const BARE_VALUE = /^(\s*([\w.-]+)\s*=\s*)(\w[\w.,%'’ \u00a0\u202f]*?)(\s*(?:#.*)?\r?)$/;
/** A file has fewer settings than this. */
const MAX_QUOTED = 128;

/**
 * Puts quotes around values such as `500 000`, `2s`, `ff8800` and `yes`, which commands take and TOML does not. Only a line that
 * the parser refuses is changed, so a valid file keeps its meaning.
 */
function parseWithQuotes(written: string): readonly [text: string, table: Table] {
  const lines = written.split('\n');
  for (let left = MAX_QUOTED; ; left--) {
    const text = lines.join('\n');
    try {
      return [text, parse(text)];
    } catch (error) {
      if (!(error instanceof TomlError) || left === 0) throw error;
      const line = lines[error.line - 1] ?? '';
      const [, before, key = '', value = '', after] = (line.length <= 300 && BARE_VALUE.exec(line)) || [];
      const isColor = key === 'color' && /^[0-9a-f]{6}$/i.test(value);
      if (!(hasUnit(key) && /^[0-9]/.test(value)) && !isColor && readSwitch(value) === undefined) throw error;
      lines[error.line - 1] = `${before}"${value}"${after}`;
    }
  }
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
  [/\r/, 'expected lines that end in LF or CRLF, got CR alone: save the file again'],
  [/^```/, 'expected no code fence: remove the lines that begin with ```'],
  [
    /^[^=]*=\s*[0-9]+(?:[,'’\s][0-9]+|(?:\.[0-9]{3}){2})[0-9,.'’\s]*(?:#.*)?$/,
    'expected a number in digits alone, without commas, points or spaces',
  ],
  [/^[^=]*=\s*[0-9][0-9_.]*\s*(?:m?sats?|btc|ppm|%)\s*(?:#.*)?$/i, 'expected a number without a unit'],
  [/^[^=]*=\s*#[0-9a-f]{6}\b/i, 'expected a colour in quotes, since # begins a comment'],
  [/^[^="']*=\s*\[?\s*[“”„‘’]/, 'expected straight quotes (")'],
  [/^[^"'#]*\u00a0/, 'expected a plain space, got a no-break space'],
  [/^[^="'#]*=\s*\[?\s*(?!true\b|false\b)[\p{L}/~]/u, 'invalid value: if it is a string, put it in quotes'],
];

/**
 * Returns line, column and reason of a syntax error. The parser's own message quotes the lines around it, which may
 * have a password. Its reasons have no digits, except where they quote a wrong date.
 */
export function tomlFault({ line, column, message }: TomlError, text: string): string {
  const [first = ''] = message.replace(/^Invalid TOML document: /, '').split('\n', 1);
  const written = (text.split('\n')[line - 1] ?? '').trimEnd().slice(0, 200);
  const slip = /redefine/.test(first) ? repetitionIn(written) : SLIPS.find(([pattern]) => pattern.test(written))?.[1];
  return `line ${line}, column ${column}: ${slip ?? (/[0-9]/.test(first) ? 'invalid date or time' : first)}`;
}

function repetitionIn(line: string): string | undefined {
  const [, table, key] = /^\s*(?:(\[[\w.-]+\])|([\w.-]+)\s*=)/.exec(line) ?? [];
  if (table !== undefined)
    return `${table} appears twice: move these lines into the first ${table}, and remove this one`;
  return key && `${key} is given twice: remove one`;
}
