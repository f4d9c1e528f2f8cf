/** Reads files that people name. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { decodeText } from '../../common/input/decode-text.ts';
import { InputError } from '../../common/input/errors.ts';

const CHUNK_BYTES = 64 * 1024;
const PIPE_WAIT_MS = 10;

/** `/dev/stdin` would not do: Windows has none, and it cannot be opened if the input is a socket. */
export const STANDARD_INPUT = 0;
type Source = string | typeof STANDARD_INPUT;
const nameOf = (source: Source): string => (source === STANDARD_INPUT ? 'standard input' : source);

/**
 * Returns the text of a file. Throws `InputError` if it cannot be read, has more than `maxBytes`, or is not text (see
 * `decodeText`).
 */
export const readTextFile = (source: Source, maxBytes: number): string =>
  decodeText(readFileBytes(source, maxBytes), nameOf(source));

/**
 * Returns the bytes of a file, which may also be a pipe. Throws `InputError` if it cannot be read or has more than
 * `maxBytes`.
 */
export function readFileBytes(source: Source, maxBytes: number): Uint8Array {
  const path = nameOf(source);
  let file: number | undefined;
  try {
    file = source === STANDARD_INPUT ? source : openSync(source, 'r');
    const stats = fstatSync(file);
    if (stats.isFile() && stats.size > maxBytes) throw tooLarge(path, maxBytes, stats.size);
    // A pipe has no size, so the limit is checked again while it is read.
    const chunks: Buffer[] = [];
    let length = 0;
    for (;;) {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      const read = readWaiting(file, chunk);
      if (read === 0) return Buffer.concat(chunks, length);
      length += read;
      if (length > maxBytes) throw tooLarge(path, maxBytes, length);
      chunks.push(chunk.subarray(0, read));
    }
  } catch (error) {
    if (error instanceof InputError) throw error;
    const { code: reason, message } = error as NodeJS.ErrnoException;
    throw new InputError('file_unreadable', `${path} cannot be read: ${message}`, { path, reason });
  } finally {
    if (file !== undefined && source !== STANDARD_INPUT) closeSync(file);
  }
}

/** Node.js makes a pipe non-blocking once `process.stdin` is used, so an empty one fails until its writer goes on. */
function readWaiting(file: number, chunk: Buffer): number {
  for (;;) {
    try {
      return readSync(file, chunk);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // Windows ends a pipe with this error.
      if (code === 'EOF') return 0;
      if (code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PIPE_WAIT_MS);
    }
  }
}

function tooLarge(path: string, maxBytes: number, size: number): InputError {
  return new InputError('file_too_large', `${path}: expected at most ${maxBytes} bytes, got ${size}`, { path, size });
}
