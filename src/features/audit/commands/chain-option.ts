/** Declares the options with which the audit commands check a file against a chain backend. */
import { Option } from 'commander';
import { UsageError } from '../../../cli/exit.ts';
import type { LocalRun } from '../../../cli/local/local-verbs.ts';
import type { ChainLookup } from '../on-chain/lookup.ts';

export const BITCOIND_EXAMPLE =
  'runnel audit verify channel.audit --bitcoind 127.0.0.1:8332 --bitcoind-cookie-file ~/.bitcoin/.cookie';

export const chainOptions: Option[] = [
  new Option('--chain', "Check the transactions against the running node's chain backend").conflicts('bitcoind'),
  new Option('--bitcoind <url>', 'Or ask a bitcoind, without a node: the URL of its RPC, which may hold the login'),
  new Option('--bitcoind-cookie-file <file>', 'Cookie file of that bitcoind (default: its usual place)'),
];

interface ChainFlags {
  readonly chain?: true;
  readonly bitcoind?: string;
  readonly bitcoindCookieFile?: string;
}

/** Returns undefined if the call asks for no chain backend. The lookup rejects with errors that the CLI can print. */
export async function chainLookupOf({
  options,
  findNode,
  surroundings,
}: Pick<LocalRun, 'options' | 'findNode' | 'surroundings'>): Promise<ChainLookup | undefined> {
  const { chain, bitcoind, bitcoindCookieFile } = options as ChainFlags;
  if (bitcoind !== undefined) {
    const { bitcoindLookup } = await import('./bitcoind-lookup.ts');
    return bitcoindLookup(bitcoind, bitcoindCookieFile, surroundings.environment);
  }
  if (bitcoindCookieFile !== undefined)
    throw new UsageError('--bitcoind-cookie-file needs --bitcoind', BITCOIND_EXAMPLE);
  return chain && (await import('./node-lookup.ts')).nodeLookup(findNode);
}
