/**
 * These are the Lightning nodes of other implementations that this machine may have: none of them is installed by
 * Runnel.
 */
import type { Implementation } from '../../../src/devnet/cluster/choices.ts';
import { findProgram, programs } from '../../../src/devnet/cluster/foreign/mixed.ts';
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

/** A variable that names no program must fail the tests, not skip them. */
const pathOf = (name: Implementation): string | undefined => process.env[programs[name].variable] || findProgram(name);

export const lnd: ForeignProgram = {
  name: 'lnd',
  path: pathOf('lnd'),
  keysendArgs: ['--accept-keysend'],
  start: (options) => Lnd.start(options),
};
export const coreLightning: ForeignProgram = {
  name: 'core-lightning',
  path: pathOf('cln'),
  start: (options) => CoreLightning.start(options),
};
export const eclair: ForeignProgram = {
  name: 'eclair',
  path: pathOf('eclair'),
  keysendArgs: ['-Declair.features.keysend=optional'],
  start: (options) => Eclair.start(options),
};
