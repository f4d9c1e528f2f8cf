/**
 * Lists all commands with their options and arguments. The build computes this export
 * (`scripts/bundling/precomputed.ts`), so that a press of Tab loads no command.
 */
import type { Command } from 'commander';
import { addCommands, ALL_COMMANDS, createProgram, NO_ACTIONS } from '../program.ts';

export interface OptionOutline {
  readonly flags: string;
  readonly short?: string;
  readonly long?: string;
  readonly description: string;
  /** The option needs a value. */
  readonly required: boolean;
  readonly choices?: readonly string[];
}

export interface Outline {
  readonly name: string;
  readonly summary: string;
  readonly options: readonly OptionOutline[];
  readonly args: readonly { readonly name: string; readonly variadic: boolean; readonly choices?: readonly string[] }[];
  readonly commands: readonly Outline[];
}

const outlineOf = (command: Command): Outline => ({
  name: command.name(),
  summary: command.summary() || command.description(),
  options: command.options.map(({ flags, short, long, description, required, argChoices: choices }) => ({
    flags,
    short,
    long,
    description,
    required,
    choices,
  })),
  args: command.registeredArguments.map((each) => ({
    name: each.name(),
    variadic: each.variadic,
    choices: each.argChoices,
  })),
  commands: command.createHelp().visibleCommands(command).map(outlineOf),
});

const program = createProgram({});
await addCommands(program, ALL_COMMANDS, NO_ACTIONS);

export const outlines: { readonly runnel: Outline } = { runnel: outlineOf(program) };
