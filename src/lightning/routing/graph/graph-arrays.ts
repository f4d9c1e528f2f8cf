/** `GraphArrays.policyFlags` has these bits. */
export const POLICY_KNOWN = 1;
export const POLICY_DISABLED = 2;
/**
 * BOLT 7: a channel whose `htlc_maximum_msat` is below its minimum or above its capacity is not considered for routes.
 */
export const POLICY_CONTRADICTORY = 4;
/** `GraphArrays.channelUsable` has this value if no channel uses the index now. */
export const NO_CHANNEL = 2;
/** `GraphArrays.channelUsable` has this value for a channel that is `maybeSpliced`. */
export const MAYBE_SPLICED = 3;

/**
 * Searches read the graph from these arrays. The channel with index `c` has two directed edges: `2c` (direction 0) and
 * `2c + 1`. Each node has a list of the edges that lead *into* it, since the exact search runs backwards:
 * `firstInto[node]`, then `nextInto[edge]`, until -1. Indices are reused after removals, and arrays are replaced when
 * they grow: read them again for each search.
 */
export interface GraphArrays {
  readonly shortChannelId: BigUint64Array;
  /** Edge `e` starts at node `ends[e]` and leads into node `ends[e ^ 1]`. */
  readonly ends: Uint32Array;
  readonly capacity: Float64Array;
  /** Holds `GraphChannel.usable` as 1 or 0, or `NO_CHANNEL`, or `MAYBE_SPLICED`. */
  readonly channelUsable: Uint8Array;
  readonly policyFlags: Uint8Array;
  readonly timestamp: Uint32Array;
  readonly cltvExpiryDelta: Uint16Array;
  readonly htlcMinimum: Float64Array;
  readonly htlcMaximum: Float64Array;
  readonly feeBase: Uint32Array;
  readonly feePpm: Uint32Array;
  /** The inbound fee in the policy of edge `e`. It applies to payments over edge `e ^ 1`. */
  readonly inboundBase: Int32Array;
  readonly inboundPpm: Int32Array;
  readonly nextInto: Int32Array;
  readonly firstInto: Int32Array;
  readonly nodeUsable: Uint8Array;
}

/**
 * The columns are all that a graph holds. They end with its last channel and node. The lists of edges follow from them.
 */
export interface GraphColumns extends Omit<GraphArrays, 'nextInto' | 'firstInto'> {
  /** Each node takes 33 bytes. */
  readonly nodeId: Uint8Array;
}

/** A listener derives data from the graph, and hears of each change to keep that data up to date. */
export interface GraphListener {
  /**
   * The edge's policy or usability changed, or its channel came or went. `isOutboundOnly` is true if only the policy
   * changed, and its inbound fee did not.
   */
  edgeChanged(edge: number, isOutboundOnly: boolean): void;
}
