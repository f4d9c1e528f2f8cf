import { InputError } from './errors.ts';

const NEWLINE = 0x0a;

/**
 * Decodes text that people saved or sent: UTF-8, or UTF-16 with a byte-order mark, as Notepad and PowerShell write it.
 * The mark is left out. Throws `InputError` (`invalid_encoding`) for anything else, since a guess would change letters
 * silently. The message names the text as `what`, and ends with the advice.
 */
export function decodeText(bytes: Uint8Array, what: string, advice = 'save it as UTF-8'): string {
  const encoding = markedEncoding(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    if (encoding !== 'utf-8') throw refusal(`${what} begins like UTF-16, but is damaged: ${advice}`);
    const line = lineThatIsNotUtf8(bytes);
    throw refusal(`${what} is not UTF-8 (line ${line} has letters in another encoding): ${advice}`, line);
  }
  if (!text.includes('\0')) return text;
  throw refusal(`${what} is not text, or is UTF-16 without a byte-order mark: ${advice}`);
}

export function markedEncoding([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** Returns the number of the first line that is not UTF-8, from 1. No character of UTF-8 has a newline's byte in it. */
function lineThatIsNotUtf8(bytes: Uint8Array): number {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let number = 1;
  for (let from = 0; ; number++) {
    const end = bytes.indexOf(NEWLINE, from);
    try {
      decoder.decode(bytes.subarray(from, end === -1 ? undefined : end));
    } catch {
      return number;
    }
    if (end === -1) return number;
    from = end + 1;
  }
}

function refusal(message: string, line?: number): InputError {
  return new InputError('invalid_encoding', message, line === undefined ? {} : { line });
}
