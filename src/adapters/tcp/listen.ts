/** Opens the ports that settings name, and says why one cannot be opened. */
import { once } from 'node:events';
import type { Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { messageOf, NetworkError } from '../../lightning/network/errors.ts';

/** Most systems reserve the ports below this one for privileged programs. */
const FIRST_UNPRIVILEGED_PORT = 1_024;

/** Finds the operating system's message in the text of libp2p's error. */
const SYSTEM_ERROR = /listen (E[A-Z]+): ([^\n]*?)(?: (\S+):(\d+))?(?:\n|$)/g;

export interface ListenProblem {
  readonly kind: 'in_use' | 'no_ipv6' | 'no_address' | 'privileged' | 'other';
  readonly reason: string;
}

/**
 * Returns whether a socket at `address` must leave IPv4 to another of the same setting's `addresses`. Otherwise `[::]`
 * accepts IPv4 too, and so takes the port of every IPv4 address.
 */
export const isIpv6Only = ({ type, port }: NodeAddress, addresses: readonly NodeAddress[]): boolean =>
  type === 'ipv6' && port !== 0 && addresses.some((other) => other.type === 'ipv4' && other.port === port);

/** Makes the server listen at `address`, which is one of a setting's `addresses`. Rejects with the system's error. */
export async function listenAt(
  server: Server,
  address: NodeAddress,
  addresses: readonly NodeAddress[] = [],
): Promise<void> {
  const { host, port } = address;
  await once(server.listen({ host, port, ipv6Only: isIpv6Only(address, addresses) }), 'listening');
}

/** Explains the error of a `listen`. The system does not say who has a port that is in use: see `findPortObstacle`. */
export function listenProblem(error: unknown, ownHosts: () => readonly string[] = hostsOfMachine): ListenProblem {
  const text = messageOf(error);
  const [match] = text.matchAll(SYSTEM_ERROR);
  const [, code, reason = text.split('\n', 1)[0] ?? '', host, port = '0'] = match ?? [];
  const { code: lookupCode, hostname } = error as NodeJS.ErrnoException & { hostname?: string };
  if (lookupCode === 'ENOTFOUND') return { kind: 'no_address', reason: `the name ${hostname} has no IP address` };
  // Node.js leaves port 0 out of the message.
  const failedHost = host ?? /\S+$/.exec(reason)?.[0] ?? '';
  if (code === 'EADDRINUSE' && host !== undefined)
    return { kind: 'in_use', reason: `port ${port} of ${host} is in use` };
  if (code === 'EACCES' && Number(port) > 0 && Number(port) < FIRST_UNPRIVILEGED_PORT)
    return { kind: 'privileged', reason: `port ${port} is privileged, and this user may not listen on it` };
  if (code !== 'EADDRNOTAVAIL' && code !== 'EAFNOSUPPORT')
    return { kind: 'other', reason: host === undefined ? reason : `${reason} (port ${port} of ${host})` };
  const hosts = ownHosts();
  if (failedHost.includes(':') && (code === 'EAFNOSUPPORT' || !hosts.some((each) => each.includes(':'))))
    return { kind: 'no_ipv6', reason: 'this machine has no IPv6' };
  return {
    kind: 'no_address',
    reason: `this machine does not have the address ${failedHost} (it has ${hosts.join(', ')})`,
  };
}

/** Says in one line why the node cannot listen at its addresses. */
export function listenError(addresses: readonly (NodeAddress | string)[], error: unknown): NetworkError {
  const listen = addresses.map((address) => (typeof address === 'string' ? address : toHostPort(address)));
  const message = `could not listen on ${listen.join(', ')}: ${listenProblem(error).reason}`;
  return new NetworkError('listen_failed', message, { listen }, { cause: error });
}

/** A link-local address needs a zone, which no setting can name. */
const hostsOfMachine = (): string[] =>
  Object.values(networkInterfaces()).flatMap((each = []) =>
    each.filter(({ scopeid = 0 }) => scopeid === 0).map(({ address }) => address),
  );
