/** The CLI's verbs that are not methods of the API: they run in the CLI itself. */
import { Command, type Argument, type Option } from 'commander';
import type { ClientOptions } from '../../sdk/client/client.ts';
import type { Surroundings } from '../main.ts';
import type { Confirm } from '../reading-check.ts';
import type { Verb } from '../verbs.ts';

/** The arguments and options of a call. */
export interface LocalCall {
  readonly args: readonly (string | undefined)[];
  readonly options: Readonly<Record<string, unknown>>;
}

/** A verb that is not a method of the API. */
export interface LocalVerb {
  /** The verb's name: one word, or its group's word and its own. */
  readonly words: string;
  readonly summary: string;

  readonly description?: string;
  readonly example: string;
  readonly args: readonly Argument[];
  readonly options: readonly Option[];
  /**
   * Prints the answer, as JSON if `json` is set. Throws `UsageError` for wrong arguments, and `NotDoneError` if the
   * verb could not do what it should. Large modules are imported here, so that help answers at once.
   */
  run(
    call: LocalCall & {
      readonly json: boolean;
      readonly verbose: boolean;
      readonly dataDir: string;
      /** The data folder as the user named it on the command line. */
      readonly namedDataDir: string | undefined;
      /** Whether the node is named by its address, and so has no folder here. */
      readonly isElsewhere: boolean;
      readonly findNode: () => Promise<ClientOptions>;
      readonly surroundings: Surroundings;
      readonly confirm: Confirm;
    },
  ): Promise<void>;
}

/** What a verb's `run` is called with. */
export type LocalRun = Parameters<LocalVerb['run']>[0];

/** `run` gets what the user asked for. */
export function createLocalVerb(verb: LocalVerb, run: (verb: LocalVerb, call: LocalCall) => Promise<void>): Verb {
  const description = [`${verb.summary}.`, verb.description].filter(Boolean).join('\n\n');
  const command = new Command().summary(verb.summary).description(description);
  command.addHelpText('after', `\nExample:\n  $ ${verb.example}`);
  for (const argument of verb.args) command.addArgument(argument);
  for (const option of verb.options) command.addOption(option);
  command.action(() =>
    run(verb, { args: command.processedArgs.flat() as (string | undefined)[], options: command.opts() }),
  );
  return { words: verb.words, command };
}
