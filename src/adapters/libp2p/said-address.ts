import type { IdentifyResult } from '@libp2p/interface';
import type { Multiaddr } from '@multiformats/multiaddr';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import { firstHostOf, isDirect, isPublic, isRelayed, relayOf, withoutPeer } from './multiaddrs.ts';
import { onionTargetOf } from './tor-addresses.ts';

/**
 * Returns the address at which a peer says, with its signature, that it can be dialled. Returns undefined if it names
 * no usable address.
 *
 * Only the host that the peer comes from, which is known to be its own, a domain name, a relay on the Internet, or an
 * onion address is usable. Any other IP address may belong to the peer's internal network, and could lead to a stranger
 * in ours. A peer that comes through this node's onion service seems to come from this machine, so there an onion
 * address is preferred.
 */
export function saidAddress({
  connection: { remoteAddr },
  signedPeerRecord,
}: Pick<IdentifyResult, 'connection' | 'signedPeerRecord'>): string | undefined {
  const said = (signedPeerRecord?.addresses ?? []).map((address) => withoutPeer(address));
  const onion = said.find((address) => onionTargetOf(address) !== undefined);
  if (onion !== undefined && isThisMachine(firstHostOf(remoteAddr))) return onion.toString();
  const isWhereItComesFrom = (address: Multiaddr): boolean => firstHostOf(address) === firstHostOf(remoteAddr);
  const hasUsableRelay = (address: Multiaddr): boolean => {
    const relay = relayOf(address)?.address;
    return relay !== undefined && isDirect(relay) && (isPublic(relay) || isWhereItComesFrom(relay));
  };
  const direct = said.filter(isDirect);
  // A connection through a relay comes from the relay's host.
  const own = isRelayed(remoteAddr) ? undefined : direct.find(isWhereItComesFrom);
  const named = direct.find((address) => address.toString().startsWith('/dns'));
  return (own ?? named ?? said.find(hasUsableRelay) ?? onion)?.toString();
}
