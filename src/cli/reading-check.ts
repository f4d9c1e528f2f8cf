/** Makes sure that a user knows how a command has read an ambiguous amount, or a link that it cannot follow whole. */
import { exitStatus, NotDoneError } from './exit.ts';
import type { Surroundings } from './main.ts';
import { isYes } from './yes.ts';

/** Resolves if the command may go on in spite of these warnings. */
export type Confirm = (warnings: readonly string[]) => Promise<void>;

export class ReadingCheck {
  readonly #surroundings: Pick<Surroundings, 'ask' | 'err'>;
  #heldBack = '';

  constructor(surroundings: Pick<Surroundings, 'ask' | 'err'>) {
    this.#surroundings = surroundings;
  }

  /**
   * Asks the person at the terminal whether to go on, and throws `NotDoneError` without a yes. If nobody is to be asked,
   * it only prints the warnings, since programs rely on the reading.
   */
  async confirm(warnings: readonly string[], { json = false, isConfirmed = false }): Promise<void> {
    if (warnings.length === 0) return;
    const { ask, err } = this.#surroundings;
    const text = warnings.map((warning) => `Warning: ${warning}.\n`).join('');
    if (json) this.#heldBack += text;
    else if (ask === undefined || isConfirmed) err(text);
    else if (!isYes(await ask(`${text}Continue? [y/N] `)))
      throw new NotDoneError(exitStatus.failed, 'not_confirmed', 'nothing was done');
  }

  /** Prints the warnings of a command with `--json` once it has succeeded. After a failure, standard error is JSON. */
  finish(): void {
    if (this.#heldBack !== '') this.#surroundings.err(this.#heldBack);
  }
}
