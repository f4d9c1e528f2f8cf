/** Makes the data folder for an invitation, or checks that an existing one is on the invitation's chain. */
import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'smol-toml';
import { userPath } from '../../adapters/files/paths.ts';
import type { ClusterAccess, Invitation } from '../../common/input/invitation.ts';
import { multiaddrOf } from '../../common/input/peer-address.ts';
import { CONFIG_FILE, loadConfig, type Config } from '../../daemon/config/config.ts';
import { LIGHTNING_PORT, MESH_PORT } from '../../daemon/config/written-forms.ts';
import { fileOfNode, makeNode } from '../../daemon/make-node.ts';
import { freePorts, isPortFree } from '../../devnet/cluster/ports.ts';
import { numberedName } from '../../devnet/cluster/sharing/contract.ts';
import type { Output } from '../../sdk/client/client.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import { readAlias } from '../init/answers.ts';
import { newWords, uninterrupted } from '../init/init.ts';
import type { LocalRun } from '../local/local-verbs.ts';
import { networkOf } from './invite.ts';
import { savedInvitation } from './saved-link.ts';

const ANOTHER_FOLDER = 'to join with a new node, name an empty folder with --datadir or RUNNEL_DIR';

export const isConfigured = (dataDir: string): boolean => existsSync(join(dataDir, CONFIG_FILE));
export const isUnused = (dataDir: string): boolean => fileOfNode(dataDir) === undefined && !isConfigured(dataDir);

const chainPeerOf = ({ host, chainPort }: ClusterAccess): string => `${host}:${chainPort}`;

/** Returns the configuration that the folder has, or that it will have once it is made for this invitation. */
export function configFor({ dataDir, surroundings, options }: LocalRun, { network, cluster }: Invitation): Config {
  const passphraseFile = options['passphraseFile'] as string | undefined;
  const flags: Record<string, string> = passphraseFile === undefined ? {} : { passphrase_file: passphraseFile };
  const planned = isUnused(dataDir) && {
    RUNNEL_NETWORK: network === 'custom signet' ? 'signet' : network,
    RUNNEL_CHAIN_PEERS: cluster && chainPeerOf(cluster),
  };
  const given = Object.entries(surroundings.environment).filter(([, value]) => value !== '');
  return loadConfig({ dataDir, flags, environment: { ...planned, ...Object.fromEntries(given) } }).config;
}

/** `running` describes the daemon, whose flags count more than its settings. Throws `NotDoneError`. */
export function assertMayJoin(config: Config, invitation: Invitation, running: Output<'getinfo'> | undefined): void {
  const { dataDir, tor } = config;
  const { network, cluster } = invitation;
  const refuse = (message: string, hint: string): never => {
    throw new NotDoneError(exitStatus.failed, 'needs_node', message, hint);
  };
  const needsStart = (): never =>
    refuse(`the node in ${dataDir} is not running`, `start it as you usually do; ${ANOTHER_FOLDER}`);
  const isStopped = running === undefined && fileOfNode(dataDir) !== undefined;
  if (isUnused(dataDir) && cluster === undefined && (network === 'regtest' || network === 'custom signet'))
    refuse(
      `the link is for ${network}, and does not say where that chain is`,
      'make a node on the same chain with `runnel init`, start it, and run `runnel join` again',
    );
  // Without settings, only the daemon knows its network.
  if (isStopped && !isConfigured(dataDir)) needsStart();
  assertSameChain(config, invitation, running?.network);
  // Any other node may need flags, such as those for Tor, or belong to a service.
  if (isStopped && !config.sharedCluster) needsStart();
  if (cluster !== undefined && running?.tor?.mode === 'strict' && tor.mode !== 'strict')
    refuse(
      "the node hides its address by Tor, and `join` would call the cluster's faucet directly",
      `set tor.mode in ${CONFIG_FILE}`,
    );
}

function assertSameChain(config: Config, { network, cluster }: Invitation, running: string | undefined): void {
  const { dataDir, chain } = config;
  const refuse = (message: string, hint = ANOTHER_FOLDER): never => {
    throw new NotDoneError(exitStatus.failed, 'other_chain', message, hint);
  };
  const own = networkOf(running ?? config.network, config);
  if (own !== network) refuse(`the link is for ${network}, but the node in ${dataDir} is on ${own}`);
  if (cluster === undefined) return;
  // All regtest chains have the same genesis block, so only these two tell clusters apart.
  if ((savedInvitation(dataDir)?.cluster ?? cluster).secret !== cluster.secret)
    refuse(
      `the node in ${dataDir} belongs to another cluster`,
      `${ANOTHER_FOLDER}; if you no longer need the old node and its play money, run \`runnel stop\` and delete its folder`,
    );
  if (!chain.peers.includes(chainPeerOf(cluster)))
    refuse(
      `the link is for the chain at ${chainPeerOf(cluster)}, which the node in ${dataDir} does not use`,
      `${ANOTHER_FOLDER}; if only the host's address has changed, put the new one in chain.peers of ${CONFIG_FILE}, and run \`runnel stop\` first`,
    );
}

/** Returns the alias that a new guest asks for. Throws `InputError`. */
export function wantedAlias({ options }: LocalRun, config: Config): string {
  const given = options['alias'] as string | undefined;
  return (given === undefined ? config.alias : readAlias(given)) ?? numberedName(userName(), 1);
}

function userName(): string {
  try {
    return userInfo().username || 'guest';
  } catch {
    // A container's user may have no name.
    return 'guest';
  }
}

/** Play money needs no written seed. Unlike `init`, this leaves channels public, since guests forward for each other. */
export async function makeGuest(call: LocalRun, config: Config, cluster: ClusterAccess, alias: string): Promise<void> {
  const { dataDir, options } = call;
  const [mesh, lightning] = await portsFor(call);
  const settings = stringify({
    network: 'regtest',
    alias,
    shared_cluster: true,
    passphrase_file: config.passphraseFile,
    listen: [multiaddrOf('0.0.0.0', mesh)],
    api_port: 0,
    lightning: { listen: [`127.0.0.1:${lightning}`], unlisted: true },
    chain: { backend: 'p2p', peers: [chainPeerOf(cluster)] },
  });
  const wordsFile = typeof options['wordsOut'] === 'string' ? userPath(options['wordsOut']) : undefined;
  const seed = { mnemonic: await newWords(undefined, undefined), passphrase: config.passphrase, wordsFile };
  uninterrupted(() => makeNode({ dataDir, network: 'regtest', settings, seed }));
}

/** Only the node in the default folder takes the usual ports, since several guests may join on one machine at once. */
async function portsFor({ namedDataDir, surroundings }: LocalRun): Promise<readonly [number, number]> {
  const isDefault = namedDataDir === undefined && !surroundings.environment['RUNNEL_DIR'];
  if (isDefault && (await isPortFree(MESH_PORT)) && (await isPortFree(LIGHTNING_PORT)))
    return [MESH_PORT, LIGHTNING_PORT];
  const [mesh = 0, lightning = 0] = await freePorts(2);
  return [mesh, lightning];
}
