import { fromHostPort } from '../../../protocols/gossip/node-address.ts';

const MULTIADDR = /^(\/[a-z0-9-]{1,32}\/[^/\s]{1,128}){1,8}$/;

/**
 * Tells whether a text is an address to connect to: a multiaddr (mesh), or `host:port` or `[ipv6]:port` (Lightning).
 */
export function isPeerAddress(text: string): boolean {
  return text.length <= 512 && (MULTIADDR.test(text) || (fromHostPort(text)?.port ?? 0) > 0);
}

export const isMultiaddr = (text: string): boolean => MULTIADDR.test(text);
