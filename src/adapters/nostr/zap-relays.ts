/** Dials the relays that zap requests name, behind the guard that LNURL has against private addresses. */
import { isIP } from 'node:net';
import { isOnionHost } from '../../../protocols/gossip/onion-address.ts';
import type { ZapRelays } from '../../features/lnurl/zaps/relays.ts';
import { askOf, type AddressResolverOptions } from '../lightning-address/address-resolver.ts';
import { isPublicAddress } from '../lightning-address/public-address.ts';
import { checkedRoute } from '../lightning-address/web-client.ts';
import type { Dialer, Target } from '../tcp/dialer.ts';
import { openRelaySocket, targetOf } from './relay-socket.ts';

/** Returns undefined if the node cannot look up host names. */
export function zapRelays(
  { resolver, privateHosts }: Pick<AddressResolverOptions, 'resolver' | 'privateHosts'>,
  dialer: Dialer,
): ZapRelays | undefined {
  if (resolver === undefined && !dialer.isStrict) return undefined;
  // A sender chooses the port too. An entry without a port would open every service of that host to the sender.
  const isExempt = ({ host, port }: Target): boolean =>
    privateHosts.includes(isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`);
  const guarded: Pick<Dialer, 'dial' | 'timeFor'> = {
    timeFor: (host, directMs) => dialer.timeFor(host, directMs),
    async dial(target, { signal }) {
      const ask = askOf(resolver, dialer, signal);
      const direct = await checkedRoute(target.host, {
        ask,
        dialer,
        privateHosts: isExempt(target) ? [target.host] : [],
      });
      return dialer.dial(target, { signal, direct });
    },
  };
  return {
    open: (url, handlers) => openRelaySocket(guarded, url, handlers),
    mayReach(url) {
      const target = targetOf(new URL(url));
      const { host } = target;
      if (isExempt(target)) return true;
      // Listing this machine's own networks is slow, so only the dial checks those.
      if (isIP(host) !== 0) return isPublicAddress(host, []);
      return isOnionHost(host) ? dialer.hasTor : host.includes('.') && !/\.(?:local|localhost)$/.test(host);
    },
  };
}
