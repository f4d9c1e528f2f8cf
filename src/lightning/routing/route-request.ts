import type { InboundFee } from '../../../protocols/gossip/inbound-fee.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { BlindedTail } from './blinded/blinded-tail.ts';
import { RoutingError } from './errors.ts';
import { checkNodeId, checkPolicy, type ChannelDirection, type EdgePolicy } from './graph/channel.ts';
import type { Weights } from './weights.ts';

/** The router sees each of our own channels like this, announced or not. */
export interface LocalChannel {
  /** This id distinguishes our channels: the real short channel id or an alias. */
  readonly shortChannelId: bigint;
  /** Our route hints name the channel by this id (default: `shortChannelId`). */
  readonly inboundId?: bigint;
  readonly peer: NodeId;
  /** The channel could send this much now: our balance less the reserve, fees and what is in flight. */
  readonly spendableMsat: Msat;
  /** The peer accepts single HTLCs between these bounds. */
  readonly htlcMinimumMsat: Msat;
  readonly htlcMaximumMsat: Msat;
  /** True if the peer is connected and the channel is in normal operation. */
  readonly online: boolean;
  /** The peer charges this for payments that it forwards from this channel. */
  readonly inboundFee?: InboundFee | undefined;
}

/**
 * BOLT 11, tagged field `r`: a hint describes channels towards the payee that gossip does not know. This one starts at
 * `nodeId`.
 */
export interface RouteHintHop {
  readonly nodeId: NodeId;
  readonly shortChannelId: bigint;
  readonly feeBaseMsat: number;
  readonly feeProportionalMillionths: number;
  readonly cltvExpiryDelta: number;
}

/** A failure message brought this policy, for the retries of one payment alone (BOLT 4, "Receiving Failure Codes"). */
export interface PolicyOverride extends ChannelDirection {
  readonly policy: EdgePolicy;
}

/** A payment must not use these, mostly because it failed there already. */
export interface Exclusions {
  readonly nodes?: readonly NodeId[];
  /** Both directions of these channels are excluded. */
  readonly channels?: readonly bigint[];
  readonly directions?: readonly ExcludedDirection[];
}

/**
 * A direction is excluded for any amount, or for `fromMsat` and more. That amount is the sum of all parts that are not
 * yet in flight.
 */
export interface ExcludedDirection extends ChannelDirection {
  readonly fromMsat?: Msat;
}

/** Other parts of the same payment already hold this much in a channel. */
export interface ReservedLiquidity extends ChannelDirection {
  readonly amountMsat: Msat;
}

/** A node on a route that the payer has chosen, and optionally the channel that leads to it. */
export interface ViaHop {
  readonly nodeId: NodeId;
  readonly shortChannelId?: bigint | undefined;
}

/** The payer's own constraints on a route. Our channels are named by `LocalChannel.shortChannelId`. */
export interface Steering {
  readonly firstChannels?: readonly bigint[] | undefined;
  /** The node before the payee. */
  readonly lastHop?: NodeId | undefined;
  /** The channels over which a circular payment may return. */
  readonly lastChannels?: readonly bigint[] | undefined;
  readonly avoidNodes?: readonly NodeId[] | undefined;
  readonly avoidChannels?: readonly bigint[] | undefined;
  /** All hops of the route, with the payee as the last. No node occurs twice. */
  readonly via?: readonly ViaHop[] | undefined;
}

/** This request asks for one path that carries one HTLC to the payee. */
export interface RouteRequest {
  readonly payee: NodeId;
  /** The payee is to receive exactly this. */
  readonly amountMsat: Msat;
  readonly maxFeeMsat: Msat;
  /** Expiries count from this height, that of the best block. */
  readonly blockHeight: number;
  /** The payee asks for this `min_final_cltv_expiry_delta`. */
  readonly finalCltvDelta: number;
  /**
   * This many blocks are added to the payee's delta (default `DEFAULT_EXPIRY_MARGIN`). The payee compares the expiry
   * with its own height on arrival, and a block found meanwhile would make the exact delta too small. The offset of a
   * shadow route (BOLT 7) is added here too.
   */
  readonly expiryMargin?: number;
  /**
   * The first HTLC expires at most this many blocks from now. The default is 2016, BOLT 4's `max_htlc_cltv`: nodes
   * refuse more.
   */
  readonly maxTotalCltvDelta?: number;
  /** The path has at most this many channels, with the first and the last. The default is 20, and so is the maximum. */
  readonly maxHops?: number;
  /** The payee's payload takes this many bytes beside amount and expiry: see the function `finalPayloadExtraBytes`. */
  readonly finalPayloadExtraBytes?: number;
  readonly routeHints?: readonly (readonly RouteHintHop[])[];
  /** Routes end in these paths, whose terms include the payee's delta. `payee` only says who signed the invoice then. */
  readonly blindedPaths?: readonly BlindedTail[];
  readonly exclude?: Exclusions;
  readonly steering?: Steering | undefined;
  readonly reserved?: readonly ReservedLiquidity[];
  readonly policyOverrides?: readonly PolicyOverride[];
  /**
   * True if an invoice says which features the payee asks for. Those of its `node_announcement` are then ignored (BOLT
   * 7).
   */
  readonly invoiced?: boolean;
  /**
   * True if the payee is this node itself. The caller sees to it that the payment leaves over one of our channels and
   * comes back over another.
   */
  readonly circular?: boolean;
  /** The route is chosen by its fees and these weights. The default is the node's. */
  readonly weights?: Weights;
}

/** lnd calls this "block padding". More than three new blocks while an HTLC is in flight are very rare. */
export const DEFAULT_EXPIRY_MARGIN = 3;
/** BOLT 4, "`max_htlc_cltv` Selection": nodes refuse an HTLC that expires later. */
export const MAX_HTLC_CLTV = 2016;
/** BOLT 4, "Initialization of `attribution_data`": a route has at most this many hops. */
export const MAX_HOPS = 20;
/** A payment has at most this many parts in flight. */
export const MAX_PARTS = 16;
/** A `payment_data` record takes this much: type, length, 32 bytes of secret, and an amount of up to eight bytes. */
export const DEFAULT_FINAL_EXTRA_BYTES = 42;
/**
 * No weight may be larger. This allows a million sat for a failed attempt, or the whole amount for a failed attempt or
 * a locked block.
 */
export const MAX_WEIGHT = 1_000_000_000;
/** No invoice carries more hops than this. The bound is against hostile ones. */
export const MAX_HINT_HOPS = 400;

/**
 * Throws `RoutingError` `invalid_route_request` for values that no payment can have. Hostile route hints are stopped
 * here.
 */
export function checkRouteRequest(request: RouteRequest): void {
  checkNodeId(request.payee);
  if (request.amountMsat < 1n) refuse(`expected an amount of at least 1 msat, got ${request.amountMsat}`);
  if (request.maxFeeMsat < 0n) refuse(`expected a fee limit of at least 0 msat, got ${request.maxFeeMsat}`);
  checkCount('blockHeight', request.blockHeight, 0xffff_ffff - 0xffff);
  checkCount('finalCltvDelta', request.finalCltvDelta, 0xffff);
  checkCount('expiryMargin', request.expiryMargin ?? 0, 0xffff);
  checkCount('maxTotalCltvDelta', request.maxTotalCltvDelta ?? 0, 0xffff);
  checkCount('maxHops', request.maxHops ?? 1, MAX_HOPS);
  checkCount('finalPayloadExtraBytes', request.finalPayloadExtraBytes ?? 0, 0xffff);
  const hints = request.routeHints ?? [];
  const hintHops = hints.reduce((sum, hint) => sum + hint.length, 0);
  if (hintHops > MAX_HINT_HOPS) refuse(`expected at most ${MAX_HINT_HOPS} hops in route hints, got ${hintHops}`);
  for (const hop of hints.flat()) {
    checkNodeId(hop.nodeId);
    checkPolicy(policyOfHint(hop));
  }
  for (const { policy } of request.policyOverrides ?? []) checkPolicy(policy);
  for (const { policy } of request.blindedPaths ?? []) checkPolicy(policy);
  for (const [field, value] of Object.entries(request.weights ?? {})) checkCount(field, value as number, MAX_WEIGHT);
}

/** A hint gives no limits on amounts, so its channel is taken to carry any amount. */
export function policyOfHint(hop: RouteHintHop): EdgePolicy {
  return {
    timestamp: 0,
    disabled: false,
    cltvExpiryDelta: hop.cltvExpiryDelta,
    htlcMinimumMsat: 0n,
    htlcMaximumMsat: 2n ** 64n - 1n,
    feeBaseMsat: hop.feeBaseMsat,
    feeProportionalMillionths: hop.feeProportionalMillionths,
  };
}

function checkCount(field: string, value: number, max: number): void {
  if (!Number.isInteger(value) || value < 0 || value > max) {
    refuse(`expected ${field} to be an integer from 0 to ${max}, got ${value}`);
  }
}

function refuse(message: string): never {
  throw new RoutingError('invalid_route_request', message);
}
