import type { IdentifyResult } from '@libp2p/interface';
import { CODE_DNS, CODE_DNS4, CODE_DNS6, CODE_IP4, CODE_IP6, CODE_P2P, CODE_TCP } from '@multiformats/multiaddr';
import type { Multiaddr } from '@multiformats/multiaddr';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import { onionTargetOf } from './tor-addresses.ts';

const NAMES: ReadonlySet<number> = new Set([CODE_DNS, CODE_DNS4, CODE_DNS6]);
const HOSTS: ReadonlySet<number> = new Set([...NAMES, CODE_IP4, CODE_IP6]);

/**
 * Returns the host and port at which a peer says, with its signature, that it can be dialled. Returns undefined if it
 * names no usable address.
 *
 * Only the host that the peer comes from, which is known to be its own, or a domain name is usable. Any other IP
 * address may belong to the peer's internal network, and could lead to a stranger in ours. A peer that comes
 * through this node's onion service seems to come from this machine, so there an onion address is preferred.
 */
export function saidAddress({
  connection,
  signedPeerRecord,
}: Pick<IdentifyResult, 'connection' | 'signedPeerRecord'>): string | undefined {
  const all = (signedPeerRecord?.addresses ?? []).map((address) => withoutPeer(address));
  const said = all.filter(isHostAndPort);
  const onion = all.find((address) => onionTargetOf(address) !== undefined);
  const from = hostOf(connection.remoteAddr);
  if (onion !== undefined && isThisMachine(from ?? '')) return onion.toString();
  return (
    said.find((address) => hostOf(address) === from) ??
    said.find((address) => NAMES.has(codesOf(address)[0] ?? 0)) ??
    onion
  )?.toString();
}

const codesOf = (address: Multiaddr): number[] => address.getComponents().map(({ code }) => code);
const hostOf = (address: Multiaddr): string | undefined => address.getComponents()[0]?.value;
const withoutPeer = (address: Multiaddr): Multiaddr =>
  codesOf(address).at(-1) === CODE_P2P ? address.decapsulateCode(CODE_P2P) : address;

function isHostAndPort(address: Multiaddr): boolean {
  const [host = 0, port, ...rest] = codesOf(address);
  return HOSTS.has(host) && port === CODE_TCP && rest.length === 0;
}
