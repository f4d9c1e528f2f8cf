/** Reads the passphrase of the seed from its file or variable. */
import { readFileBytes } from '../../adapters/files/read-file.ts';
import { decodeText } from '../../common/input/decode-text.ts';
import { InputError } from '../../common/input/errors.ts';

/** A passphrase, with U+FFFD for each letter that is not UTF-8. `writeSeedFile` refuses such a one. */
export interface Passphrase {
  /** Encrypts the seed on disk. It comes from `passphrase_file` or RUNNEL_PASSPHRASE. */
  readonly passphrase: string | undefined;
  /**
   * Earlier versions read the same file like this, with its byte-order mark and the NUL characters of UTF-16. Undefined
   * if there is no difference. It may open a seed that was encrypted then.
   */
  readonly formerPassphrase: string | undefined;
}

const MAX_FILE_BYTES = 1024 * 1024;

/** Takes the first line of the file, or the variable. Adds to `problems` if it cannot, and to `warnings` for oddities. */
export function readPassphrase(
  path: string | undefined,
  variable: string | undefined,
  { problems, warnings }: { readonly problems: string[]; readonly warnings: string[] },
): Passphrase {
  const nothing = { passphrase: undefined, formerPassphrase: undefined };
  // Shells and service files unset a variable by making it empty.
  const fromVariable = variable === '' ? undefined : variable;
  if (path !== undefined && fromVariable !== undefined) {
    problems.push('passphrase_file: expected either a passphrase file or RUNNEL_PASSPHRASE, got both');
    return nothing;
  }
  let read: Passphrase = { ...nothing, passphrase: fromVariable };
  if (path !== undefined) {
    try {
      read = firstLineOf(readFileBytes(path, MAX_FILE_BYTES), path);
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      problems.push(`passphrase_file: ${error.message}`);
      return nothing;
    }
  }
  if (read.passphrase === '') {
    problems.push(`passphrase_file: expected a passphrase in the first line of ${path}, got an empty line`);
  } else if (read.passphrase !== undefined && /^[\s\p{Cf}\p{Cc}]|[\s\p{Cf}\p{Cc}]$/u.test(read.passphrase)) {
    const source = path === undefined ? 'RUNNEL_PASSPHRASE' : `passphrase_file: ${path}`;
    warnings.push(
      `${source} begins or ends with a space or an invisible character, which counts as part of the passphrase`,
    );
  }
  return read;
}

function firstLineOf(bytes: Uint8Array, path: string): Passphrase {
  const firstLine = (text: string): string => text.split(/\r?\n/, 1)[0] ?? '';
  const former = firstLine(Buffer.from(bytes).toString('utf8'));
  try {
    const passphrase = firstLine(decodeText(bytes, path));
    return { passphrase, formerPassphrase: passphrase === former ? undefined : former };
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    return { passphrase: former, formerPassphrase: undefined };
  }
}
