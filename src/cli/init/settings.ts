/** Asks for the settings that `runnel init` writes. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { usualRpcPort } from '../../daemon/config/config.ts';
import { configKeys } from '../../daemon/config/keys.ts';
import type { Surroundings } from '../main.ts';
import { UsageError } from '../verbs.ts';
import { readAlias, readNetwork, readPath, readRpcUrl, type Network } from './answers.ts';
import { answerTo, SCRIPT_EXAMPLE, type Person, type Question } from './interview.ts';

/** The content of `runneld.toml`, with the names of the file. */
export interface Settings {
  readonly network: Network;
  readonly alias?: string;
  readonly chain: Readonly<Record<string, string | readonly string[]>>;
}

/** The flags of these settings are the daemon's own. */
export const SETTING_FLAGS = [
  '--network',
  '--chain-rpc-url',
  '--chain-rpc-cookie-file',
  '--chain-rpc-user',
  '--alias',
] as const;
type Flag = (typeof SETTING_FLAGS)[number];
export type Given = Readonly<Partial<Record<Flag, string>>>;

/** Adds the daemon's variables to the flags, since it would prefer them to another answer in the file. */
export function withVariables(flags: Given, environment: Surroundings['environment']): Given {
  const variableOf = (flag: Flag): string => configKeys.find((key) => key.flag === flag)?.environment ?? '';
  return Object.fromEntries(
    SETTING_FLAGS.map((flag) => [flag, flags[flag] ?? (environment[variableOf(flag)] || undefined)]),
  );
}

const BITCOIND_FOLDERS: Readonly<Record<Network, string>> = {
  main: '',
  signet: 'signet',
  testnet4: 'testnet4',
  test: 'testnet3',
  regtest: 'regtest',
};

const NETWORKS = `Which Bitcoin network?
  1  signet   a public network with play money
  2  main     real money; Runnel is young, so risk little
  3  regtest  a chain on this machine, as in the tutorial`;

export async function askSettings(
  given: Given,
  environment: Surroundings['environment'],
  person: Person | undefined,
): Promise<Settings> {
  const answer = <Value>(flag: Flag, question: Omit<Question<Value>, 'flag' | 'given'>): Promise<Value> =>
    answerTo({ ...question, flag, given: given[flag] }, person);
  const network = await answer('--network', {
    explanation: NETWORKS,
    prompt: 'Network',
    usual: 'signet',
    read: readNetwork,
  });
  const chain: Record<string, string> = {};
  chain.rpc_url = await answer('--chain-rpc-url', {
    prompt: "Address of bitcoind's RPC",
    usual: `127.0.0.1:${usualRpcPort[network]}`,
    read: readRpcUrl,
  });
  if (given['--chain-rpc-user'] === undefined) {
    const usual = join(homedir(), '.bitcoin', BITCOIND_FOLDERS[network], '.cookie');
    chain.rpc_cookie_file = await answer('--chain-rpc-cookie-file', {
      prompt: "bitcoind's cookie file",
      usual,
      read: readPath,
    });
  } else {
    if (given['--chain-rpc-cookie-file'] !== undefined)
      throw new UsageError('expected either --chain-rpc-cookie-file or --chain-rpc-user, got both', SCRIPT_EXAMPLE);
    const password =
      environment.RUNNEL_CHAIN_RPC_PASSWORD || (await person?.askSecret("Password for bitcoind's RPC: "));
    if (!password)
      throw new UsageError('--chain-rpc-user needs its password in RUNNEL_CHAIN_RPC_PASSWORD', SCRIPT_EXAMPLE);
    Object.assign(chain, { rpc_user: given['--chain-rpc-user'], rpc_password: password });
  }
  const alias = await answer('--alias', {
    explanation: 'Other nodes see the name of yours. Press Enter for none.',
    prompt: 'Name',
    usual: '',
    read: readAlias,
  });
  return { network, ...(alias !== undefined && { alias }), chain };
}
