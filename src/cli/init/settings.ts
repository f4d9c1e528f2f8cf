/** Asks for the settings that `runnel init` writes. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { BITCOIN_NETWORKS } from '../../bitcoin/light/networks.ts';
import type { Config } from '../../daemon/config/config.ts';
import { configKeys } from '../../daemon/config/keys.ts';
import { usualRpcPort, type Network } from '../../daemon/config/written-forms.ts';
import { UsageError } from '../exit.ts';
import type { Surroundings } from '../main.ts';
import { readAlias, readBackend, readNetwork, readPath, readPeers, readRpcUrl } from './answers.ts';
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
  '--chain-backend',
  '--chain-peers',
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

/** Returns where Bitcoin Core keeps its data unless it is told otherwise. */
function bitcoindFolder({ LOCALAPPDATA, APPDATA }: Surroundings['environment']): string {
  if (process.platform === 'darwin') return join(homedir(), 'Library', 'Application Support', 'Bitcoin');
  if (process.platform !== 'win32') return join(homedir(), '.bitcoin');
  // Version 28 moved the folder, but keeps to an old one that exists.
  const old = join(APPDATA ?? join(homedir(), 'AppData', 'Roaming'), 'Bitcoin');
  return existsSync(old) ? old : join(LOCALAPPDATA ?? join(homedir(), 'AppData', 'Local'), 'Bitcoin');
}

/**
 * Returns the tables that suit a machine which sleeps and changes its network. They are no defaults of the daemon, so
 * that a node keeps its behaviour across an upgrade.
 */
export function laptopSettings({ chain, lightning, announce, tor }: Config): {
  readonly channel?: { readonly private: true };
  readonly addresses?: { readonly resolver: 'system' };
} {
  const hasAddress = lightning.announce.length + announce.length > 0;
  return {
    // Peers disable an announced channel in gossip while this node sleeps, and for a while after it.
    ...(chain.backend === 'p2p' && !hasAddress && { channel: { private: true } }),
    ...(tor.mode !== 'strict' && { addresses: { resolver: 'system' } }),
  };
}

const NETWORKS = `Which Bitcoin network?
  1  signet   a public network with play money
  2  main     real money; Runnel is young, so risk little
  3  regtest  a chain on this machine, as in the tutorial`;
const BACKENDS = `How does the node read the chain?
  1  p2p       as a light node, from Bitcoin peers; it needs no other program
  2  bitcoind  from your own bitcoind, which checks every transaction`;

/** A Bitcoin node on this machine is on regtest, unless it has the port of a public network. */
function likelyNetwork(given: Given): Network {
  const address = given['--chain-peers'] ?? given['--chain-rpc-url'] ?? '';
  const port = Number(/(?:\b127\.[0-9.]+|\blocalhost|\[::1\]):([0-9]+)/.exec(address)?.[1] ?? 0);
  const others = (Object.keys(usualRpcPort) as Network[]).filter((network) => network !== 'regtest');
  const isPublic = others.some((network) => port === usualRpcPort[network] || port === BITCOIN_NETWORKS[network].port);
  return port === 0 || isPublic ? 'signet' : 'regtest';
}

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
    usual: likelyNetwork(given),
    read: readNetwork,
  });
  const rpcFlag = SETTING_FLAGS.find((flag) => flag.startsWith('--chain-rpc') && given[flag] !== undefined);
  const implied = rpcFlag !== undefined ? 'bitcoind' : given['--chain-peers'] === undefined ? undefined : 'p2p';
  const backend = await answerTo(
    {
      flag: '--chain-backend',
      given: given['--chain-backend'] ?? implied,
      explanation: BACKENDS,
      prompt: 'Chain backend',
      usual: network.startsWith('test') ? 'bitcoind' : 'p2p',
      read: readBackend,
    },
    person,
  );
  const stray = backend === 'p2p' ? rpcFlag : given['--chain-peers'] && '--chain-peers';
  if (stray) throw new UsageError(`${stray} cannot be used with the chain backend ${backend}`, SCRIPT_EXAMPLE);

  const chain: Record<string, string | readonly string[]> = { backend };
  if (backend === 'bitcoind') {
    const rpc = await answer('--chain-rpc-url', {
      prompt: "Address of bitcoind's RPC",
      usual: `127.0.0.1:${usualRpcPort[network]}`,
      read: readRpcUrl,
    });
    chain.rpc_url = rpc.url;
    const user = given['--chain-rpc-user'] ?? rpc.user;
    if (user !== (rpc.user ?? user))
      throw new UsageError('expected the user in either --chain-rpc-url or --chain-rpc-user, got both', SCRIPT_EXAMPLE);
    if (user === undefined) {
      const usual = usualCookieFile(network, environment);
      chain.rpc_cookie_file = await answer('--chain-rpc-cookie-file', {
        prompt: "bitcoind's cookie file",
        usual,
        read: readPath,
      });
    } else {
      if (given['--chain-rpc-cookie-file'] !== undefined)
        throw new UsageError(
          `expected either --chain-rpc-cookie-file or ${rpc.user === undefined ? '--chain-rpc-user' : 'a login in --chain-rpc-url'}, got both`,
          SCRIPT_EXAMPLE,
        );
      const password =
        rpc.password ||
        environment.RUNNEL_CHAIN_RPC_PASSWORD ||
        (await person?.askSecret("Password for bitcoind's RPC: "));
      if (!password)
        throw new UsageError('--chain-rpc-user needs its password in RUNNEL_CHAIN_RPC_PASSWORD', SCRIPT_EXAMPLE);
      Object.assign(chain, { rpc_user: user, rpc_password: password });
    }
  } else if (given['--chain-peers'] !== undefined || BITCOIN_NETWORKS[network].seeds.length === 0) {
    chain.peers = await answer('--chain-peers', {
      explanation: `On ${network} a light node needs the address of a Bitcoin node.`,
      prompt: 'Bitcoin peer (host:port)',
      read: (text) => readPeers(text, network),
    });
  }
  const alias = await answer('--alias', {
    explanation: 'Other nodes see this name as your alias. Press Enter for none.',
    prompt: 'Name',
    usual: '',
    read: readAlias,
  });
  return { network, ...(alias !== undefined && { alias }), chain };
}

export const usualCookieFile = (network: Network, environment: Surroundings['environment']): string =>
  join(bitcoindFolder(environment), BITCOIND_FOLDERS[network], '.cookie');
