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
 * A route ends in this blinded path (BOLT 4, "Route Blinding"). Its last hop is then the introduction node and stands
 * for the whole path: it has the path's fee, and forwards what the payee gets.
 */
export interface RouteEnd {
  /** The path's place among those of the invoice, from 0. */
  readonly index: number;
  /** The path has so many hops behind the route's last. With none, that hop is the payee. */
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
  /** The `cltv_expiry` of that HTLC: the block height for which the route was made, plus `totalCltvDelta`. */
  readonly cltvExpiry: number;
  readonly totalCltvDelta: number;
  readonly blindedPath?: RouteEnd;
}
