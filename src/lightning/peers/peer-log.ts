import type { NodeId } from '../../../protocols/units.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';

const OF_EACH = { burst: 20, perSecond: 1 / 60 };
/** Node ids cost nothing, so strangers also share a rate. */
const OF_STRANGERS = { burst: 100, perSecond: 1 / 6 };
const MAX_PEERS = 1_000;

/** Returns the log for a line that a peer can cause at will, or undefined if it has caused too many. */
export type PeerLog = (nodeId: NodeId) => Logger | undefined;

export function peerLog(logger: Logger, clock: Clock, isKept: (nodeId: NodeId) => boolean): PeerLog {
  const each = new RateLimiter(clock, OF_EACH, MAX_PEERS);
  const strangers = new RateLimiter(clock, OF_STRANGERS, 1);
  return (nodeId) => (each.take(nodeId) && (isKept(nodeId) || strangers.take('all')) ? logger : undefined);
}
