/** Finds the words that may follow on a command line, for the scripts of `runnel completion`. */
import { rights } from '../../api/rights.ts';
import { harmless } from '../../common/text.ts';
import { dataDirectory } from '../../daemon/config/data-directory.ts';
import type { Surroundings } from '../main.ts';
import { outlines, type OptionOutline, type Outline } from './outline.ts';
import { lookUp } from './values.ts';

/** A word, and what it means. */
export type Suggestion = readonly [word: string, meaning: string];

/** The names of arguments and values that are files or folders. */
const FILE_NAMES: ReadonlySet<string> = new Set(['file', 'other-file', 'path', 'folder']);

/** The words of values that are lists with commas, by the name of the value. */
const LISTS: Readonly<Record<string, readonly string[]>> = { rights };

/** Asks the shell for the names of files. */
const FILES = ':files\n';

/** The words before the last one lead to this place on the command line. */
interface Place {
  readonly command: Outline;
  /** The number of the command's arguments that are there. */
  readonly position: number;
  /** The option whose value comes next. */
  readonly pending: OptionOutline | undefined;
  readonly dataDir: string | undefined;
}

/**
 * Returns a line for each word that fits in place of the last one: the word, a tab and its meaning. Or it returns
 * `:files`, if the name of a file fits.
 */
export async function completionsOf(
  typed: readonly string[],
  environment: Surroundings['environment'],
): Promise<string> {
  // Bash gives `--status=paid` as three words, and replaces only the last one.
  const words = (typed.at(-1) === '=' ? [...typed, ''] : typed).filter((word) => word !== '=');
  const place = placeOf(words.slice(0, -1));
  const { command, position, pending } = place;
  const current = words.at(-1) ?? '';

  const valuesOf = async (name: string, choices: readonly string[] | undefined, begun: string, prefix = '') => {
    if (FILE_NAMES.has(name)) return FILES;
    const list = LISTS[name];
    if (list !== undefined) return lines(unlisted(list, begun), begun, prefix);
    const found =
      choices?.map((choice): Suggestion => [choice, '']) ??
      (await lookUp(name, dataDirectory(place.dataDir, environment)));
    return lines(found, begun, prefix);
  };

  if (pending !== undefined) return valuesOf(valueName(pending), pending.choices, current);
  const [flag = '', value] = splitFlag(current);
  const option = value === undefined ? undefined : findOption(command, flag);
  if (option !== undefined) return valuesOf(valueName(option), option.choices, value ?? '', `${flag}=`);
  if (current.startsWith('-')) {
    const options = [...new Set([...command.options, ...outlines.runnel.options])].map(
      ({ long, description }): Suggestion => [long ?? '', description],
    );
    return lines([...options, ...flagVerbsOf(command), ['--help', 'Show help']], current);
  }
  if (command.commands.length > 0) return position === 0 ? lines(verbsOf(command), current) : '';
  const argument = command.args.find(({ variadic }, place) => place === position || variadic);
  if (argument === undefined) return '';
  if (argument.name === 'command') return lines(verbsOf(outlines.runnel), current);
  return valuesOf(argument.name, argument.choices, current);
}

/** Completes a list with commas. Returns the list as it was typed so far, once with each word that it still lacks. */
function unlisted(all: readonly string[], typed: string): Suggestion[] {
  const present = typed.split(',').slice(0, -1);
  return all.filter((word) => !present.includes(word)).map((word) => [[...present, word].join(','), '']);
}

function placeOf(words: readonly string[]): Place {
  let place: Place = { command: outlines.runnel, position: 0, pending: undefined, dataDir: undefined };
  for (const word of words) {
    const { command, position, pending } = place;
    if (pending !== undefined) {
      place = { ...place, pending: undefined, ...(pending.long === '--datadir' && { dataDir: word }) };
    } else if (word.startsWith('-')) {
      const [flag = '', value] = splitFlag(word);
      const option = findOption(command, flag);
      if (value === undefined) place = { ...place, pending: option?.required === true ? option : undefined };
      else if (option?.long === '--datadir') place = { ...place, dataDir: value };
    } else {
      const inner = command.commands.find((candidate) => candidate.name === word);
      place = inner === undefined ? { ...place, position: position + 1 } : { ...place, command: inner };
    }
  }
  return place;
}

const splitFlag = (word: string): readonly string[] => word.split(/=(.*)/s, 2);

const findOption = (command: Outline, flag: string): OptionOutline | undefined =>
  [...command.options, ...outlines.runnel.options].find(({ short, long }) => flag === short || flag === long);

/** Returns the name of the value in `--channel <channel>`. */
const valueName = ({ flags }: OptionOutline): string => /<(.+)>/.exec(flags)?.[1] ?? '';

const verbsOf = (command: Outline): Suggestion[] =>
  command.commands.map((inner): Suggestion => [inner.name, inner.summary]).filter(([name]) => !name.includes(' '));

/** Returns the flags that make another verb of this one, such as `--many` after `open`. */
const flagVerbsOf = (command: Outline): Suggestion[] =>
  outlines.runnel.commands.flatMap((verb) => {
    const [name, flag] = verb.name.split(' ');
    return flag !== undefined && name === command.name ? [[flag, verb.summary] as const] : [];
  });

/** Writes the words that begin so. Their meanings may be texts of other nodes. */
const lines = (all: readonly Suggestion[], begun: string, prefix = ''): string =>
  all
    .filter(([word]) => word.startsWith(begun))
    .map(([word, meaning]) => `${prefix}${word}\t${harmless(meaning)}\n`)
    .join('');
