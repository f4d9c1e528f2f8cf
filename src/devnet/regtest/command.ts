/** The command line of the embedded chain. */
import { Command, InvalidArgumentError } from 'commander';
import { mempoolOption, seconds } from '../cluster/options.ts';
import type { ChainProgramOptions } from './program.ts';

/** Makes the command, which starts a chain. `program` is how the user calls it: `scripts/chain` or `runnel chain`. */
export function createChainCommand(program: string): Command {
  return new Command(program)
    .summary('Start a regtest chain for nodes to use, in place of a bitcoind')
    .description(
      "Runs a regtest chain that answers bitcoind's JSON-RPC on 127.0.0.1. Its folder has the cookie file and the port.",
    )
    .requiredOption('--datadir <folder>', 'Folder that keeps the chain')
    .option('--rpcport <port>', 'Port to listen on; 0 takes any free port', integer(0, 65_535), 0)
    .option(
      '--p2p-port <port>',
      "Port for light nodes, which speak Bitcoin's P2P protocol; 0 takes any free port (default: none)",
      integer(0, 65_535),
    )
    .option(
      '--p2p-shared <address>',
      'Also open --p2p-port at this IPv4 address of the machine, or with 0.0.0.0 at all',
    )
    .option(
      '--block-interval <seconds>',
      'Seconds from one block to the next (default: no blocks by itself)',
      seconds(1, 86_400),
    )
    .option(
      '--maxmempool <megabytes>',
      'Maximum size of the mempool, in MB; transactions with the lowest fees are evicted first',
      integer(1, 10_000),
    )
    .addOption(mempoolOption())
    .addHelpText('after', `\nExample:\n  $ ${program} --datadir ./chain --rpcport 18443`)
    .action(async (options: ChainProgramOptions) => {
      const { runChainProgram } = await import('./program.ts');
      await runChainProgram(options);
    });
}

function integer(least: number, most: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!Number.isInteger(value) || value < least || value > most) {
      throw new InvalidArgumentError(`Expected a whole number from ${least} to ${most}.`);
    }
    return value;
  };
}
