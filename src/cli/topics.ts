/** Joins the commands of the core and of all features. Help and documentation show them in this order. */
import { Command } from 'commander';
import { joined } from '../common/joined.ts';
import { contract, verbNames, type VerbName } from '../features/all/contract.ts';
import * as features from '../features/commands.ts';
import type { Commands, MethodCommand, Topic } from './command.ts';
import { coreCommands } from './commands/core.ts';
import { createLocalVerb, type LocalCall, type LocalVerb } from './local/local-verbs.ts';
import type { Aliases } from './render/names.ts';
import { createVerb, type Verb, type VerbCall } from './verbs.ts';

type Entry = MethodCommand | LocalVerb | 'program';

const declared = [...coreCommands, ...Object.values(features)];
const lists: readonly Commands<Readonly<Record<string, Entry>>>[] = declared;

/** The compiler asks here for the command of each method. Its place is `commands.ts` in the method's feature. */
const entries: Readonly<Record<VerbName, Entry>> = joined(
  'command',
  declared.map((each) => each.entries),
);

export const commandOf = (name: VerbName): MethodCommand => entries[name] as MethodCommand;

/** Renders the answer of a method for people. The answer must come from that method. */
export function render(name: VerbName, output: unknown, verbose = false, aliases?: Aliases): string {
  const { text, brief = text } = commandOf(name);
  return (verbose ? text : brief)(output, aliases);
}

const isLocal = (entry: Entry): entry is LocalVerb => entry !== 'program' && 'words' in entry;

const wordsOf = ([name, entry]: [string, Entry]): string =>
  entry === 'program' ? name : isLocal(entry) ? entry.words : (contract[name as VerbName].cli.verb ?? name);

const ordered: Topic[] = [];
for (const { topic } of lists) {
  if (typeof topic === 'string') continue;
  const before = ordered.findIndex(({ word }) => word === topic.after);
  ordered.splice(before < 0 ? ordered.length : before + 1, 0, topic);
}

export const topics = ordered.map((topic): readonly [title: string, verbs: readonly string[], word: string] => {
  const own = [topic, topic.word].flatMap((named) => lists.filter((each) => each.topic === named));
  return [topic.title, own.flatMap((each) => Object.entries(each.entries).map(wordsOf)), topic.word];
});

const groupSummaries = joined(
  'group of commands',
  lists.map(({ groups = {} }) => groups),
);

/** Makes all verbs but those that start a program. The functions get what the user asked for. */
export const createVerbs = (
  run: (call: VerbCall) => Promise<void>,
  runLocal: (verb: LocalVerb, call: LocalCall) => Promise<void>,
): Verb[] => [
  ...verbNames.map((name) => createVerb(name, commandOf(name), run)),
  ...Object.values(entries).flatMap((entry) => (isLocal(entry) ? createLocalVerb(entry, runLocal) : [])),
];

/** Puts each verb below its topic, and verbs of two words into their group. */
export function inGroups(verbs: readonly Verb[]): Command[] {
  const groups = new Map<string, Command>();
  const commands = new Map(verbs.map(({ words, command }) => [words, command]));
  const unlisted = [...commands.keys()].filter((words) => !topics.some(([, listed]) => listed.includes(words)));
  if (unlisted.length > 0) throw new TypeError(`no topic of the help has ${unlisted.join(', ')}`);
  return topics.flatMap(([topic, listed]) =>
    listed.flatMap((words) => {
      const command = commands.get(words);
      if (command === undefined) throw new TypeError(`runnel has no command ${words}`);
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
