/** Reads files that people name. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { decodeText } from '../../common/input/decode-text.ts';
import { InputError } from '../../common/input/errors.ts';

const CHUNK_BYTES = 64 * 1024;

/**
 * Returns the text of a file. Throws `InputError` if it cannot be read, has more than `maxBytes`, or is not text (see
 * `decodeText`).
 */
export const readTextFile = (path: string, maxBytes: number): string => decodeText(readFileBytes(path, maxBytes), path);

/**
 * Returns the bytes of a file, which may also be a pipe. Throws `InputError` if it cannot be read or has more than
 * `maxBytes`.
 */
export function readFileBytes(path: string, maxBytes: number): Uint8Array {
  let file: number | undefined;
  try {
    file = openSync(path, 'r');
    const stats = fstatSync(file);
    if (stats.isFile() && stats.size > maxBytes) throw tooLarge(path, maxBytes, stats.size);
    // A pipe has no size, so the limit is checked again while it is read.
    const chunks: Buffer[] = [];
    let length = 0;
    for (;;) {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      const read = readSync(file, chunk);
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
    if (file !== undefined) closeSync(file);
  }
}

function tooLarge(path: string, maxBytes: number, size: number): InputError {
  return new InputError('file_too_large', `${path}: expected at most ${maxBytes} bytes, got ${size}`, { path, size });
}
