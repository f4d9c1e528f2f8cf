/** Decides which addresses the mesh tells to others and looks up in the DNS, as far as Tor is concerned. */
import type { MultiaddrResolver } from '@libp2p/interface';
import { CODE_DNSADDR, CODE_ONION3, CODE_P2P, multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import { dnsaddrResolver } from 'libp2p';
import type { Dialer, Target } from '../tcp/dialer.ts';

/** Returns the host and port of `/onion3/<name>:<port>`, or undefined for any other address. */
export function onionTargetOf(address: Multiaddr): Target | undefined {
  const [first, ...rest] = address.getComponents();
  if (first?.code !== CODE_ONION3 || rest.some(({ code }) => code !== CODE_P2P)) return undefined;
  const [name, port] = (first.value ?? '').toLowerCase().split(':');
  return { host: `${name}.onion`, port: Number(port) };
}

/**
 * Returns the filter through which identify and the DHT get this node's addresses. It adds those of the onion service,
 * and in the strict mode leaves no others.
 */
export function announceFilter(dialer: Dialer, onion: readonly string[]): (addresses: Multiaddr[]) => Multiaddr[] {
  const added = onion.map((address) => multiaddr(address));
  return (addresses) => [
    ...addresses.filter((address) => !dialer.isStrict || onionTargetOf(address) !== undefined),
    ...added,
  ];
}

/** Returns libp2p's resolver of `/dnsaddr`, which leaves alone the names that the DNS must not hear. */
export const dnsaddrOutsideTor = (dialer: Dialer): MultiaddrResolver => ({
  canResolve: (address) =>
    dnsaddrResolver.canResolve(address) &&
    !address.getComponents().some(({ code, value = '' }) => code === CODE_DNSADDR && dialer.needsTor(value)),
  resolve: (address, options) => dnsaddrResolver.resolve(address, options),
});
