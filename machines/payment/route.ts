import type { Msat, NodeId } from '../../protocols/units.ts';

/** One node on a route, and the channel that leads to that node. */
export interface RouteHop {
  readonly nodeId: NodeId;
  /** The channel over which this hop's node receives the HTLC. For the first hop, this is one of our own channels. */
  readonly shortChannelId: bigint;
  /**
   * The `amt_to_forward` in the node's onion payload. For an intermediate node, this is the amount to forward. For the
   * payee, it is the amount to receive.
   */
  readonly amountToForwardMsat: Msat;
  /**
   * The `outgoing_cltv_value` in the node's onion payload, as a block height. For an intermediate node, this is the
   * expiry of the outgoing HTLC. For the payee, it is the expiry of the incoming HTLC.
   */
  readonly outgoingCltvExpiry: number;
  /** The node's routing fee: the incoming amount minus the outgoing amount. It is 0 for the payee. */
  readonly feeMsat: Msat;
}

/**
 * The blinded path at the end of a route (BOLT 4, "Route Blinding"). In such a route, the last hop is the introduction
 * node and stands for the whole path. That hop's `feeMsat` is the total fee of the path, and its `amountToForwardMsat`
 * is the amount that the payee receives.
 */
export interface RouteEnd {
  /** The zero-based index of the path in the invoice. */
  readonly index: number;
  /** The number of blinded hops after the introduction node. If 0, the introduction node is the payee. */
  readonly hiddenHops: number;
}

/** The route of one HTLC. `hops` excludes our own node, and ends at the payee or at the start of a blinded path. */
export interface Route {
  readonly hops: readonly RouteHop[];
  /** The amount that the payee receives. */
  readonly amountMsat: Msat;
  /** The `amount_msat` of the HTLC that we send to the first hop. */
  readonly totalAmountMsat: Msat;
  readonly totalFeeMsat: Msat;
  /**
   * The `cltv_expiry` of our HTLC to the first hop. It equals `totalCltvDelta` plus the block height used to build the
   * route.
   */
  readonly cltvExpiry: number;
  readonly totalCltvDelta: number;
  readonly blindedPath?: RouteEnd;
}
