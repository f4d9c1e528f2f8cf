/**
 * A search takes each blinded path for one edge from its introduction node to a payee that no graph knows. So fees,
 * limits, exclusions and parts work as they do for channels. Those edges and that payee stay inside the router and its
 * requests: a `Route` ends at the introduction node.
 */
import type { BlindedHop } from '../../../../protocols/onion/blinded-path.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import type { ChannelDirection, EdgePolicy } from '../graph/channel.ts';
import type { Estimate } from '../liquidity/mission-control.ts';

/** A tail is a blinded path of an invoice, made ready to be the end of a route. */
export interface BlindedTail {
  /** This is the path's place among those of the invoice, from 0. */
  readonly index: number;
  /** The first of `hops` is this node's. */
  readonly introduction: NodeId;
  readonly pathKey: Uint8Array;
  readonly hops: readonly BlindedHop[];
  /**
   * The path began at the payer, who has taken off its own hop. `introduction` is the node that came next, and it takes
   * the path key in `update_add_htlc`.
   */
  readonly isEntered: boolean;
  /** All hops together ask for these terms. The limits on amounts apply to what the payee gets. */
  readonly policy: EdgePolicy;
  /** The payloads of the hops take at most this much of an onion. */
  readonly onionBytes: number;
}

/** A search gives this name to the payee behind blinded paths. No node has such an id. */
export const HIDDEN_PAYEE: NodeId = 'hidden';

/** Names the edge of a path as channels are named, by a negative id, which no channel has. */
export const edgeOfPath = (index: number): ChannelDirection => ({ shortChannelId: BigInt(-1 - index), direction: 0 });

/** Returns the index of the path that an edge stands for, or undefined if the edge is a channel. */
export const pathOfEdge = (shortChannelId: bigint): number | undefined =>
  shortChannelId < 0n ? -1 - Number(shortChannelId) : undefined;

/** Each place by which a path stands later in its invoice makes it this much less likely to work: 2 msat by default. */
const DOUBT_PER_PLACE = 0.0002;

/**
 * Nothing is known of a path's balance. But the payee lists its best path first, so a slight doubt decides between
 * paths that cost the same (BOLT 12, "Invoices").
 */
export const estimateOfPath = (index: number): Estimate => ({
  lower: 0,
  upper: Number.MAX_SAFE_INTEGER,
  works: 1 - index * DOUBT_PER_PLACE,
});
