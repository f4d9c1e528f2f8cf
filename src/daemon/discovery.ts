import { DnsSources } from '../adapters/dns-seeds/dns-sources.ts';
import type { Dialer } from '../adapters/tcp/dialer.ts';
import { PUBLIC_NETWORKS, type PublicNetwork } from '../lightning/discovery/public-networks.ts';
import type { Config } from './config/config.ts';

/** Returns where a node looks for gossip peers, or undefined if it dials only those that its owner gives it. */
export function discoveryOf({ network, chain, lightning }: Config): PublicNetwork | undefined {
  // A custom signet has the default signet's chain hash, so only the setting tells their nodes apart.
  return lightning.noDiscovery || chain.signetChallenge !== undefined ? undefined : PUBLIC_NETWORKS[network];
}

/**
 * Returns those of a node's announced addresses that a dial by its id may try. Private ones are allowed on regtest and
 * custom signets, which are often local, and for a peer that a funded channel depends on.
 */
export function dialableOf(
  { network, chain }: Config,
  dialer: Dialer,
  announced: readonly string[],
  hasChannel = false,
): Iterable<string> | AsyncIterable<string> {
  if (hasChannel || network === 'regtest' || chain.signetChallenge !== undefined) return announced;
  return new DnsSources({ seeds: [], nodes: [] }, dialer).dialable(announced);
}
