import { DnsSources } from '../adapters/dns-seeds/dns-sources.ts';
import type { Dialer } from '../adapters/tcp/dialer.ts';
import { PUBLIC_NETWORKS, type PublicNetwork } from '../lightning/discovery/public-networks.ts';
import type { Config } from './config/config.ts';

/** Returns where a node looks for gossip peers, or undefined if it dials only those that its owner gives it. */
export function discoveryOf({ network, chain, lightning }: Config): PublicNetwork | undefined {
  // A custom signet has the default signet's chain hash, so only the setting tells their nodes apart.
  return lightning.noDiscovery || chain.signetChallenge !== undefined ? undefined : PUBLIC_NETWORKS[network];
}

/** Returns those of a node's announced addresses that a dial by its id may try. Only regtest allows private ones. */
export function dialableOf(
  { network }: Config,
  dialer: Dialer,
  announced: readonly string[],
): Iterable<string> | AsyncIterable<string> {
  return network === 'regtest' ? announced : new DnsSources({ seeds: [], nodes: [] }, dialer).dialable(announced);
}
