/** Says what changes in a cluster that has nodes of other implementations. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { NoBitcoindError, findBitcoind } from '../bitcoind.ts';
import { implementationTitles, type ChainKind, type Implementation } from '../choices.ts';
import { assertPrograms, findBitcoinCli, findProgram } from './programs.ts';

/** The nodes of Runnel get these flags in a mixed cluster. */
export const MIXED_FLAGS = [
  // By default Runnel passes gossip on to Lightning peers once a minute, which each hop of a test would wait for.
  '--lightning-gossip-flush-ms=200',
  // lnd dials the address that a peer announces, and would so pass by the proxy that delays or cuts their link.
  '--lightning-unlisted',
] as const;

export const implementationsOf = (nodes: readonly { readonly implementation?: Implementation | undefined }[]) =>
  nodes.flatMap(({ implementation }) => implementation ?? []);

/** The implementations that take longest to start come first. Runnel, which has no name here, is last. */
const START_ORDER: readonly (Implementation | undefined)[] = ['eclair', 'lnd', 'cln', undefined];

/** Returns the nodes with their indexes, the slowest first, so that no core idles while the last one starts. */
export function inStartOrder<Node extends { readonly implementation?: Implementation | undefined }>(
  nodes: readonly Node[],
): [number, Node][] {
  const rank = ({ implementation }: Node): number => START_ORDER.indexOf(implementation);
  return [...nodes.entries()].sort(([, a], [, b]) => rank(a) - rank(b));
}

/**
 * Returns the chain for a cluster with nodes of these implementations, or the `chosen` one. Throws `RunnelError` if
 * that does not serve them, or if this machine lacks a program.
 */
export function chainFor(foreign: readonly Implementation[], chosen: ChainKind | undefined): ChainKind {
  const [first] = foreign;
  if (first === undefined) return chosen ?? 'embedded';
  if (chosen === 'embedded') {
    const message = `${implementationTitles[first]} needs a real bitcoind, and cannot use the embedded chain`;
    throw new RunnelError('needs_bitcoind', `${message}: choose the chain bitcoind, or leave the choice out`);
  }
  assertPrograms(foreign);
  if (findBitcoind() === undefined) throw new NoBitcoindError();
  return 'bitcoind';
}

/** Returns the adapter's flags that name the programs. Throws `NoProgramError`. */
export function programFlags(implementation: Implementation): string[] {
  assertPrograms([implementation]);
  const [program = '', bitcoinCli = ''] = [findProgram(implementation), findBitcoinCli()];
  return ['--implementation', implementation, '--program', program, `--bitcoin-cli=${bitcoinCli}`];
}

/** Returns the error for a node that is added to a cluster whose chain was not started for other implementations. */
export const notMixed = (implementation: Implementation): RunnelError =>
  new RunnelError(
    'not_mixed',
    `this cluster began with nodes of Runnel alone, so its chain does not serve ${implementationTitles[implementation]}: ` +
      `start one with a node of another implementation, such as by --with ${implementation}`,
  );
