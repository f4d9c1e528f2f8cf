/** Loads the entries of the core's and the features' commands. */
import { featureCommands } from '../features/commands.ts';
import type { Commands, Entry } from './command.ts';
import { coreCommands } from './commands/core.ts';

export type Owner = 'core' | keyof typeof featureCommands;

export const owners = ['core', ...Object.keys(featureCommands)] as readonly Owner[];

export const listsOf = async (owner: Owner): Promise<readonly Commands<Readonly<Record<string, Entry>>>[]> =>
  owner === 'core' ? coreCommands : [await featureCommands[owner]()];
