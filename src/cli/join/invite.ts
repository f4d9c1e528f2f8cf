/** Runs `runnel invite`. */
import { dirname } from 'node:path';
import { isNeighbour } from '../../adapters/tcp/inbound-rate.ts';
import {
  MAX_ENTRY_POINTS,
  encodeInvitation,
  isEntryPoint,
  type EntryPoint,
  type Invitation,
} from '../../common/input/invitation.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import { json } from '../../common/text.ts';
import { loadConfig, type Config } from '../../daemon/config/config.ts';
import { clusterRestartOf } from '../../daemon/data-files.ts';
import { createClient, type Output } from '../../sdk/client/client.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import type { LocalRun } from '../local/local-verbs.ts';
import { showQr } from '../qr.ts';
import { savedInvitation } from './saved-link.ts';

/** The other places are for peers, which stay reachable while this node is offline. */
const OWN_ADDRESSES = 2;

export async function runInvite(call: LocalRun): Promise<void> {
  const { dataDir, isElsewhere, surroundings, options } = call;
  const client = createClient(await call.findNode());
  const [info, { peers }] = await Promise.all([client.getinfo(), client.peers()]);
  if (info.startup !== undefined)
    throw new NotDoneError(exitStatus.failed, 'starting', `the node ${info.startup}`, 'try again once it is up');
  const config = isElsewhere ? undefined : loadConfig({ dataDir, environment: surroundings.environment }).config;
  const folder = clusterRestartOf(dataDir) === undefined ? dataDir : dirname(dataDir);
  const cluster = isElsewhere || info.network !== 'regtest' ? undefined : savedInvitation(folder)?.cluster;
  const entryPoints = entryPointsOf(info, peers);
  if (entryPoints.length === 0 && cluster === undefined) {
    const hint =
      folder === dataDir
        ? 'set `listen` to an address that others can reach, or connect to a reachable node of the mesh'
        : 'start the cluster with --share';
    throw new NotDoneError(
      exitStatus.failed,
      'no_entry_point',
      'other machines cannot reach this node or its peers',
      hint,
    );
  }
  const network = networkOf(info.network, config);
  const link = encodeInvitation({ network, entryPoints, cluster });
  surroundings.out(`${call.json ? json({ link, network, entryPoints }) : link}\n`);
  if (!call.json) {
    const isLocal = entryPoints.every(({ address }) => isNeighbour(hostIn(address)));
    const reach = isLocal && cluster === undefined ? ' The link works only in your own network.' : '';
    surroundings.err(`Others join with \`runnel join <link>\`.${reach}\n`);
  }
  showQr(link, { isShown: options['qr'] === true, file: options['qrFile'] as string | undefined }, call);
}

/** A custom signet has the name and the chain hash of the default one. */
export const networkOf = (name: string, config: Pick<Config, 'chain'> | undefined): Invitation['network'] =>
  config?.chain.signetChallenge === undefined ? (name as Invitation['network']) : 'custom signet';

const hostIn = (multiaddr: string): string => multiaddr.split('/')[2] ?? '';

/**
 * Public addresses come first. An address at a relay is long, and the relay serves as well. Any other peer without an
 * alias is left out, since it has not announced itself to anybody.
 */
export function entryPointsOf(
  { nodeId, addresses, reachability }: Pick<Output<'getinfo'>, 'nodeId' | 'addresses' | 'reachability'>,
  peers: Output<'peers'>['peers'],
): EntryPoint[] {
  const usable = (all: readonly EntryPoint[]): EntryPoint[] =>
    all
      .filter((each) => isEntryPoint(each) && !isThisMachine(hostIn(each.address)))
      .toSorted((a, b) => Number(isNeighbour(hostIn(a.address))) - Number(isNeighbour(hostIn(b.address))));
  const own = usable(addresses.map((address) => ({ nodeId, address })));
  const dialled = peers.filter(
    (peer) => peer.connected && (peer.alias !== undefined || reachability?.relays.includes(peer.nodeId) === true),
  );
  const others = usable(dialled.map((peer) => ({ nodeId: peer.nodeId, address: peer.address ?? '' })));
  return [...own.slice(0, OWN_ADDRESSES), ...others].slice(0, MAX_ENTRY_POINTS);
}
