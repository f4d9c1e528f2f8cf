import { PUBLIC_NETWORKS, type PublicNetwork } from '../lightning/discovery/public-networks.ts';
import type { Config } from './config/config.ts';

/** Returns where a node looks for gossip peers, or undefined if it dials only those that its owner gives it. */
export function discoveryOf({ network, lightning }: Config): PublicNetwork | undefined {
  return lightning.noDiscovery ? undefined : PUBLIC_NETWORKS[network];
}
