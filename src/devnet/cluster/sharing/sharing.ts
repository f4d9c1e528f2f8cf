/** Opens a cluster to other machines, for `--share`. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { RunnelError } from '../../../../protocols/errors.ts';
import { writeFileDurably } from '../../../adapters/files/files.ts';
import { dialable } from '../../../adapters/tcp/dialable.ts';
import { encodeInvitation, type EntryPoint } from '../../../common/input/invitation.ts';
import { multiaddrOf } from '../../../common/input/peer-address.ts';
import { systemClock } from '../../../common/runtime/clock.ts';
import { isThisMachine } from '../../../common/runtime/ip-address.ts';
import type { Cluster } from '../cluster.ts';
import type { ClusterControl } from '../control/control.ts';
import { layoutOf } from '../layout.ts';
import type { StateFolder } from '../state.ts';
import { INVITATION_FILE } from './contract.ts';
import { startFaucetServer } from './faucet-server.ts';
import { GuestFaucet } from './guest-faucet.ts';
import { loadShare, saveShare, type Share } from './share-file.ts';

/** A node refuses a block whose time is more than two hours ahead of its clock. */
const MAX_WARP_SECONDS = 3_600;

export interface Sharing {
  /** The address at which guests reach this machine. */
  readonly host: string;
  /** Only `host`, if the machine has that address itself. A router or a name may lead to any interface. */
  readonly listenHost: string;
  readonly share: Share;
  readonly link: string;
}

/** `address` is the value of `--share`. Throws `RunnelError`. */
export async function planSharing(address: string | true, state: StateFolder, basePort?: number): Promise<Sharing> {
  const host = address === 'localhost' ? '127.0.0.1' : address === true ? await addressInNetwork() : address;
  const share = await loadShare(state.path, basePort);
  const { chainPort, faucetPort, secret } = share;
  const link = encodeInvitation({
    network: 'regtest',
    entryPoints: [],
    cluster: { host, chainPort, faucetPort, secret },
  });
  const listenHost = isThisMachine(host) || ownAddresses().includes(host) ? host : '0.0.0.0';
  return { host, listenHost, share, link };
}

/** Starts the faucet, and returns the function that stops it. */
export async function openToGuests(
  { host, listenHost, share, link }: Sharing,
  { nodes, chain }: Cluster,
  control: ClusterControl,
  state: StateFolder,
): Promise<() => Promise<void>> {
  if (chain.warpedSeconds > MAX_WARP_SECONDS) {
    const message = "this cluster's time was warped, so guests would refuse its blocks: share a new cluster";
    throw new RunnelError('cluster_warped', message);
  }
  const entryPoints = (): EntryPoint[] => {
    const { channels } = layoutOf(state.settings());
    const routers = new Set(channels.filter((each) => !each.private).flatMap(({ from, to }) => [from, to]));
    return nodes
      .filter((node) => node.state === 'up' && (routers.size === 0 || routers.has(node.name)))
      .map(({ id, leader }) => ({ nodeId: id, address: multiaddrOf(host, leader.options.port) }));
  };
  const faucet = new GuestFaucet({
    share,
    save: () => saveShare(state.path, share),
    rpc: chain.rpc,
    onChain: (command) => control.onChain(command),
    names: () => nodes.map(({ name }) => name),
    entryPoints,
    clock: systemClock,
  });
  const server = await startFaucetServer({ faucet, secret: share.secret, host: listenHost, port: share.faucetPort });
  const path = join(state.path, INVITATION_FILE);
  writeFileDurably(path, `${link}\n`);
  return async () => {
    rmSync(path, { force: true });
    faucet.close();
    await server.close();
  };
}

/** Prefers the interface of the default route, since containers and virtual machines add interfaces of their own. */
async function addressInNetwork(): Promise<string> {
  const socket = createSocket('udp4');
  try {
    // Connecting a UDP socket sends nothing. RFC 5737 keeps this address for examples.
    socket.connect(9, '192.0.2.1');
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    const host = ownAddresses().find((each) => !isThisMachine(each));
    if (host !== undefined) return host;
    const advice = 'connect it to a network, or try it on this machine alone with --share 127.0.0.1';
    throw new RunnelError('no_address', `this machine has no IPv4 address for guests: ${advice}`);
  } finally {
    socket.close();
  }
}

const ownAddresses = (): string[] => dialable('0.0.0.0:1').flatMap((each) => each.split(':', 1));
