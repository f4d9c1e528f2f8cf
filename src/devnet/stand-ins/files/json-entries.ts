/**
 * Cuts a graph's JSON into the objects of its lists, as the text arrives. lnd's description of mainnet has over 100 MB,
 * and parsing it whole would take several times the memory of the mesh. `JSON.parse` reads each single entry.
 */

export interface JsonEntry {
  /** The key of the entry's list, such as `edges`. It is empty if the whole file is one list. */
  readonly list: string;
  readonly index: number;
  readonly line: number;
  readonly text: string;
}

export const MAX_ENTRY_LENGTH = 1_048_576;
const MAX_DEPTH = 32;
const LISTS: ReadonlySet<string> = new Set(['nodes', 'edges', 'channels']);
const [QUOTE, BACKSLASH, NEWLINE, SPACE, COMMA] = [0x22, 0x5c, 0x0a, 0x20, 0x2c];
const [OPEN_OBJECT, CLOSE_OBJECT, OPEN_LIST, CLOSE_LIST] = [0x7b, 0x7d, 0x5b, 0x5d];

export class JsonEntries {
  readonly #onEntry: (entry: JsonEntry) => void;
  readonly #refuse: (line: number, what: string) => never;
  /** The text from the start of an unfinished entry or string, which is scanned again with the next piece. */
  #rest = '';
  #line = 1;
  /** The number of open lists and objects around the entries. */
  #depth = 0;
  #lastString = '';
  #list: { readonly name: string; count: number } | undefined;
  #hasBegun = false;

  constructor(onEntry: (entry: JsonEntry) => void, refuse: (line: number, what: string) => never) {
    this.#onEntry = onEntry;
    this.#refuse = refuse;
  }

  write(piece: string): void {
    const text = this.#rest + piece;
    let at = 0;
    for (let end = 0; at < text.length; at = end) {
      end = this.#list === undefined ? this.#outside(text, at) : this.#inList(this.#list, text, at);
      if (end === -1) break;
    }
    this.#rest = text.slice(at);
    if (this.#rest.length > MAX_ENTRY_LENGTH)
      this.#refuse(this.#line, `expected an entry of at most ${MAX_ENTRY_LENGTH} characters`);
  }

  end(): void {
    if (!this.#hasBegun) this.#refuse(1, 'the file is empty');
    if (this.#depth > 0) this.#refuse(this.#line, 'the file ends in the middle of the graph: export it again');
  }

  /** Reads one character or string. Returns where the next begins, or -1 if the text ends too early. */
  #outside(text: string, at: number): number {
    const code = text.charCodeAt(at);
    if (code === NEWLINE) this.#line += 1;
    if (code <= SPACE) return at + 1;
    const isOpening = code === OPEN_OBJECT || code === OPEN_LIST;
    if (this.#depth === 0 && !isOpening)
      this.#refuse(this.#line, 'expected JSON (from `runnel graph`, save the output with --json)');
    this.#hasBegun = true;
    if (code === QUOTE) {
      const end = endOfString(text, at);
      this.#lastString = text.slice(at + 1, end - 1);
      return end;
    }
    // A response of Core Lightning's JSON-RPC has the list one level deeper, under `result`.
    if (code === OPEN_LIST && (this.#depth === 0 || (this.#depth <= 2 && LISTS.has(this.#lastString))))
      this.#list = { name: this.#depth === 0 ? '' : this.#lastString, count: 0 };
    if (isOpening && ++this.#depth > MAX_DEPTH) this.#refuse(this.#line, `expected at most ${MAX_DEPTH} levels`);
    if (code === CLOSE_OBJECT || code === CLOSE_LIST) this.#depth -= 1;
    return at + 1;
  }

  #inList(list: { readonly name: string; count: number }, text: string, start: number): number {
    const first = text.charCodeAt(start);
    if (first === NEWLINE) this.#line += 1;
    if (first <= SPACE || first === COMMA) return start + 1;
    if (first === CLOSE_LIST) {
      this.#list = undefined;
      this.#depth -= 1;
      return start + 1;
    }
    if (first !== OPEN_OBJECT) this.#refuse(this.#line, `${list.name}[${list.count}]: expected an object`);
    let [depth, lines] = [0, 0];
    for (let at = start; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code === QUOTE) {
        at = endOfString(text, at) - 1;
        if (at < 0) break;
      } else if (code === NEWLINE) lines += 1;
      else if (code === OPEN_OBJECT) depth += 1;
      else if (code === CLOSE_OBJECT && --depth === 0) {
        this.#onEntry({ list: list.name, index: list.count++, line: this.#line, text: text.slice(start, at + 1) });
        this.#line += lines;
        return at + 1;
      }
    }
    return -1;
  }
}

/** Returns the place after the string that begins at `start`, or -1 if the text ends first. */
function endOfString(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at + 1;
    if (code === BACKSLASH) at += 1;
  }
  return -1;
}
