/** Says what changes in a cluster that has nodes of other implementations. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { findNamedOrInstalled, findTool } from '../../installed-programs.ts';
import { findBitcoind, NoBitcoindError } from '../bitcoind.ts';
import { implementationTitles, type ChainKind, type Implementation } from '../choices.ts';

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

// Finds the programs of other implementations on this machine. Runnel installs none of them.

export const programs: Readonly<Record<Implementation, { name: string; variable: string; source: string }>> = {
  lnd: { name: 'lnd', variable: 'RUNNEL_LND', source: 'https://github.com/lightningnetwork/lnd' },
  cln: { name: 'lightningd', variable: 'RUNNEL_LIGHTNINGD', source: 'https://github.com/ElementsProject/lightning' },
  eclair: { name: 'eclair-node.sh', variable: 'RUNNEL_ECLAIR', source: 'https://github.com/ACINQ/eclair' },
};

/** Thrown when programs were not found. The message has a line for each, which says how to get it. */
class NoProgramError extends RunnelError {
  constructor(lines: readonly string[]) {
    super('no_program', lines.join('\n'));
  }
}

/** Returns the program that the implementation's variable names, or else the one on the PATH. */
export function findProgram(implementation: Implementation, environment = process.env): string | undefined {
  const { name, variable } = programs[implementation];
  return findNamedOrInstalled(variable, name, environment);
}

/** Core Lightning asks bitcoind through this program. */
export const findBitcoinCli = (environment = process.env): string | undefined =>
  findTool('bitcoin-cli', findBitcoind(environment), environment);

/** Throws `NoProgramError` unless this machine has all that nodes of these implementations need, bitcoind aside. */
export function assertPrograms(wanted: readonly Implementation[], environment = process.env): void {
  const lines = [...new Set(wanted)]
    .filter((implementation) => findProgram(implementation, environment) === undefined)
    .map((implementation) => {
      const { name, variable, source } = programs[implementation];
      const named = environment[variable];
      return named
        ? `${variable} names ${named}, which is not an executable: set it to the path of ${name}`
        : `there is no ${implementationTitles[implementation]} here: install a release from ${source}, ` +
            `then have ${name} on the PATH, or name it in ${variable}`;
    });
  if (wanted.includes('cln') && findBitcoinCli(environment) === undefined) {
    lines.push('Core Lightning needs bitcoin-cli: have it beside bitcoind, or on the PATH');
  }
  if (lines.length > 0) throw new NoProgramError(lines);
}
