/** Gets each answer of `runnel init` from its flag, or else from the person at the terminal. */
import { InputError } from '../../common/input/errors.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import type { Surroundings } from '../main.ts';

export const SCRIPT_EXAMPLE = 'runnel init --network signet --passphrase-file passphrase.txt --words-out words.txt';

/** A terminal with somebody at it. */
export type Person = Required<Pick<Surroundings, 'ask' | 'askSecret' | 'err'>>;

export interface Question<Value> {
  readonly flag: string;
  /** The text of the flag, or of the daemon's variable for the same setting. */
  readonly given: string | undefined;
  /** The lines above the prompt. */
  readonly explanation?: string;
  readonly prompt: string;
  /** The answer of somebody who only presses Enter, and of a script without the flag. */
  readonly usual?: string | undefined;
  readonly read: (text: string) => Value;
}

/** Asks for a line. Throws `NotDoneError` on Ctrl+C and Ctrl+D. */
export async function askLine({ ask }: Person, prompt: string): Promise<string> {
  const line = await ask(prompt);
  if (line === undefined) throw new NotDoneError(exitStatus.failed, 'not_answered', 'nothing was changed');
  return line;
}

export const missingFlags = (flags: readonly string[]): UsageError =>
  new UsageError(`there is no terminal to ask at, so add ${flags.join(', and ')}`, SCRIPT_EXAMPLE);

/** Asks again after a wrong answer. Throws `UsageError` for a wrong flag, or a missing one if nobody can be asked. */
export async function answerTo<Value>(question: Question<Value>, person: Person | undefined): Promise<Value> {
  const { flag, given, explanation, prompt, usual, read } = question;
  if (given !== undefined || person === undefined) {
    const text = given ?? usual;
    if (text === undefined) throw missingFlags([flag]);
    try {
      return read(text);
    } catch (error) {
      throw error instanceof InputError ? new UsageError(`${flag}: ${error.message}`, SCRIPT_EXAMPLE) : error;
    }
  }
  person.err(explanation === undefined ? '\n' : `\n${explanation}\n`);
  for (;;) {
    const line = await askLine(person, `${prompt}${usual ? ` [${usual}]` : ''}: `);
    try {
      return read(line.trim() === '' ? (usual ?? '') : line);
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      person.err(`Try again: ${error.message}.\n`);
    }
  }
}
