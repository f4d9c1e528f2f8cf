/**
 * Lists the commands of the core and of all features, in the order of the help and the documentation. The build computes
 * these exports (`scripts/bundling/precomputed.ts`), so that a command line loads only the command that it names.
 */
import { joined, type All } from '../common/joined.ts';
import { contract, type VerbName } from '../features/all/contract.ts';
import type { featureCommands } from '../features/commands.ts';
import type { Entry, Topic } from './command.ts';
import type { coreCommands } from './commands/core.ts';
import { listsOf, owners, type Owner } from './entries.ts';

type Declared = (typeof coreCommands)[number] | Awaited<ReturnType<(typeof featureCommands)[Exclude<Owner, 'core'>]>>;
type WithEachMethod<Entries extends Record<VerbName, Entry>> = keyof Entries & string;
/** The compiler asks here for the command of each method. Its place is `commands.ts` in the method's feature. */
type EntryName = WithEachMethod<All<Declared['entries']>>;

const lists = (
  await Promise.all(owners.map(async (owner) => (await listsOf(owner)).map((list) => ({ ...list, owner }))))
).flat();

function wordsOf([name, entry]: [string, Entry]): string {
  if (typeof entry !== 'object') return name;
  return 'words' in entry ? entry.words : (contract[name as VerbName].cli.verb ?? name);
}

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

export const groupSummaries: Readonly<Record<string, string>> = joined(
  'group of commands',
  lists.map(({ groups = {} }) => groups),
);

/** Says where the entry of each command is, by the command's words. */
export const places: Readonly<Record<string, readonly [owner: Owner, name: EntryName]>> = joined(
  'command',
  lists.flatMap(({ owner, entries }) =>
    Object.entries(entries).map((entry) => ({ [wordsOf(entry)]: [owner, entry[0] as EntryName] as const })),
  ),
);

const unlisted = Object.keys(places).filter((words) => !topics.some(([, listed]) => listed.includes(words)));
if (unlisted.length > 0) throw new TypeError(`no topic of the help has ${unlisted.join(', ')}`);
