/** Tells the kinds of multiaddr apart: public or not, direct or through a relay. */
import { CODE_P2P, CODE_P2P_CIRCUIT, multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import { isNeighbour } from '../tcp/inbound-rate.ts';

/** A host and a TCP port, with or without WebSockets. */
const DIRECT = /^(ip4|ip6|dns|dns4|dns6) tcp( ws| wss| tls( sni)? ws)?$/;
/** Names that only one machine or one network resolves (RFC 6761, 6762 and 8375, and ICANN's `.internal`). */
const LOCAL_NAME = /^[^.]*\.?$|\.(localhost|local|home\.arpa|internal)\.?$/i;

export const firstHostOf = (address: Multiaddr): string => address.getComponents()[0]?.value ?? '';

export const isDirect = (address: Multiaddr): boolean =>
  DIRECT.test(
    address
      .getComponents()
      .map(({ name }) => name)
      .join(' '),
  );

/** Whether the address begins with a host of the Internet. Nobody has checked that it answers. */
export function isPublic(address: Multiaddr): boolean {
  const { name = '', value: host = '' } = address.getComponents()[0] ?? {};
  if (name.startsWith('dns')) return !LOCAL_NAME.test(host);
  const isIp = (name === 'ip4' && host !== '0.0.0.0') || (name === 'ip6' && host !== '::');
  return isIp && !isThisMachine(host) && !isNeighbour(host);
}

/** Removes the peer id at the end. In an address through a relay, the relay's id stays. */
export function withoutPeer(address: Multiaddr): Multiaddr {
  const parts = address.getComponents();
  return parts.at(-1)?.code === CODE_P2P ? multiaddr(parts.slice(0, -1)) : address;
}

export interface Relay {
  readonly peerId: string;
  /** The relay's own address, without its peer id. */
  readonly address: Multiaddr;
}

/** Returns the relay of `<address>/p2p/<relay>/p2p-circuit`, or undefined for any other address. */
export function relayOf(address: Multiaddr): Relay | undefined {
  const parts = withoutPeer(address).getComponents();
  const [relay, circuit] = parts.slice(-2);
  if (circuit?.code !== CODE_P2P_CIRCUIT || relay?.code !== CODE_P2P) return undefined;
  return { peerId: relay.value ?? '', address: multiaddr(parts.slice(0, -2)) };
}

export const isRelayed = (address: Multiaddr): boolean =>
  address.getComponents().some(({ code }) => code === CODE_P2P_CIRCUIT);

/**
 * Returns what the limits for one host apply to. A relay hides the hosts of its peers, so they count as one host, which
 * is not the relay's own.
 */
export const sourceOf = (address: Multiaddr): string => relayOf(address)?.peerId ?? firstHostOf(address);
