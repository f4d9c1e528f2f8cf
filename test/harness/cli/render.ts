import type { MethodCommand } from '../../../src/cli/command.ts';
import { listsOf, owners } from '../../../src/cli/entries.ts';
import type { Aliases } from '../../../src/cli/render/names.ts';
import { render as renderBy } from '../../../src/cli/run.ts';
import type { VerbName } from '../../../src/features/all/contract.ts';

const lists = (await Promise.all(owners.map(listsOf))).flat();

/** Renders the answer of a method as its command does. */
export const render = (name: VerbName, output: unknown, verbose = false, aliases?: Aliases): string =>
  renderBy(lists.find(({ entries }) => name in entries)?.entries[name] as MethodCommand, output, verbose, aliases);
