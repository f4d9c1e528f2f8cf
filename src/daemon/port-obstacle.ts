/** Finds out why a daemon that does not run cannot open its ports, by opening them on trial. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { RunnelError } from '../../protocols/errors.ts';
import { fromHostPort, toHostPort, type NodeAddress } from '../../protocols/gossip/node-address.ts';
import { listenAt, listenProblem, type ListenProblem } from '../adapters/tcp/listen.ts';
import { ApiError } from '../api/errors.ts';
import type { Config } from './config/config.ts';

export interface PortObstacle {
  readonly message: string;
  readonly advice: string;
}

export interface Listener {
  readonly setting: string;
  readonly address: NodeAddress;
  /** All addresses of the setting: see `isIpv6Only`. */
  readonly addresses: readonly NodeAddress[];
}

const MESH_ADDRESS = /^\/ip[46]\/([^/]+)\/tcp\/([0-9]+)/;

/** Lists the sockets that the daemon opens. `isTowerOnly` may also follow from the data folder. */
export function listenersOf(config: Config, isTowerOnly: boolean = config.tower.only): Listener[] {
  const of = (setting: string, texts: readonly (string | undefined)[]): Listener[] => {
    const addresses = texts.flatMap((text) => fromHostPort(text ?? '') ?? []);
    return addresses.map((address) => ({ setting, address, addresses }));
  };
  const mesh = config.listen.flatMap((text): Listener[] => {
    const [, host, port] = MESH_ADDRESS.exec(text) ?? [];
    if (host === undefined) return [];
    const address: NodeAddress = { type: host.includes(':') ? 'ipv6' : 'ipv4', host, port: Number(port) };
    // libp2p never accepts IPv4 at an IPv6 address.
    return [{ setting: 'listen', address, addresses: [{ ...address, type: 'ipv4' }] }];
  });
  return [
    ...of('api_port', [`127.0.0.1:${config.apiPort}`]),
    ...(isTowerOnly ? [] : [...mesh, ...of('lightning.listen', config.lightning.listen)]),
    ...(isTowerOnly || config.tower.enabled ? of('tower.listen', [config.tower.listen]) : []),
    ...of('remote.listen', config.remote.listen),
    ...of('lnd.grpc_listen', [config.lnd.grpcListen]),
    ...of('lnd.rest_listen', [config.lnd.restListen]),
    ...of('public.listen', [config.public.listen]),
  ];
}

/**
 * Opens each listener alone, and then each pair that shares a port. None of them may be open. A port that is in use
 * even then belongs to another program.
 */
export async function findPortObstacle(listeners: readonly Listener[]): Promise<PortObstacle | undefined> {
  for (const listener of listeners) {
    const problem = await tryListening(listener);
    if (problem === undefined) continue;
    const reason = problem.kind === 'in_use' ? `${problem.reason} by another program` : problem.reason;
    return { message: `cannot listen on ${named(listener)}: ${reason}`, advice: adviceOn(problem, listener) };
  }
  for (const [index, second] of listeners.entries()) {
    for (const first of listeners.slice(0, index)) {
      if (first.address.port !== second.address.port || (await tryListening(first, second)) === undefined) continue;
      return {
        message: `two of this node's own addresses overlap: ${named(first)} and ${named(second)}`,
        advice: first.setting === second.setting ? 'remove one of them' : 'give one of them another port',
      };
    }
  }
  return undefined;
}

/** Gives the error of a port that did not open its tested cause. The daemon must have closed its other ports. */
export async function withPortObstacle(error: unknown, listeners: readonly Listener[]): Promise<unknown> {
  if (!(error instanceof RunnelError) || (error.code !== 'listen_failed' && error.code !== 'port_in_use')) return error;
  const obstacle = await findPortObstacle(listeners);
  if (obstacle === undefined) return error;
  const kind = error instanceof ApiError ? error.kind : 'unavailable';
  return new ApiError(kind, error.code, obstacle.message, {
    hint: obstacle.advice,
    details: error.details,
    cause: error,
  });
}

const named = ({ setting, address }: Listener): string => `${toHostPort(address)} (${setting})`;

function adviceOn({ kind }: ListenProblem, { setting }: Listener): string {
  const where = `the setting ${setting} or --${setting.replace(/[._]/g, '-')}`;
  return {
    in_use: `stop that program, or choose another port with ${where}`,
    no_ipv6: `name only IPv4 addresses in ${where}`,
    no_address: `name an address of this machine, or 0.0.0.0 for all of them, in ${where}`,
    privileged: `choose a port from 1024 up with ${where}, or grant the capability CAP_NET_BIND_SERVICE`,
    other: `choose another address with ${where}`,
  }[kind];
}

async function tryListening(...listeners: Listener[]): Promise<ListenProblem | undefined> {
  const servers: Server[] = [];
  try {
    for (const { address, addresses } of listeners) {
      const server = createServer((socket) => socket.destroy());
      await listenAt(server, address, addresses);
      servers.push(server);
    }
    return undefined;
  } catch (error) {
    return listenProblem(error);
  } finally {
    await Promise.all(servers.map((server) => once(server.close(), 'close')));
  }
}
