/** Cuts the bytes of an audit file into lines. This code runs in Node.js and in the viewer's page. */
import { concat } from 'uint8arrays';
import { parseJson } from '../../../protocols/json.ts';
import { AuditError } from './errors.ts';
import { refuseOtherForm } from './other-forms.ts';

/**
 * Longer lines are refused. The longest that occurs is a checkpoint with as many HTLCs as a channel may have, each with
 * its onion and its end, and takes some 5 MB.
 */
export const MAX_LINE_BYTES = 16 * 1024 * 1024;
const NEWLINE = 0x0a;

/** Holds a line of a file, and the number of bytes up to its end. */
export interface Line {
  readonly text: string;
  /** The number of the line, from 1. */
  readonly number: number;
  readonly bytesRead: number;
}

/** An editor or a copy may add a few blank lines at the end. */
const MAX_BLANK_LINES = 16;

/**
 * Returns the lines of a file as Runnel wrote them, and reads the chunks as the lines are used. It takes back what
 * editors and copies change without changing the meaning: a mark at the start, line breaks of Windows, a last line break
 * more or less, hex in upper case. Throws `AuditError`.
 */
export function* linesOf(chunks: Iterable<Uint8Array>): IterableIterator<Line> {
  const blank: Line[] = [];
  for (const line of allLines(chunks)) {
    if (line.text === '' && blank.length < MAX_BLANK_LINES) blank.push(line);
    else yield* [...blank.splice(0), line];
  }
}

function* allLines(chunks: Iterable<Uint8Array>): IterableIterator<Line> {
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  let parts: Uint8Array[] = [];
  let length = 0;
  let bytesRead = 0;
  let number = 1;
  const take = (): Line => {
    const bytes = concat(parts, length);
    parts = [];
    length = 0;
    try {
      const text = withSmallHex(decoder.decode(bytes).replace(/\r$/, ''));
      return { text: number === 1 ? text.replace(/^\ufeff/, '') : text, number: number++, bytesRead };
    } catch {
      if (number === 1)
        throw new AuditError('audit_not_one', 'this is not a file of runnel audit export: it is not text');
      throw new AuditError('audit_not_canonical', `line ${number} is not UTF-8`, { line: number });
    }
  };
  const keep = (bytes: Uint8Array): void => {
    length += bytes.length;
    bytesRead += bytes.length;
    if (length > MAX_LINE_BYTES)
      throw new AuditError('audit_line_too_long', `line ${number} is longer than ${MAX_LINE_BYTES} bytes`, {
        line: number,
      });
    parts.push(bytes);
  };
  for (const chunk of chunks) {
    if (bytesRead === 0) refuseOtherForm(chunk);
    let from = 0;
    for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, from)) {
      keep(chunk.subarray(from, end));
      bytesRead += 1;
      from = end + 1;
      yield take();
    }
    keep(chunk.subarray(from));
  }
  if (length === 0) return;
  const last = take();
  // Half a line is never JSON, since the bracket at its end is missing.
  if (parseJson(last.text) === undefined) {
    const message = `the file ends within line ${last.number}, so it was cut off: ask for it again`;
    throw new AuditError('audit_incomplete', message, { line: last.number });
  }
  yield last;
}

/** The pattern cannot match inside a string of JSON, where each quote has a backslash before it. */
const withSmallHex = (line: string): string =>
  line.replaceAll(/"\$x":"[0-9a-f]*[A-F][0-9a-fA-F]*"/g, (bytes) => bytes.toLowerCase());
