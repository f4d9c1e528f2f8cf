/** Reads a YAML or JSON file that a person wrote, and says by line and field what is wrong with it. */
import type { Document, LineCounter, YAMLError } from 'yaml';
import type { z } from 'zod';
import { abridged, firstProblems } from '../../common/input/error-size.ts';
import { InputError } from '../../common/input/errors.ts';
import { fieldProblems } from '../../common/input/field-problems.ts';
import { camelCase } from '../../common/input/field-values.ts';
import { readTextFile } from './read-file.ts';

type Yaml = typeof import('yaml');

export const dataLimits = {
  bytes: 1_048_576,
  /** Lists and maps may lie this deep in each other. */
  depth: 32,
  aliases: 2_500,
  /** The file may have this many keys and values, with each alias counted as all that it stands for. */
  values: 100_000,
} as const;

/** Some people write a thousand as `1.000`. Such a number stays text, so that its field can refuse to guess. */
const THOUSANDS_OR_DECIMALS = /^[1-9][0-9]{0,2}\.[0-9]{2}0$/;

/** To YAML, a colour without quotes is a comment. */
const BARE_COLOR = /^[^#\n]*\bcolor:[ \t]+(#[0-9a-f]{6})\b/im;

/** Returns what a file holds. Throws `InputError`, whose message has a line for each problem. */
export const readDataFile = async <Schema extends z.ZodType>(path: string, schema: Schema): Promise<z.output<Schema>> =>
  readData(readTextFile(path, dataLimits.bytes), path, schema);

/** Reads a text like `readDataFile`. Errors call it `name`. */
export async function readData<Schema extends z.ZodType>(
  text: string,
  name: string,
  schema: Schema,
): Promise<z.output<Schema>> {
  // The parser is loaded here, since few runs of a program read such a file.
  const file = new DataFile(await import('yaml'), text, name);
  const result = schema.safeParse(file.value());
  if (result.success) return result.data;
  const problems = fieldProblems(result.error).map(({ path, text: what }) => ({ line: file.lineOf(path), what }));
  throw refusal(name, problems);
}

interface Problem {
  readonly line: number;
  readonly what: string;
}

function refusal(name: string, problems: readonly Problem[]): InputError {
  const sorted = problems.toSorted((a, b) => a.line - b.line);
  const lines = firstProblems(sorted.map(({ line, what }) => `${name}, line ${line}: ${abridged(what, 400)}`));
  return new InputError('invalid_file', lines.join('\n'), { line: sorted[0]?.line });
}

/** YAML 1.2 includes JSON, so one parser reads both and knows the line of each value. */
class DataFile {
  readonly #yaml: Yaml;
  readonly #name: string;
  readonly #text: string;
  readonly #lines: LineCounter;
  readonly #document: Document;
  /** The number of values that each anchor stands for. */
  readonly #anchors = new Map<string, number>();
  #numAliases = 0;

  constructor(yaml: Yaml, text: string, name: string) {
    this.#yaml = yaml;
    this.#name = name;
    this.#lines = new yaml.LineCounter();
    const plain = plainText(text);
    this.#text = plain;
    this.#checkSize(plain);
    // The parser's own search for repeated keys takes quadratic time.
    const options = { lineCounter: this.#lines, prettyErrors: false, uniqueKeys: false, merge: true, stringKeys: true };
    // `%YAML 1.1` in a file would bring tags such as `!!pairs`, in which no alias is counted, and read 010 as 8.
    const tags = { schema: 'core', resolveKnownTags: false };
    this.#document = yaml.parseDocument(plain, { ...options, ...tags, logLevel: 'error' });
  }

  value(): unknown {
    const { errors, warnings, contents } = this.#document;
    const color = BARE_COLOR.exec(this.#text);
    if (color !== null)
      throw this.#refusalAt(color.index, `expected the colour in quotes, "${color[1]}", since # begins a comment`);
    const [fault] = [...errors, ...warnings];
    if (fault !== undefined) throw this.#refusalAt(fault.pos[0], causeOf(fault));
    if (contents === null) throw this.#refusalAt(0, 'the file is empty');
    this.#check(contents);
    try {
      return this.#document.toJS({ maxAliasCount: -1 });
    } catch (error) {
      throw this.#refusalAt(0, (error as Error).message);
    }
  }

  /** Returns the line of a field, or of the nearest thing around it if the field is missing. */
  lineOf(path: readonly PropertyKey[]): number {
    const { isMap, isSeq, isScalar } = this.#yaml;
    let node: unknown = this.#document.contents;
    let offset = this.#offsetOf(node);
    for (const key of path) {
      const wanted = camelCase(String(key));
      const isKey = (each: unknown): boolean => isScalar(each) && camelCase(String(each.value)) === wanted;
      const pair = isMap(node) ? node.items.find((each) => isKey(each.key)) : undefined;
      node = isSeq(node) && typeof key === 'number' ? node.items[key] : pair?.value;
      if (node === undefined) break;
      offset = this.#offsetOf(pair?.key ?? node);
    }
    return Math.max(1, this.#lines.linePos(offset).line);
  }

  /** Refuses a text before its tree is built, which takes a call for each level and much time for each value. */
  #checkSize(text: string): void {
    const parser = new this.#yaml.Parser();
    let numTokens = 0;
    for (const token of new this.#yaml.Lexer().lex(text)) {
      Array.from(parser.next(token));
      // Beside lists and maps, the parser's stack holds the document and one value.
      const isDeep = parser.stack.length > dataLimits.depth + 2;
      if (!isDeep && ++numTokens <= 5 * dataLimits.values) continue;
      const what = isDeep ? `expected at most ${dataLimits.depth} levels of lists and maps` : TOO_MANY_VALUES;
      throw refusal(this.#name, [{ line: text.slice(0, parser.offset).split('\n').length, what }]);
    }
  }

  /** Checks keys, numbers and aliases. Returns the number of values that `node` stands for. */
  #check(node: unknown): number {
    const { isAlias, isNode, isMap, isSeq, isScalar } = this.#yaml;
    const refuse = (what: string, at = node): InputError => this.#refusalAt(this.#offsetOf(at), what);
    if (isAlias(node)) {
      if (++this.#numAliases > dataLimits.aliases) throw refuse(`expected at most ${dataLimits.aliases} aliases`);
      const size = this.#anchors.get(node.source);
      if (size === undefined) throw refuse(`*${node.source} needs a value with &${node.source} that ends before it`);
      return size;
    }
    const anchor = isNode(node) ? node.anchor : undefined;
    if (anchor !== undefined) this.#anchors.delete(anchor);
    let size = 1;
    if (isScalar(node) && typeof node.value === 'number') {
      const { source = '', value } = node;
      if (THOUSANDS_OR_DECIMALS.test(source) || Math.abs(value) > Number.MAX_SAFE_INTEGER) node.value = source;
    }
    if (isSeq(node)) for (const item of node.items) size += this.#check(item);
    const keys = new Set<string>();
    for (const { key, value } of isMap(node) ? node.items : []) {
      const word = String(isScalar(key) ? key.source : key);
      const offset = this.#offsetOf(key);
      if (value === null && /^[0-9],[0-9]$/.test(this.#text.slice(offset - 2, offset + 1)))
        throw refuse('expected a number without commas, since a comma ends a value between { and }', key);
      if (keys.has(word)) throw refuse(`${word} is given twice: remove one, or begin a new item with "- "`, key);
      keys.add(word);
      // To YAML, a colour such as 003366 or 12e456 is a number.
      if (word === 'color' && isScalar(value) && typeof value.value === 'number') value.value = value.source;
      size += 1 + this.#check(value);
    }
    if (size > dataLimits.values) throw refuse(TOO_MANY_VALUES);
    if (anchor !== undefined) this.#anchors.set(anchor, size);
    return size;
  }

  #offsetOf(node: unknown): number {
    return (this.#yaml.isNode(node) ? node.range?.[0] : undefined) ?? 0;
  }

  #refusalAt(offset: number, what: string): InputError {
    return refusal(this.#name, [{ line: Math.max(1, this.#lines.linePos(offset).line), what }]);
  }
}

const TOO_MANY_VALUES = `expected at most ${dataLimits.values} values, with each alias counted as what it stands for`;

/** Removes what comes along when a text is copied from a web page or a chat. Each line keeps its number. */
function plainText(text: string): string {
  const plain = text
    .replaceAll(/\r\n?/g, '\n')
    .replaceAll('\u00a0', ' ')
    .replaceAll(/^```[a-z]*$/gm, '');
  const withoutComments = plain.replaceAll(/^[ \t]*\/\/.*$/gm, '');
  return withoutComments.trimStart().startsWith('{') ? withoutComments : plain;
}

function causeOf({ code, message }: YAMLError): string {
  if (code === 'TAB_AS_INDENT') return 'expected spaces at the beginning of the line, got a tab';
  if (code === 'MULTIPLE_DOCS') return 'expected one document, but --- begins a second one';
  return `not YAML or JSON: ${message}`;
}
