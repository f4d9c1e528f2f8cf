/** Reads the PSBT that a command names: a file, standard input, or the text itself. */
import { userPath } from '../../../adapters/files/paths.ts';
import { readFileBytes } from '../../../adapters/files/read-file.ts';
import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import { InputError } from '../../../common/input/errors.ts';
import { looksLikePsbt, psbtText } from '../../../common/input/psbt-text.ts';
import { MAX_PSBT_BYTES } from '../contract.ts';

/** Base64 makes a binary file a third larger, and the request has other fields too. */
const MAX_FILE_BYTES = MAX_PSBT_BYTES / 2;

/** Returns the input of a method with the text of its PSBT. Throws `NotDoneError`. */
export async function withPsbt<Input extends { readonly psbt: string }>(input: Input): Promise<Input> {
  const { psbt: word } = input;
  if (looksLikePsbt(word)) return input;
  try {
    if (word === '-') return { ...input, psbt: psbtText(await standardInput(), 'standard input') };
    return { ...input, psbt: psbtText(readFileBytes(userPath(word), MAX_FILE_BYTES), word) };
  } catch (error) {
    if (!(error instanceof InputError) || error.code === 'invalid_psbt') throw error;
    throw new NotDoneError(exitStatus.failed, error.code, error.message);
  }
}

async function standardInput(): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > MAX_FILE_BYTES)
      throw new InputError('file_too_large', `standard input: expected at most ${MAX_FILE_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
