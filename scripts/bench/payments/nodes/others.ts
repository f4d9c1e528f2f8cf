/** Finds the other implementations that this machine can run. */
import { findBitcoind } from '../../../../src/devnet/cluster/bitcoind.ts';
import { implementationTitles, type Implementation } from '../../../../src/devnet/cluster/choices.ts';
import { findBitcoinCli, findProgram } from '../../../../src/devnet/cluster/foreign/mixed.ts';
import { startCln } from './cln.ts';
import { startEclair } from './eclair.ts';
import { startLnd } from './lnd.ts';
import type { Contender } from './member.ts';

const starts = { lnd: startLnd, cln: startCln, eclair: startEclair } as const;

/** Returns undefined if the implementation, or what it needs of Bitcoin Core, is not installed. */
export function findOther(implementation: Implementation): Contender | undefined {
  const program = findProgram(implementation);
  if (program === undefined || findBitcoind() === undefined) return undefined;
  if (implementation === 'cln' && findBitcoinCli() === undefined) return undefined;
  return {
    title: implementationTitles[implementation],
    isRunnel: false,
    isJitCompiled: implementation === 'eclair',
    start: (seat) => starts[implementation](program, seat),
  };
}
