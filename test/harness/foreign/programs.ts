/**
 * These are the Lightning nodes of other implementations that this machine may have: none of them is installed by
 * Runnel.
 */
import { delimiter, join } from 'node:path';
import { isExecutable } from '../../../src/devnet/cluster/bitcoind.ts';
import { CoreLightning } from './core-lightning.ts';
import { Eclair } from './eclair.ts';
import type { ForeignNode, ForeignStart } from './foreign-node.ts';
import { Lnd } from './lnd.ts';

export interface ForeignProgram {
  readonly name: string;
  /** Undefined where this machine has none. */
  readonly path: string | undefined;
  /** With these arguments it takes keysend payments. */
  readonly keysendArgs?: readonly string[];
  readonly start: (options: ForeignStart) => Promise<ForeignNode>;
}

export const lnd: ForeignProgram = {
  name: 'lnd',
  path: findProgram('RUNNEL_LND', 'lnd'),
  keysendArgs: ['--accept-keysend'],
  start: (options) => Lnd.start(options),
};
export const coreLightning: ForeignProgram = {
  name: 'core-lightning',
  path: findProgram('RUNNEL_LIGHTNINGD', 'lightningd'),
  start: (options) => CoreLightning.start(options),
};
export const eclair: ForeignProgram = {
  name: 'eclair',
  path: findProgram('RUNNEL_ECLAIR', 'eclair-node.sh'),
  keysendArgs: ['-Declair.features.keysend=optional'],
  start: (options) => Eclair.start(options),
};

/** Finds the program that the variable names, or the first of that name on the PATH. */
function findProgram(variable: string, name: string): string | undefined {
  const named = process.env[variable];
  if (named) return named;
  const folders = (process.env.PATH ?? '').split(delimiter).filter((folder) => folder !== '');
  return folders.map((folder) => join(folder, name)).find(isExecutable);
}
