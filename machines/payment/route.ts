import type { Msat, NodeId } from '../../protocols/units.ts';

/** A node of a route, and the channel that leads to it from the node before. */
export interface RouteHop {
  readonly nodeId: NodeId;
  /** The channel over which the node receives. For the first hop it is our own. */
  readonly shortChannelId: bigint;
  /**
   * The `amt_to_forward` of the node's payload: the amount that it sends on, or for the payee the amount that it
   * receives.
   */
  readonly amountToForwardMsat: Msat;
  /**
   * The `outgoing_cltv_value` of the node's payload, a block height: the expiry of the HTLC that the node sends on, or
   * for the payee that of the HTLC it receives.
   */
  readonly outgoingCltvExpiry: number;
  /** The amount that the node receives less the amount that it forwards; 0 for the payee. */
  readonly feeMsat: Msat;
}

/**
 * The blinded path at the end of a route (BOLT 4, "Route Blinding"). The route's last hop is then the introduction
 * node, and represents the whole path: its fee is the path's total fee, and its forwarded amount is what the payee
 * receives.
 */
export interface RouteEnd {
  /** The zero-based index of the path in the invoice. */
  readonly index: number;
  /** The number of blinded hops after the introduction node. If 0, the introduction node is the payee. */
  readonly hiddenHops: number;
}

/** The route of one HTLC, from us (not among the hops) to the payee (the last hop) or into a blinded path. */
export interface Route {
  readonly hops: readonly RouteHop[];
  /** The amount that the payee receives. */
  readonly amountMsat: Msat;
  /** The `amount_msat` of the HTLC that we send to the first hop. */
  readonly totalAmountMsat: Msat;
  readonly totalFeeMsat: Msat;
  /**
   * The `cltv_expiry` of our HTLC to the first hop: the block height for which the route was made, plus
   * `totalCltvDelta`.
   */
  readonly cltvExpiry: number;
  readonly totalCltvDelta: number;
  readonly blindedPath?: RouteEnd;
}
