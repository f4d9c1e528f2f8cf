import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { ChannelGraph } from '../graph/channel-graph.ts';
import type { ChannelDirection } from '../graph/channel.ts';
import type { FailureDetails, MissionControl } from './mission-control.ts';

/**
 * An attempt taught this about one direction of a channel, or about a node. Findings are plain data that payments
 * store.
 */
export interface Finding {
  /**
   * `carried`, `settled`, `failed`, `nodeFailed` and `held` changed the liquidity estimates, for all payments.
   * `policy` (newer than gossip's) and `excluded` concern only the next attempts of the same payment.
   */
  readonly kind: 'carried' | 'settled' | 'failed' | 'nodeFailed' | 'held' | 'policy' | 'excluded';
  readonly shortChannelId?: bigint;
  /** Our own end of our own channel is not named. */
  readonly fromNodeId?: NodeId;
  readonly toNodeId?: NodeId;
  readonly nodeId?: NodeId;
  /** The finding concerns the blinded path with this index, and no channel. */
  readonly blindedPath?: number;
  /** A failure with 1 msat holds for any amount. */
  readonly amountMsat?: Msat;
  /** The node at `fromNodeId` held the HTLC up for so long. */
  readonly heldMs?: number;
  /** The node called the failure permanent. */
  readonly isPermanent?: true;
  /** Other channels or nodes are suspected of the same failure. */
  readonly isSuspicion?: true;
}

/** Learning from an attempt reads the graph and changes the liquidity estimates. */
export interface LearningContext {
  readonly self: NodeId;
  readonly graph: ChannelGraph;
  readonly liquidity: MissionControl;
  readonly chainHash: Uint8Array;
}

/**
 * A route has an edge for each channel from the second on. The first channel is our own, and we know more about it than
 * a failure could say.
 */
export interface RouteEdge extends ChannelDirection {
  readonly amountMsat: Msat;
  readonly fromNodeId: NodeId;
  readonly toNodeId: NodeId;
}

/** Changes the liquidity estimates and records each change, so that users see exactly what was learned. */
export class FindingRecorder {
  readonly findings: Finding[] = [];
  readonly #liquidity: MissionControl;
  readonly #graph: ChannelGraph;

  constructor({ liquidity, graph }: LearningContext) {
    this.#liquidity = liquidity;
    this.#graph = graph;
  }

  carried(edge: RouteEdge): void {
    this.#liquidity.carried(edge, edge.amountMsat);
    this.findings.push({ kind: 'carried', ...ends(edge), amountMsat: edge.amountMsat });
  }

  settled(edge: RouteEdge): void {
    this.#liquidity.settled(edge, edge.amountMsat, this.#graph.channel(edge.shortChannelId)?.capacityMsat);
    this.findings.push({ kind: 'settled', ...ends(edge), amountMsat: edge.amountMsat });
  }

  /** The direction holds too little for the amount. */
  lacked(edge: RouteEdge): void {
    this.#liquidity.lacked(edge, edge.amountMsat);
    this.findings.push({ kind: 'failed', ...ends(edge), amountMsat: edge.amountMsat });
  }

  failed(edge: RouteEdge, details: FailureDetails = {}): void {
    this.#liquidity.failed(edge, details);
    const { lasts, certainty = 1 } = details;
    this.findings.push({
      kind: 'failed',
      ...ends(edge),
      amountMsat: 1n,
      ...(lasts === 'permanently' && { isPermanent: true }),
      ...(certainty < 1 && { isSuspicion: true }),
    });
  }

  /** The HTLC waited at this channel or behind it. The suspects, if there are any, share the certainty. */
  held(edge: RouteEdge, heldMs: number, suspects: readonly RouteEdge[], certainty: number): void {
    for (const suspect of suspects) this.#liquidity.suspected(suspect, certainty / suspects.length);
    this.findings.push({ kind: 'held', ...ends(edge), heldMs, ...(suspects.length !== 1 && { isSuspicion: true }) });
  }

  nodeFailed(nodeId: NodeId, details: FailureDetails): void {
    this.#liquidity.nodeFailed(nodeId, details);
    this.findings.push({ kind: 'nodeFailed', nodeId, ...(details.lasts === 'permanently' && { isPermanent: true }) });
  }
}

/** Picks the fields by which a finding names its channel. */
export const ends = ({
  shortChannelId,
  fromNodeId,
  toNodeId,
}: RouteEdge): Pick<Finding, 'shortChannelId' | 'fromNodeId' | 'toNodeId'> => ({
  shortChannelId,
  fromNodeId,
  toNodeId,
});
