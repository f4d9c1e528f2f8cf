/** Builds `runnel` for commander: its global options, and of its commands only those that a command line can reach. */
import { Command, type OutputConfiguration } from 'commander';
import { packageVersion } from '../adapters/process/version.ts';
import type { VerbName } from '../features/all/contract.ts';
import { addConnectionOptions } from './connection.ts';
import { listsOf } from './entries.ts';
import { meantWords } from './guesses.ts';
import { addHelp } from './help-command.ts';
import { createLocalVerb, type LocalCall, type LocalVerb } from './local/local-verbs.ts';
import type { Surroundings } from './main.ts';
import type { Confirm } from './reading-check.ts';
import { groupSummaries, places, topics } from './topics.ts';
import { createVerb, type Verb, type VerbCall } from './verbs.ts';

/** The functions get what the user asked for. */
export interface Actions {
  readonly surroundings: Pick<Surroundings, 'environment' | 'out'>;
  run(call: VerbCall): Promise<void>;
  runLocal(verb: LocalVerb, call: LocalCall): Promise<void>;
  readonly confirm?: Confirm;
}

/** With these actions, commands can be described and not run. */
export const NO_ACTIONS: Actions = { surroundings: { environment: {}, out() {} }, async run() {}, async runLocal() {} };

export const ALL_COMMANDS: readonly string[] = Object.keys(places);

/** Makes the program without any command. */
export function createProgram(output: OutputConfiguration): Command {
  const program = new Command('runnel')
    .usage('[options] <command> [arguments]')
    .description('Starts Lightning nodes, and controls a running one, on this machine or on another.')
    .version(packageVersion(), '-V, --version', 'Show the version')
    .helpOption('-h, --help', 'Show this help')
    // Groups such as `token` inherit this command. `addHelp` replaces the program's own.
    .addHelpCommand(
      new Command('help')
        .argument('[command]')
        .description('Show how to use a command, with an example')
        .helpGroup('More:'),
    )
    .option('--datadir <path>', 'Data folder of the node (default: RUNNEL_DIR, or ~/.runnel)')
    .option('--json', 'Print JSON, for scripts')
    .option('--verbose', 'Print all details, not only the summary')
    .configureHelp({
      showGlobalOptions: true,
      // Verbs without their arguments leave room for the summaries.
      subcommandTerm: (verb) => verb.name(),
    })
    .configureOutput(output)
    .showHelpAfterError('(add --help to see all arguments and options)')
    .exitOverride();
  addConnectionOptions(program);
  return program;
}

/** Returns the commands that a command line needs, given its words from the command on. */
export function commandsFor(words: readonly string[]): readonly string[] {
  const isHelp = words[0] === 'help';
  const [word, ...rest] = isHelp
    ? meantWords(words.slice(1).flatMap((each) => (each === '--json' ? [] : each.toLowerCase())))
    : words;
  if (word === undefined) return [];
  // `help <command> --all` lists every command.
  if (isHelp && rest.includes('--all')) return ALL_COMMANDS;
  const inTopic = isHelp ? topics.find((topic) => topic[2] === word)?.[1] : undefined;
  const named = ALL_COMMANDS.filter((each) => each === word || each.startsWith(`${word} `) || inTopic?.includes(each));
  // For an unknown word, commander suggests the most similar of all commands.
  return named.length > 0 ? named : ALL_COMMANDS;
}

export async function loadVerbs(wanted: readonly string[], actions: Actions): Promise<Verb[]> {
  const verbs: Verb[] = [];
  let programVerbs: readonly Verb[] | undefined;
  for (const words of wanted) {
    const [owner, name] = places[words] as (typeof places)[string];
    const declared = (await listsOf(owner)).find(({ entries }) => name in entries)?.entries[name];
    const entry = typeof declared === 'function' ? await declared() : declared;
    if (entry === 'program') {
      programVerbs ??= (await programs()).createProgramVerbs(actions.surroundings, actions.confirm);
      verbs.push(...programVerbs.filter((verb) => verb.words === words));
    } else if (entry !== undefined) {
      verbs.push(
        'words' in entry ? createLocalVerb(entry, actions.runLocal) : createVerb(name as VerbName, entry, actions.run),
      );
    }
  }
  return verbs;
}

const programs = () => import('./local/program-verbs.ts');

/** Gives the program these commands, and its help. */
export async function addCommands(program: Command, wanted: readonly string[], actions: Actions): Promise<void> {
  const verbs = await loadVerbs(wanted, actions);
  for (const verb of inGroups(verbs)) {
    program.addCommand(verb.copyInheritedSettings(program));
    for (const inner of verb.commands) inner.copyInheritedSettings(program);
  }
  const programVerbs = verbs.filter(({ isProgram }) => isProgram);
  if (programVerbs.length > 0) (await programs()).handOverOptions(program, programVerbs);
  addHelp(program, (text) => actions.surroundings.out(text));
}

/** Puts each verb below its topic, and verbs of two words into their group. */
function inGroups(verbs: readonly Verb[]): Command[] {
  const groups = new Map<string, Command>();
  const commands = new Map(verbs.map(({ words, command }) => [words, command]));
  return topics.flatMap(([topic, listed]) =>
    listed.flatMap((words) => {
      const command = commands.get(words);
      if (command === undefined) return [];
      const [group = words, word] = words.split(' ');
      if (word === undefined || word.startsWith('--')) return [command.name(words).helpGroup(`${topic}:`)];
      const known = groups.get(group);
      if (known !== undefined) {
        known.addCommand(command.name(word));
        return [];
      }
      const made = new Command(group).addCommand(command.name(word)).helpGroup(`${topic}:`);
      groups.set(group, made.summary(groupSummaries[group] ?? group).description(`${groupSummaries[group] ?? group}.`));
      return [made];
    }),
  );
}
