import { networkInterfaces } from 'node:os';
import { fromHostPort, toHostPort } from '../../../protocols/gossip/node-address.ts';

/**
 * The addresses at which peers can dial a node that listens at `address`. For `0.0.0.0` and `::` these are the
 * addresses of all interfaces.
 */
export function dialable(address: string): string[] {
  const parsed = fromHostPort(address);
  if (parsed === undefined || !(parsed.host === '0.0.0.0' || parsed.host === '::')) return [address];
  const interfaces = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  // A link-local address needs a zone, which our addresses cannot name.
  const isUsable = ({ family, scopeid }: (typeof interfaces)[number]): boolean =>
    family === 'IPv4' ? parsed.type === 'ipv4' : parsed.type === 'ipv6' && scopeid === 0;
  return interfaces.filter(isUsable).map(({ address: host }) => toHostPort({ ...parsed, host }));
}
