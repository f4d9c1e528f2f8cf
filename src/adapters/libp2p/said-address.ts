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
 * in ours. A peer that comes through this node's onion service or a proxy seems to come from this machine, so there an
 * onion address or a relay is preferred to its loopback address.
 */
export function saidAddress({
  connection: { remoteAddr },
  signedPeerRecord,
}: Pick<IdentifyResult, 'connection' | 'signedPeerRecord'>): string | undefined {
  const said = (signedPeerRecord?.addresses ?? []).map((address) => withoutPeer(address));
  const onion = said.find((address) => onionTargetOf(address) !== undefined);
  const isWhereItComesFrom = (address: Multiaddr): boolean => firstHostOf(address) === firstHostOf(remoteAddr);
  const behind = (isUsable: (relay: Multiaddr) => boolean): Multiaddr | undefined =>
    said.find((address) => {
      const relay = relayOf(address)?.address;
      return relay !== undefined && isDirect(relay) && isUsable(relay);
    });
  const direct = said.filter(isDirect);
  // A connection through a relay comes from the relay's host.
  const own = isRelayed(remoteAddr) ? undefined : direct.find(isWhereItComesFrom);
  const named = direct.find((address) => address.toString().startsWith('/dns'));
  const relayed = behind(isPublic);
  const far = isThisMachine(firstHostOf(remoteAddr)) ? (onion ?? relayed) : undefined;
  return (far ?? own ?? named ?? relayed ?? behind(isWhereItComesFrom) ?? onion)?.toString();
}
