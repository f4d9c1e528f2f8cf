/** Runs a command line for a running node. `this-process.ts` has the parts that concern the process. */
import { CommanderError } from 'commander';
import { abridged } from '../common/input/error-size.ts';
import { json } from '../common/text.ts';
import { dataDirectory } from '../daemon/config/data-directory.ts';
import { requireUtf8, withUnitsJoined } from './arguments.ts';
import { completionsOf } from './completion/complete.ts';
import { findNode, type ConnectionFlags } from './connection.ts';
import { exitStatus, reportFailure, type ExitStatus } from './exit.ts';
import { commandIndex, meantWords, withGuessRead } from './guesses.ts';
import { addCommands, commandsFor, createProgram } from './program.ts';
import { ReadingCheck } from './reading-check.ts';
import { runVerb } from './run.ts';

/** The environment and the outputs of a command line. */
export interface Surroundings {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Prints a text, or bytes as they are. */
  out(output: string | Uint8Array): void;
  /** True if a terminal shows the output, so that control characters of strangers could harm. */
  readonly isOutputShown?: boolean;
  err(text: string): void;
  /** The terminal that shows progress, if there is one. */
  readonly terminal?: { write(text: string): void; readonly columns: number; readonly rows?: number };
  /** Asks a person for a line, and resolves with undefined if the person gives up. Undefined if nobody can answer. */
  readonly ask?: (question: string) => Promise<string | undefined>;
  /** Asks a person for a line that stays hidden. Undefined if nobody can answer. */
  readonly askSecret?: (question: string) => Promise<string>;
}

interface GlobalOptions extends ConnectionFlags {
  readonly datadir?: string;
  readonly json?: boolean;
  readonly verbose?: boolean;
}

/**
 * Runs one command line (without the program's name) and returns its exit status. Rejects only for mistakes in the
 * program.
 */
export async function runCommandLine(args: readonly string[], surroundings: Surroundings): Promise<ExitStatus> {
  if (args[0] === '__complete') {
    surroundings.out(await completionsOf(args.slice(1), surroundings.environment));
    return exitStatus.done;
  }
  const program = createProgram({
    writeOut: (text) => surroundings.out(text),
    // With --json the error is printed once, below.
    writeErr: (text) => (wantsJson(args) ? undefined : surroundings.err(text)),
    outputError: (text, write) => write(abridged(text)),
  });
  const settings = () => {
    const { datadir, json = false, verbose = false, ...flags } = program.opts<GlobalOptions>();
    const { environment } = surroundings;
    const dataDir = dataDirectory(datadir, environment);
    // --datadir sets aside a node elsewhere that the variables name, with its token. A token without a host is meant for
    // this node: its limits must hold.
    const isSetAside = datadir !== undefined && Boolean(environment.RUNNEL_HOST);
    const place = { dataDir, flags, environment: isSetAside ? {} : environment };
    // A node elsewhere has no folder here.
    const namedDataDir = flags.host === undefined ? datadir : undefined;
    const isElsewhere = flags.host !== undefined || Boolean(place.environment.RUNNEL_HOST);
    return { json, verbose, dataDir, namedDataDir, isElsewhere, findNode: () => findNode(place), surroundings };
  };
  const check = new ReadingCheck(surroundings);
  const confirm = (warnings: readonly string[], isConfirmed = false): Promise<void> =>
    check.confirm(warnings, { json: wantsJson(args), isConfirmed });
  await addCommands(program, commandsFor(meantWords(args.slice(commandIndex(program, args)))), {
    surroundings,
    confirm,
    async run(call) {
      await confirm(call.warnings, call.isConfirmed || call.command.neverAsks);
      await runVerb(call, settings());
    },
    runLocal: (verb, call) => verb.run({ ...call, ...settings(), confirm }),
  });

  try {
    requireUtf8(args);
    const words = withUnitsJoined(withGuessRead(program, args), args[commandIndex(program, args)]);
    await program.parseAsync(withFlagVerbs(words), { from: 'user' });
    check.finish();
    return exitStatus.done;
  } catch (error) {
    if (!(error instanceof CommanderError)) return reportFailure(error, settings());
    // Commander has printed the error already. Help and version end with status 0.
    if (error.exitCode === 0) return exitStatus.done;
    if (wantsJson(args)) surroundings.err(`${usageJson(error)}\n`);
    return exitStatus.usage;
  }
}

/** Makes one word of `open … --many`, since this flag chooses another method with other arguments. */
function withFlagVerbs(args: readonly string[]): readonly string[] {
  const flag = args.indexOf('--many');
  const verb = args.slice(0, Math.max(flag, 0)).lastIndexOf('open');
  return verb < 0 ? args : args.flatMap((word, index) => (index === flag ? [] : index === verb ? 'open --many' : word));
}

/** Tells whether to print errors as JSON. The command line may be wrong anywhere, so this only looks for the flag. */
function wantsJson(args: readonly string[]): boolean {
  const end = args.indexOf('--');
  return (end === -1 ? args : args.slice(0, end)).includes('--json');
}

function usageJson({ code, message }: CommanderError): string {
  const what =
    code === 'commander.help' ? 'expected a command, such as getinfo' : abridged(message).replace(/^error: /, '');
  return json({ code: 'usage', message: what, hint: 'add --help to see all arguments and options' });
}
