import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { GossipLimits } from './limits.ts';

/** A node's place is computed from this many last digits of its id, which are as good as random. */
const DIGITS = 8;

type RoundLimits = Pick<GossipLimits, 'nodesRenewed' | 'nodeRoundMs' | 'maxSyncPeers'>;

/**
 * Chooses the nodes whose announcements a sync asks for although this node has them. The answers to a range query say
 * nothing about nodes (BOLT 7), so the only way to find a newer announcement is to ask for it.
 *
 * Node ids form a circle, and each sync takes the next piece of it, with about `nodesRenewed` nodes. So every node has
 * its turn, however the graph grows, and nothing is stored for single nodes. A round goes around the circle several
 * times, since a peer may know less than others, or fail. Then the syncs stop asking until the next round is due, so
 * that they do not fetch a small graph again each time.
 */
export class NodeRounds {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #limits: RoundLimits;
  #begunAt = Number.NEGATIVE_INFINITY;
  /** The number of times that this round has gone around the circle, including the part of the present turn. */
  #from = Number.POSITIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>, limits: RoundLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Returns a test for the nodes whose turn it is in the next sync. */
  next(nodeCount: number): (nodeId: NodeId) => boolean {
    const { nodesRenewed, nodeRoundMs, maxSyncPeers: turns } = this.#limits;
    const now = this.#clock.now();
    // The absolute value counts, so that a clock that was set back does not delay the next round.
    if (this.#from >= turns && Math.abs(now - this.#begunAt) >= nodeRoundMs) {
      this.#begunAt = now;
      this.#from = 0;
    }
    const from = this.#from;
    if (from >= turns) return () => false;
    const width = Math.min(1, turns - from, nodesRenewed / Math.max(1, nodeCount));
    this.#from = from + width;
    return (nodeId) => (placeOf(nodeId) - (from % 1) + 1) % 1 < width;
  }
}

/** Returns a node's place on the circle, from 0 to just below 1. */
function placeOf(nodeId: NodeId): number {
  return Number.parseInt(nodeId.slice(-DIGITS), 16) / 16 ** DIGITS;
}
