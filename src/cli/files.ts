/** Reads and writes files that a user names on the command line. */
import { RunnelError } from '../../protocols/errors.ts';
import { writeFileDurably } from '../adapters/files/files.ts';
import { userPath } from '../adapters/files/paths.ts';
import { readTextFile, STANDARD_INPUT } from '../adapters/files/read-file.ts';
import { InputError } from '../common/input/errors.ts';
import { exitStatus, NotDoneError } from './exit.ts';

/** No request may be larger than this. */
const MAX_FILE_BYTES = 32 * 1024 * 1024;

/** Returns the text of a file. Throws `NotDoneError` if the file cannot be read, is no text, or is too large to send. */
export const readNamedFile = (path: string, maxBytes: number = MAX_FILE_BYTES): string =>
  read(userPath(path), maxBytes);

/** Like `readNamedFile`. It waits for the end of the input. */
export const readStandardInput = (maxBytes: number): string => read(STANDARD_INPUT, maxBytes);

function read(source: string | typeof STANDARD_INPUT, maxBytes: number): string {
  try {
    return readTextFile(source, maxBytes);
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new NotDoneError(exitStatus.failed, error.code, error.message);
  }
}

/** A file without secrets gets this mode, so that the user's umask decides who reads it. */
export const ORDINARY_MODE = 0o666;

/** Writes a file, by default for its owner alone. A crash leaves the old file. Throws `NotDoneError`. */
export function writeNamedFile(path: string, content: string | Uint8Array, mode?: number): void {
  try {
    writeFileDurably(userPath(path), content, mode);
  } catch (error) {
    if (!(error instanceof RunnelError)) throw error;
    throw new NotDoneError(exitStatus.failed, error.code, error.message);
  }
}
