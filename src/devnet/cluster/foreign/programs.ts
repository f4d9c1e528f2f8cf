/** Finds the programs of other implementations on this machine. Runnel installs none of them. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { findNamedOrInstalled, findTool } from '../../installed-programs.ts';
import { findBitcoind } from '../bitcoind.ts';
import { implementationTitles, type Implementation } from '../choices.ts';

export const programs: Readonly<Record<Implementation, { name: string; variable: string; source: string }>> = {
  lnd: { name: 'lnd', variable: 'RUNNEL_LND', source: 'https://github.com/lightningnetwork/lnd' },
  cln: { name: 'lightningd', variable: 'RUNNEL_LIGHTNINGD', source: 'https://github.com/ElementsProject/lightning' },
  eclair: { name: 'eclair-node.sh', variable: 'RUNNEL_ECLAIR', source: 'https://github.com/ACINQ/eclair' },
};

/** Thrown when programs were not found. The message has a line for each, which says how to get it. */
export class NoProgramError extends RunnelError {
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
        ? `${variable} names ${named}, which is no program that can be run: set it to the path of ${name}`
        : `there is no ${implementationTitles[implementation]} here: install a release from ${source}, ` +
            `then have ${name} on the PATH, or name it in ${variable}`;
    });
  if (wanted.includes('cln') && findBitcoinCli(environment) === undefined) {
    lines.push('Core Lightning needs bitcoin-cli: have it beside bitcoind, or on the PATH');
  }
  if (lines.length > 0) throw new NoProgramError(lines);
}
