import type { PeerTiming } from '../../../machines/peer/peer.machine.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { defaultPeerTiming } from './peer.ts';

/**
 * Shortens this node's reconnection delays by up to half, depending on its id. When a hub restarts, all its peers lose
 * their connections at the same moment. With equal delays, they would also redial at the same moments for ever.
 */
export function spreadRetries(self: NodeId): Pick<PeerTiming, 'firstRetryMs' | 'longestRetryMs'> {
  const factor = 0.5 ** (Number.parseInt(self.slice(-4), 16) / 0x1_0000);
  const { firstRetryMs, longestRetryMs } = defaultPeerTiming;
  return { firstRetryMs: Math.round(factor * firstRetryMs), longestRetryMs: Math.round(factor * longestRetryMs) };
}
