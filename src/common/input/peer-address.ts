import { fromHostPort } from '../../../protocols/gossip/node-address.ts';

/** Most parts of a multiaddr are a name and a value. Those for WebSockets and relays have no value. */
const PAIR = '/[a-z0-9-]{1,32}/[^/\\s]{1,128}';
const MULTIADDR = new RegExp(`^${PAIR}(${PAIR}|/(ws|wss|tls|p2p-circuit)){0,7}$`);

/**
 * Tells whether a text is an address to connect to: a multiaddr (mesh), or `host:port` or `[ipv6]:port` (Lightning).
 */
export function isPeerAddress(text: string): boolean {
  return text.length <= 512 && (MULTIADDR.test(text) || (fromHostPort(text)?.port ?? 0) > 0);
}

export const isMultiaddr = (text: string): boolean => MULTIADDR.test(text);

/** Returns the multiaddr of a TCP port at an IPv4 address or a host name. */
export const multiaddrOf = (host: string, port: number): string =>
  `/${/^[0-9.]+$/.test(host) ? 'ip4' : 'dns4'}/${host}/tcp/${port}`;

/** Returns the hosts to listen on, so that this machine's own programs reach a port at 127.0.0.1 too. */
export const withLoopback = (host: string): string[] => [...new Set(host === '0.0.0.0' ? [host] : [host, '127.0.0.1'])];
