import { BlockList, isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIPv4(address) ? 'ipv4' : 'ipv6');

function listOf(networks: readonly string[]): BlockList {
  const list = new BlockList();
  for (const network of networks) {
    const [address = '', bits] = network.split('/');
    list.addSubnet(address, Number(bits), familyOf(address));
  }
  return list;
}

/** These networks are not the Internet's (RFC 6890), or are tunnels that lead to any IPv4 address. */
const SPECIAL = listOf([
  '0.0.0.0/8',
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.0.0.0/24',
  '192.0.2.0/24',
  '192.88.99.0/24',
  '192.168.0.0/16',
  '198.18.0.0/15',
  '198.51.100.0/24',
  '203.0.113.0/24',
  '224.0.0.0/3',
  '2001::/23',
  '2001:db8::/32',
  '2002::/16',
  '3fff::/20',
]);

/** All other IPv6 addresses are local, or stand for an IPv4 address. */
const GLOBAL_IPV6 = listOf(['2000::/3']);

const ownNetworks = (): string[] =>
  Object.values(networkInterfaces()).flatMap((all = []) => all.flatMap(({ cidr }) => cidr ?? []));

/** Tells whether an IP address is on the Internet, and in none of the networks that this machine is attached to. */
export function isPublicAddress(address: string, own: readonly string[] = ownNetworks()): boolean {
  const family = familyOf(address);
  if (family === 'ipv6' && !GLOBAL_IPV6.check(address, family)) return false;
  return !SPECIAL.check(address, family) && !listOf(own).check(address, family);
}
